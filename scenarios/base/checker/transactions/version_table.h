// VersionTable: which committed transaction installed each version of a key, and which read it.
//
// It answers for any part of the history. A part leaves out the reads of versions from outside, so
// each part of a valid history is valid.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "scenarios/base/checker/transactions/transactions.h"

namespace keelson::checker {

// The transactions of a part are numbered by their places in it.
struct InstalledVersion {
  std::uint32_t writer = kNil;  // kNil for the state before any write.
  std::uint32_t value = kNil;
  // Versions with a rank are known to be in that order, and before those without one.
  std::uint32_t rank = kNil;
  std::vector<std::uint32_t> readers = {};
};

struct VersionsOfKey {
  std::uint32_t key = 0;
  // The first is the state before any write. The others ascend by their writers.
  std::vector<InstalledVersion> versions;
};

class VersionTable {
 public:
  // REQUIRES: no read is aborted, intermediate or garbage, and the reads of each list agree.
  explicit VersionTable(const Transactions& transactions);

  // Returns true if two versions of one key have no rank.
  bool has_unknown_order() const { return has_unknown_order_; }
  // Returns the keys that `part` writes. REQUIRES: `part` ascends, and has committed transactions.
  std::vector<VersionsOfKey> keys_of(std::span<const std::uint32_t> part) const;
  // Returns the transactions whose writes this one has read.
  std::vector<std::uint32_t> sources_of(std::uint32_t transaction) const;

 private:
  struct Write {
    std::uint32_t key = 0;
    std::uint32_t value = kNil;
    std::uint32_t rank = kNil;
  };
  struct Read {
    std::uint32_t key = 0;
    std::uint32_t writer = kNil;
  };

  void add_writes(const Transactions& transactions, std::uint32_t key,
                  std::span<const std::uint32_t> longest_read);

  // The index of both is the transaction.
  std::vector<std::vector<Write>> writes_;
  std::vector<std::vector<Read>> reads_;
  bool has_unknown_order_ = false;
};

}  // namespace keelson::checker
