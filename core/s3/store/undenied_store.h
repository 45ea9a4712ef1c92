// The store for requests of root, who may do everything unless the policy of a bucket denies it.
// Few buckets have such a policy, so requests are not made to wait for a look at it: each access to
// a bucket's record, in a read or as the condition of a write, looks at the mark of such a policy,
// too. Where there is one, the access fails and changes nothing, and the adapter judges the
// request. Setting the mark gives the record a new version, so a version that was once read without
// the mark needs no second look.
#pragma once

#include <string>

#include "core/aws/service_store.h"
#include "core/kv/store.h"
#include "core/s3/wire/refusal.h"

namespace keelson::api::s3 {

class UndeniedStore : public kv::Store {
 public:
  // `store` outlives this object.
  explicit UndeniedStore(kv::Store& store) : store_(store) {}

  Result<kv::BatchOutcome> execute(kv::Batch batch, Deadline deadline) override;
  Result<std::vector<std::optional<kv::VersionedValue>>> get(std::vector<Bytes> keys,
                                                             Deadline deadline) override;
  Result<kv::ScanReply> scan(kv::ScanRequest request, Deadline deadline) override {
    return store_.scan(std::move(request), deadline);
  }
  kv::Timestamp now() override { return store_.now(); }
  void set_write_listener(kv::WriteListener* listener) override {
    store_.set_write_listener(listener);
  }
  bool hears_of(BytesView key) const override { return store_.hears_of(key); }

  // True if an operation failed because this store met the mark.
  static bool asks_for_judgement(const Refusal& refusal);

  // True if the bucket's policy denied anything when this node last saw it. This is only a hint,
  // which saves a vain attempt.
  bool had_denials(const std::string& bucket) const { return seen_.find(bucket) != nullptr; }
  void remember(const std::string& bucket, bool has_denials);

 private:
  using Values = std::vector<std::optional<kv::VersionedValue>>;

  Error denied(const std::string& bucket);
  // Returns 0 unless the keys begin with the only record among them, and it was read unmarked.
  std::uint64_t unmarked_version(const std::vector<Bytes>& keys) const;
  Result<Values> get_with_marks(std::vector<Bytes> keys, Deadline deadline);

  kv::Store& store_;
  BoundedMap<std::string, bool> seen_;
  BoundedMap<Bytes, std::uint64_t> unmarked_versions_;  // The key is that of a bucket's record.
};

}  // namespace keelson::api::s3
