// Victims: lets the episodes, operators and random faults of a storm strike the same node and row.
// Each draws its own victim, and passes it through here. Only the part `shared_victims` turns it
// on.
#pragma once

#include <optional>

#include "core/base/bytes.h"
#include "core/kv/rows.h"
#include "scenarios/base/report.h"
#include "sim/choices.h"

namespace keelson::scenarios {

class Victims {
 public:
  Victims(sim::Choices& choices, Report& report)
      : choices_(choices.stream("storm/victims")), report_(report) {}

  void turn_on() { is_on_ = true; }
  // Draws whether the caller follows the others.
  bool follows() { return is_on_ && choices_.chance(700'000); }

  // Returns a position below `nodes`. The first caller's node is the victim of the run.
  std::size_t node(std::size_t drawn, std::size_t nodes) {
    if (!node_) return node_.emplace(drawn);
    if (*node_ < nodes && follows()) drawn = *node_;
    report_.count(drawn == node_ ? "victims shared" : "victims not shared");
    return drawn;
  }
  // Counts the faults that have begun on that node, so that an episode can wait for the next.
  void note_fault(std::size_t node) { faults_ += node == node_ ? 1 : 0; }
  std::uint64_t faults() const { return faults_; }

  // The row is the latest one that was damaged, or else the latest one that a request depends on.
  void note_row(const Bytes& key, bool is_damaged) {
    if (!is_on_ || !kv::is_user_key(key)) return;
    if (is_damaged || !is_row_damaged_) row_ = key;
    is_row_damaged_ |= is_damaged;
  }
  // Returns nothing if the caller should draw its own row or group.
  std::optional<Bytes> row() { return follows() ? row_ : std::nullopt; }

 private:
  sim::ChoiceStream& choices_;
  Report& report_;
  bool is_on_ = false;
  std::optional<std::size_t> node_;
  std::uint64_t faults_ = 0;
  std::optional<Bytes> row_;
  bool is_row_damaged_ = false;
};

}  // namespace keelson::scenarios
