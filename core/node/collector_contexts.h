// The contexts of the jobs that remove data. They are those of the adapters, but with a store that
// makes them wait for a repair (repair_job.h).
#pragma once

#include "core/dynamodb/store/call.h"
#include "core/repair/repair_job.h"
#include "core/s3/store/call.h"
#include "core/sqs/store/call.h"

namespace keelson {

class CollectorContexts {
 public:
  // The references outlive this object, which outlives the contexts that it returns.
  CollectorContexts(Env& env, kv::Store& store, recovery::Repairs& repairs)
      : store_(store, repairs),
        buckets_(store_, env.random),
        tables_(env.scheduler, store_, env.random),
        queues_(store_, env.random) {}

  api::s3::Context gate(const api::s3::Context& open) {
    return {open.clock, open.scheduler, buckets_, open.options};
  }
  api::dynamodb::Context gate(const api::dynamodb::Context& open) {
    return {open.clock, open.scheduler, tables_, open.options, open.cluster};
  }
  api::sqs::Context gate(const api::sqs::Context& open) {
    return {open.clock,     open.scheduler, queues_,     open.receivers,
            open.catalogue, open.metrics,   open.options};
  }

 private:
  CollectorStore store_;
  api::s3::BucketStore buckets_;
  api::dynamodb::TableStore tables_;
  api::sqs::QueueStore queues_;
};

}  // namespace keelson
