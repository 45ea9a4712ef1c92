// The DynamoDB protocol over the store. START HERE for DynamoDB: a request is authenticated, its
// JSON is read, its rights are checked (rights.h), and the operation it names is carried out:
// tables.h, items.h, reads.h, streams.h, … table_keys.h says where everything is kept, and
// expression.h what expressions mean.
//
// Conditions on writes are decided in the log (item_writer.h). ThrottlingException promises that
// nothing was done; after InternalServerError nobody knows, and an SDK that sends the same request
// again does no harm.
#pragma once

#include <string>
#include <string_view>

#include "core/access/gate.h"
#include "core/aws/credentials.h"
#include "core/aws/request_id.h"
#include "core/dynamodb/store/call.h"
#include "core/dynamodb/store/table_store.h"
#include "core/http/http.h"
#include "core/kv/store.h"
#include "core/runtime/random.h"

namespace keelson::api {

class DynamoDbAdapter : public HttpHandler {
 public:
  // Without `credentials` everyone may do everything. The references outlive this object.
  DynamoDbAdapter(const Clock& clock, Scheduler& scheduler, RandomSource& random, kv::Store& store,
                  const Credentials* credentials, dynamodb::Options options,
                  dynamodb::ClusterFacts cluster = {});

  HttpResponse handle(const HttpRequest& request, Deadline deadline) override;
  std::size_t body_limit(const HttpRequest& head) const override;
  HttpResponse refusal(const HttpRequest& head, int status,
                       std::string_view message) const override;

  // For what works besides requests. It refers to parts of this object.
  const dynamodb::Context& context() const { return context_; }

 private:
  HttpResponse respond(const HttpRequest& request, Deadline deadline);
  dynamodb::Outcome<std::string> dispatch(const HttpRequest& request, Deadline deadline);
  HttpResponse answer(int status, std::string body) const;

  const dynamodb::Options options_;
  const dynamodb::ClusterFacts cluster_;
  dynamodb::TableStore store_;
  const dynamodb::Context context_;
  access::Gate gate_;
  mutable RequestIds ids_;
};

}  // namespace keelson::api
