// JobBatch: the batch of a background job. A job reads a record, decides by it, and writes much
// later, perhaps after a client or a newer leader has changed that record. So this batch takes no
// change without the version of the record. A house rule keeps jobs from making any other batch.
#pragma once

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "core/base/check.h"
#include "core/kv/full_disk.h"
#include "core/kv/store.h"

namespace keelson::api {

class JobBatch {
 public:
  JobBatch() = default;
  JobBatch(kv::Condition record, std::vector<kv::Mutation> changes) {
    add(std::move(record), std::move(changes));
  }

  // Adds the changes that the job has decided on by one record. REQUIRES: `record` is a version_is.
  void add(kv::Condition record, std::vector<kv::Mutation> changes) {
    CHECK(record.kind == kv::Condition::Kind::version_is);
    require(std::move(record));
    std::ranges::move(changes, std::back_inserter(batch_.mutations));
  }
  // Adds a further condition for the whole batch.
  void require(kv::Condition condition) { batch_.conditions.push_back(std::move(condition)); }
  void allow_on_full_disk() { kv::allow_on_full_disk(batch_); }

  std::size_t change_count() const { return batch_.mutations.size(); }
  kv::Batch take() { return std::exchange(batch_, {}); }

 private:
  kv::Batch batch_;
};

}  // namespace keelson::api
