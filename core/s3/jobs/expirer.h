// Expirer: removes what the lifecycle rules of buckets say is due (lifecycle.h): objects, old
// versions, delete markers, unfinished uploads.
//
// The node that leads the default group does it, after each midnight, and soon after rules have
// changed. How far it has come is kept with the bucket, so that a new leader goes on from there.
// Each removal is on condition that the rules and what is removed are as they were judged: a rule
// that is gone never acts, and two that believe to lead do no harm. Locked versions wait (locks.h).
#pragma once

#include <cstdint>
#include <string>

#include "core/aws/job_health.h"
#include "core/kv/store.h"
#include "core/runtime/task_group.h"
#include "core/s3/buckets/lifecycle.h"
#include "core/s3/store/call.h"
#include "core/s3/store/versions.h"

namespace keelson::api::s3 {

class Expirer {
 public:
  // What `context` refers to, and `leadership`, outlive this object.
  Expirer(const Context& context, const kv::Leadership& leadership, JanitorOptions options);

  void start();
  void stop() { fibers_.stop(); }

  // All buckets, as far as something is due. Suspends. Errors: those of the store; the rest is for
  // the next time.
  Outcome<void> expire();

  const JobHealth& health() const { return health_; }

 private:
  struct Bucket;
  struct KeyInProgress;

  Outcome<void> expire_bucket(const std::string& name);
  Outcome<void> expire_objects(Bucket& bucket);
  Outcome<void> expire_object(Bucket& bucket, const std::string& key, std::uint64_t scanned);
  Outcome<void> expire_versions(Bucket& bucket);
  Outcome<bool> expire_version(Bucket& bucket, const KeyInProgress& now, const ObjectHead& head);
  Outcome<void> expire_marker(Bucket& bucket, const KeyInProgress& now);
  Outcome<void> expire_uploads(Bucket& bucket);
  Outcome<bool> remove(Bucket& bucket, const std::string& key, const std::optional<VersionId>& id,
                       std::vector<kv::Condition> as_judged);
  Outcome<void> save(Bucket& bucket);

  // Calls visit(row) -> Outcome<void> for each row of the range, from where the last leader was.
  template <typename Visit>
  Outcome<void> go_on(Bucket& bucket, const kv::KeyRange& range, std::size_t value_octets,
                      const Visit& visit);
  Deadline deadline() const { return Deadline::in(context_.clock, options_.step_time); }

  const Context context_;
  const kv::Leadership& leadership_;
  const JanitorOptions options_;
  JobHealth health_;
  TaskGroup fibers_;
};

}  // namespace keelson::api::s3
