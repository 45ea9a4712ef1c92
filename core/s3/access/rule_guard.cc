// Tested by tests/core/s3/cached_rules_test.cc, and by the storm's part s3_permissions.
#include "core/s3/access/rule_guard.h"

#include <utility>

#include "core/aws/service_store.h"
#include "core/s3/store/bucket_keys.h"

namespace keelson::api::s3 {

RuleGuard::RuleGuard(kv::Store& store, std::string_view bucket, std::uint64_t version)
    : store_(store), own_{bucket_record_key(bucket), version} {}

void RuleGuard::add_source(std::string_view bucket, std::uint64_t version) {
  source_ = {bucket_record_key(bucket), version};
}

Error RuleGuard::outdated() {
  is_outdated_ = true;
  return {ErrorCode::unavailable, "the bucket's settings have changed just now"};
}

// An operation that reads a bucket's record asks for it first.
Result<RuleGuard::Values> RuleGuard::get(std::vector<Bytes> keys, Deadline deadline) {
  const bool is_own = !keys.empty() && keys.front() == own_.key;
  const bool is_source = !keys.empty() && keys.front() == source_.key;
  Result<Values> found = store_.get(std::move(keys), deadline);
  // A damaged row would show that its object exists, so that failure settles nothing.
  if (!found && failure_of(StoreCall::read, found.error()).kind != StoreFailure::Kind::damaged) {
    is_settled_ = true;
  }
  if (!found || (!is_own && !is_source) || (is_confirmed_ && may_have_written_)) return found;
  const std::uint64_t version = found->front() ? found->front()->version : 0;
  if (is_source && version != source_.version) return outdated();
  if (!is_own) return found;
  if (version != own_.version) return outdated();
  is_confirmed_ = is_settled_ = true;
  if (keeps_rows_ && found->size() > 1) kept_rows_.assign(found->begin() + 1, found->end());
  return found;
}

Result<kv::BatchOutcome> RuleGuard::execute(kv::Batch batch, Deadline deadline) {
  std::vector<kv::Condition>& conditions = batch.conditions;
  const bool is_guarded = !is_confirmed_;
  // A plain put has this very condition already.
  const bool has_it = !conditions.empty() && conditions[0].key == own_.key &&
                      conditions[0].kind == kv::Condition::Kind::version_is &&
                      conditions[0].version == own_.version;
  const bool adds = is_guarded && !has_it;
  if (adds) conditions.insert(conditions.begin(), version_is(own_.key, own_.version));
  Result<kv::BatchOutcome> outcome = store_.execute(std::move(batch), deadline);
  is_settled_ = true;
  if (!outcome || outcome->applied) {
    may_have_written_ = true;
    is_confirmed_ = is_confirmed_ || outcome.has_value();
    return outcome;
  }
  if (is_guarded && outcome->failed_condition == 0) return outdated();
  if (adds) --outcome->failed_condition;
  return outcome;
}

}  // namespace keelson::api::s3
