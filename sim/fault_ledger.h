// Counts each kind of fault when it is injected and again when it had an effect: a byte delayed, a
// write lost, a clock read that differed. Simulators lie quietly, and a fault without effect is
// how.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace keelson::sim {

class FaultLedger {
 public:
  struct Count {
    std::uint64_t injected = 0;
    std::uint64_t effective = 0;
  };

  // What the run's fault plans intended, so that a verdict can tell if nothing came of them.
  struct Plans {
    std::vector<std::string> machines;  // Those of the latest plan, by position.
    // How often each planned fault has begun, by its name in the table of faults. It may be 0.
    std::map<std::string_view, std::uint64_t> begun;
    std::uint64_t made = 0;
    std::uint64_t started = 0;
  };

  FaultLedger() = default;
  FaultLedger(const FaultLedger&) = delete;
  FaultLedger& operator=(const FaultLedger&) = delete;

  // REQUIRES: `kind` is a string literal ("net.cut_one_way").
  void injected(std::string_view kind) { ++count_of(kind).injected; }
  void effective(std::string_view kind) { ++count_of(kind).effective; }

  const std::map<std::string_view, Count>& counts() const { return counts_; }
  Plans& plans() { return plans_; }

 private:
  // A slow link counts a few kinds for every message, so a literal is found by its address.
  Count& count_of(std::string_view kind) {
    for (const auto& [literal, count] : literals_) {
      if (literal.data() == kind.data() && literal.size() == kind.size()) return *count;
    }
    return *literals_.emplace_back(kind, &counts_[kind]).second;
  }

  std::map<std::string_view, Count> counts_;
  std::vector<std::pair<std::string_view, Count*>> literals_;
  Plans plans_;
};

}  // namespace keelson::sim
