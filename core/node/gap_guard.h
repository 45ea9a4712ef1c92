// GapGuard: the store for clients' requests to buckets and tables. It fails a read that reaches a
// gap (core/recovery/losses.h), because "there is no such row" may be false there.
#pragma once

#include "core/kv/store.h"
#include "core/recovery/losses.h"

namespace keelson {

class GapGuard final : public kv::Store {
 public:
  using Values = std::vector<std::optional<kv::VersionedValue>>;

  // The references outlive this object.
  GapGuard(kv::Store& store, recovery::Losses& losses) : store_(store), losses_(losses) {}

  Result<Values> get(std::vector<Bytes> keys, Deadline deadline) override;
  Result<kv::ScanReply> scan(kv::ScanRequest request, Deadline deadline) override;

  Result<kv::BatchOutcome> execute(kv::Batch batch, Deadline deadline) override {
    return store_.execute(std::move(batch), deadline);
  }
  kv::Timestamp now() override { return store_.now(); }
  void set_write_listener(kv::WriteListener* listener) override {
    store_.set_write_listener(listener);
  }
  bool hears_of(BytesView key) const override { return store_.hears_of(key); }

 private:
  Result<Values> get_checked(const std::vector<Bytes>& keys, Deadline deadline);

  kv::Store& store_;
  recovery::Losses& losses_;
};

}  // namespace keelson
