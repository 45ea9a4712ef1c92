// GapGuard: a store in which a gap (losses.h) looks like lost rows, because "there is no such row"
// may be false there. So clients, collectors and the repair need no rules of their own for gaps.
#pragma once

#include "core/kv/store.h"
#include "core/recovery/losses.h"

namespace keelson::recovery {

class GapGuard final : public kv::Store {
 public:
  using Values = std::vector<std::optional<kv::VersionedValue>>;

  using KeyTest = bool (*)(BytesView key);

  // It guards the rows that pass `guards_row`, and the scans whose first key passes `guards_scan`.
  // The references outlive this object.
  GapGuard(kv::Store& store, Losses& losses, KeyTest guards_row, KeyTest guards_scan)
      : store_(store), losses_(losses), guards_row_(guards_row), guards_scan_(guards_scan) {}

  Result<Values> get(std::vector<Bytes> keys, Deadline deadline) override;
  Result<kv::ScanReply> scan(kv::ScanRequest request, Deadline deadline) override;
  Result<kv::BatchOutcome> execute(kv::Batch batch, Deadline deadline) override;

  kv::Timestamp now() override { return store_.now(); }
  void set_write_listener(kv::WriteListener* listener) override {
    store_.set_write_listener(listener);
  }
  bool hears_of(BytesView key) const override { return store_.hears_of(key); }

 private:
  Result<bool> is_in_gap(const Bytes& key, std::uint64_t version, Deadline deadline);
  Result<void> end_before_gap(const kv::KeyRange& read, kv::ScanReply& reply, Deadline deadline);
  Result<Values> get_checked(const std::vector<Bytes>& keys, Deadline deadline);

  kv::Store& store_;
  Losses& losses_;
  const KeyTest guards_row_;
  const KeyTest guards_scan_;
};

}  // namespace keelson::recovery
