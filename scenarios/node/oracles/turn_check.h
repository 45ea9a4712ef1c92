// TurnCheck: no node handles more than a bounded number of rows between two turns of Raft.
//
// Work takes no simulated time, so a node that holds its thread would lose no election here. But no
// timer fires and no message travels until time moves. The check therefore counts the rows that a
// node handles at one instant of the world's clock.
#pragma once

#include <fmt/format.h>

#include <cstddef>
#include <vector>

#include "scenarios/base/report.h"

namespace keelson::scenarios {

class TurnCheck {
 public:
  // `report` outlives this object.
  TurnCheck(Report& report, std::size_t slice_rows)
      : report_(report), rows_max_(kSlicesMax * slice_rows) {}

  void on_row(std::size_t node, sim::TrueTime now) {
    if (node >= turns_.size()) turns_.resize(node + 1);
    Turn& turn = turns_[node];
    if (turn.at != now) turn = {.at = now};
    if (turn.rows++ != rows_max_) return;
    report_.fail(
        "long turn", "rows",
        fmt::format("n{} handled more than {} rows between two turns of Raft", node, rows_max_),
        now);
  }

 private:
  // The reader, the writer, a checkpoint and three snapshots have a slice each. Two more may have
  // begun in earlier turns.
  static constexpr std::size_t kSlicesMax = 8;

  struct Turn {
    sim::TrueTime at;
    std::size_t rows = 0;
  };

  Report& report_;
  const std::size_t rows_max_;
  std::vector<Turn> turns_;  // The latest one of each node.
};

}  // namespace keelson::scenarios
