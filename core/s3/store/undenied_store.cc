// Tested by tests/core/s3/judge_test.cc.
#include "core/s3/store/undenied_store.h"

#include <algorithm>
#include <utility>

#include "core/s3/store/bucket_keys.h"

namespace keelson::api::s3 {

bool UndeniedStore::asks_for_judgement(const Refusal& refusal) {
  return refusal.is_outdated;
}

void UndeniedStore::remember(const std::string& bucket, bool has_denials) {
  if (has_denials) {
    seen_.set(bucket, true);
  } else {
    seen_.erase(bucket);
  }
}

Error UndeniedStore::denied(const std::string& bucket) {
  remember(bucket, true);
  return {ErrorCode::conflict, "the bucket's policy has changed just now"};
}

Result<kv::BatchOutcome> UndeniedStore::execute(kv::Batch batch, Deadline deadline) {
  std::string bucket;
  for (const kv::Condition& condition : batch.conditions) {
    // A version of the record was read here, so without the mark; setting the mark changes it.
    if (condition.kind == kv::Condition::Kind::version_is) continue;
    if (bucket.empty()) bucket = bucket_of_record(condition.key);
  }
  if (bucket.empty()) return store_.execute(std::move(batch), deadline);
  // The mark comes first, so that no other failed condition hides it.
  batch.conditions.insert(batch.conditions.begin(), is_absent(denial_mark_key(bucket)));
  TRY(kv::BatchOutcome outcome, store_.execute(std::move(batch), deadline));
  if (outcome.applied) return outcome;
  if (outcome.failed_condition == 0) return denied(bucket);
  --outcome.failed_condition;
  return outcome;
}

std::uint64_t UndeniedStore::unmarked_version(const std::vector<Bytes>& keys) const {
  const std::uint64_t* const version = keys.empty() ? nullptr : unmarked_versions_.find(keys[0]);
  const auto is_record = [](const Bytes& key) { return !bucket_of_record(key).empty(); };
  return version == nullptr || std::any_of(keys.begin() + 1, keys.end(), is_record) ? 0 : *version;
}

Result<UndeniedStore::Values> UndeniedStore::get(std::vector<Bytes> keys, Deadline deadline) {
  if (const std::uint64_t version = unmarked_version(keys); version != 0) {
    auto found = store_.get(keys, deadline);
    if (!found || (found->front() && found->front()->version == version)) return found;
    unmarked_versions_.erase(keys.front());
  }
  return get_with_marks(std::move(keys), deadline);
}

[[gnu::noinline]] Result<UndeniedStore::Values> UndeniedStore::get_with_marks(
    std::vector<Bytes> keys, Deadline deadline) {
  const std::size_t count = keys.size();
  std::vector<std::pair<std::size_t, std::string>> buckets;  // Each has its record's position.
  for (std::size_t i = 0; i < count; ++i) {
    std::string bucket = bucket_of_record(keys[i]);
    if (bucket.empty()) continue;
    keys.push_back(denial_mark_key(bucket));
    buckets.emplace_back(i, std::move(bucket));
  }
  TRY(auto found, store_.get(std::move(keys), deadline));
  for (std::size_t i = 0; i < buckets.size(); ++i) {
    const auto& [position, bucket] = buckets[i];
    if (found[count + i]) return denied(bucket);
    if (!found[position]) continue;
    unmarked_versions_.set(bucket_record_key(bucket), found[position]->version);
  }
  found.resize(count);
  return found;
}

}  // namespace keelson::api::s3
