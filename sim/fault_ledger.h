// Counts each kind of fault when it is injected and again when it had an effect: a byte delayed, a
// write lost, a clock read that differed. Simulators lie quietly, and a fault without effect is
// how.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

namespace keelson::sim {

class FaultLedger {
 public:
  struct Count {
    std::uint64_t injected = 0;
    std::uint64_t effective = 0;
  };

  FaultLedger() = default;
  FaultLedger(const FaultLedger&) = delete;
  FaultLedger& operator=(const FaultLedger&) = delete;

  // REQUIRES: `kind` is a string literal ("net.cut_one_way").
  void injected(std::string_view kind) { ++count_of(kind).injected; }
  void effective(std::string_view kind) { ++count_of(kind).effective; }

  const std::map<std::string_view, Count>& counts() const { return counts_; }

 private:
  // A slow link counts the same kind for every message.
  Count& count_of(std::string_view kind) {
    if (last_ == nullptr || last_->first != kind) last_ = &*counts_.try_emplace(kind).first;
    return last_->second;
  }

  std::map<std::string_view, Count> counts_;
  std::pair<const std::string_view, Count>* last_ = nullptr;
};

}  // namespace keelson::sim
