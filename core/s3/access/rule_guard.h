// RuleGuard: the store for one request that was judged by cached rules.
//
// Every change of a bucket's rules gives its record a new version. So the guard compares that
// version when the request reads the record. Until it has held once, it is a condition of each
// write. So the rules need no quorum round of their own. If the version is another, the call fails
// and changes nothing, and the adapter judges the request again.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "core/kv/store.h"

namespace keelson::api::s3 {

class RuleGuard : public kv::Store {
 public:
  using Values = std::vector<std::optional<kv::VersionedValue>>;

  // `store` outlives this object.
  RuleGuard(kv::Store& store, std::string_view bucket, std::uint64_t version);

  // Guards the bucket that a copy reads from, too.
  void add_source(std::string_view bucket, std::uint64_t version);
  // Keeps the rows that are read together with the bucket's record, for kept_rows().
  void keep_rows() { keeps_rows_ = true; }
  const Values& kept_rows() const { return kept_rows_; }

  // True if nothing was written, and the answer rests on rules that are outdated or were never
  // compared. A failure of the store is an answer by itself.
  bool must_judge_again() const { return !may_have_written_ && (is_outdated_ || !is_settled_); }
  bool is_confirmed() const { return is_confirmed_; }

  Result<kv::BatchOutcome> execute(kv::Batch batch, Deadline deadline) override;
  Result<Values> get(std::vector<Bytes> keys, Deadline deadline) override;
  Result<kv::ScanReply> scan(kv::ScanRequest request, Deadline deadline) override {
    return store_.scan(std::move(request), deadline);
  }
  kv::Timestamp now() override { return store_.now(); }
  void set_write_listener(kv::WriteListener* listener) override {
    store_.set_write_listener(listener);
  }
  bool hears_of(BytesView key) const override { return store_.hears_of(key); }

 private:
  struct Record {
    Bytes key;
    std::uint64_t version = 0;
  };

  Error outdated();

  kv::Store& store_;
  const Record own_;
  Record source_;  // Its key is empty unless the request is a copy.
  bool keeps_rows_ = false;
  Values kept_rows_;
  bool is_confirmed_ = false;  // The own record had its version at a moment of this request.
  bool is_settled_ = false;    // It was compared, or the store has failed.
  bool is_outdated_ = false;
  bool may_have_written_ = false;
};

}  // namespace keelson::api::s3
