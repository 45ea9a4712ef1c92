// Tested by the planted bug W01.
#include "scenarios/node/oracles/turn_check.h"

#include <fmt/format.h>

namespace keelson::scenarios {

void TurnCheck::on_row(std::size_t node, sim::TrueTime now) {
  if (node >= turns_.size()) turns_.resize(node + 1);
  Turn& turn = turns_[node];
  if (turn.at != now) turn = {.at = now};
  if (turn.rows++ != rows_max_) return;
  report_.fail(
      "long turn", "rows",
      fmt::format("n{} handled more than {} rows between two turns of Raft", node, rows_max_), now);
}

}  // namespace keelson::scenarios
