// RuleCache: the rules of buckets, as this node last read them. They may be outdated, so a request
// that is judged by them must go through a RuleGuard.
#pragma once

#include <string>

#include "core/s3/access/judge.h"

namespace keelson::api::s3 {

class RuleCache {
 public:
  // `context` outlives this object.
  explicit RuleCache(const Context& context) : context_(context) {}

  // Returns null if the rules must be read. The pointer is valid until the caller suspends.
  const BucketRules* find(const std::string& bucket) const {
    const Entry* const entry = entries_.find(bucket);
    const bool is_usable = entry != nullptr && context_.clock.now() < entry->until && is_on();
    return is_usable ? &entry->rules : nullptr;
  }

  void remember(const std::string& bucket, const BucketRules& rules) {
    if (!rules.has_bucket() || !is_on()) return entries_.erase(bucket);
    entries_.set(bucket, {rules.without_object(), context_.clock.now() + kLife});
  }

 private:
  // An entry must not outlast a peer's rollback to an earlier release and its next upgrade.
  static constexpr Duration kLife = std::chrono::seconds(10);
  static constexpr std::size_t kBucketsMax = 1000;

  struct Entry {
    BucketRules rules;
    Instant until;
  };

  bool is_on() const {
    return context_.options.sharing == nullptr || context_.options.sharing->may_cache_rules();
  }

  const Context& context_;
  BoundedMap<std::string, Entry> entries_{kBucketsMax};
};

}  // namespace keelson::api::s3
