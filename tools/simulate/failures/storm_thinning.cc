// Tested by tests/tools/gtest/test_cluster.py.
#include "tools/simulate/failures/storm_thinning.h"

#include <algorithm>

#include "scenarios/faults/fault_choices.h"
#include "scenarios/stage/test_events.h"
#include "sim/stream_table.h"

namespace keelson::simulate {

namespace {

// The shrinker's first passes remove any such pieces as they remove faults: all, and then halves.
using Piece = std::optional<sim::PartOfFault>;

void remove_pieces(WorkerTrials& trials, const sim::FindFault& piece_of) {
  const auto family_of = [&](const sim::DrawnChoice& choice) {
    return piece_of(choice) ? "all" : "";
  };
  (void)sim::shrink(trials.smallest().choices, trials, piece_of, family_of, sim::Passes::first);
}

Piece storm_part_of(const sim::DrawnChoice& choice) {
  if (!choice.stream.starts_with(scenarios::kPartStreams)) return std::nullopt;
  return sim::PartOfFault{choice.stream};
}

Piece kind_of_noise(const sim::DrawnChoice& choice) {
  if (scenarios::part_of_fault(choice) || storm_part_of(choice)) return std::nullopt;
  return sim::PartOfFault{std::string(sim::row_of_stream(choice.stream).name)};
}

}  // namespace

void thin_out_storm(WorkerTrials& trials) {
  const auto is_of_storm = [](const sim::DrawnChoice& choice) {
    return sim::row_of_stream(choice.stream).kind == sim::StreamKind::node_storm;
  };
  if (std::ranges::none_of(trials.smallest().choices, is_of_storm)) return;
  remove_pieces(trials, storm_part_of);
  if (trials.smallest().values.empty()) return;
  remove_pieces(trials, kind_of_noise);
  remove_pieces(trials, scenarios::part_of_fault);
  // A part may have been needed only for the timing of what is gone now.
  remove_pieces(trials, storm_part_of);
}

}  // namespace keelson::simulate
