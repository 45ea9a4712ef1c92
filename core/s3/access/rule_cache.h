// RuleCache: the rules of buckets, as this node last read them. They may be outdated, so a request
// that is judged by them must go through a RuleGuard.
#pragma once

#include <string>

#include "core/s3/access/judge.h"

namespace keelson::api::s3 {

class RuleCache {
 public:
  // Returns null if the rules must be read. The pointer is valid until the caller suspends.
  const BucketRules* find(const std::string& bucket) const { return rules_.find(bucket); }

  void remember(const std::string& bucket, const BucketRules& rules) {
    if (!rules.has_bucket()) return rules_.erase(bucket);
    rules_.set(bucket, rules.without_object());
  }

 private:
  static constexpr std::size_t kBucketsMax = 1000;

  BoundedMap<std::string, BucketRules> rules_{kBucketsMax};
};

}  // namespace keelson::api::s3
