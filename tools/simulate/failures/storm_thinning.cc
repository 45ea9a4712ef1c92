// Tested by tests/tools/gtest/test_cluster.py.
#include "tools/simulate/failures/storm_thinning.h"

#include <algorithm>
#include <utility>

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

// Returns the numbers of drawn parts and of faults.
std::pair<std::size_t, std::size_t> weight_of(const Outcome& run) {
  return {sim::faults_among(run.choices, storm_part_of).size(), count_faults(run.choices)};
}

// Removes them all in one try.
void remove_all(WorkerTrials& trials, const sim::FindFault& piece_of) {
  std::vector<sim::DrawnChoice> rest = trials.smallest().choices;
  if (std::erase_if(rest, piece_of) == 0) return;
  (void)trials.first_failing([&](std::size_t number) {
    return number == 0 ? std::optional(sim::by_stream(rest)) : std::nullopt;
  });
}

// Returns a redraw of these kinds of streams. The empty name of a scenario's own begins every name,
// so those are drawn anew, too.
sim::Choices::Redraw redraw_of(const std::vector<sim::StreamKind>& kinds, std::uint64_t seed) {
  sim::Choices::Redraw redraw{.from = {}, .seed = seed};
  for (const sim::StreamRow& row : sim::stream_table()) {
    if (!row.name.empty() && std::ranges::count(kinds, row.kind) == 0)
      redraw.kept.emplace_back(row.name);
  }
  return redraw;
}

// A part or a crowd of faults may do what one other fault would do as well, such as lose an answer.
// No removal finds that, so this tries a plain cluster with new faults.
bool take_other_faults(WorkerTrials& trials) {
  using enum sim::StreamKind;
  constexpr std::uint64_t kTries = 24;
  std::vector<sim::Choices::Redraw> redraws;
  for (std::uint64_t seed = 0; seed < kTries; ++seed) {
    std::vector kinds = {aimed_rate, aimed_fault};
    if (seed % 3 == 2) kinds.insert(kinds.end(), {swarm, slot});
    redraws.push_back(redraw_of(kinds, trials.smallest().seed + seed));
  }
  return trials.take_redrawn({}, redraws);
}

// An operation may have been needed only for the timing of a fault, and the other way round.
void remove_faults_and_operations(WorkerTrials& trials) {
  do {
    remove_pieces(trials, scenarios::part_of_fault);
  } while (trials.drop_elements());
}

void thin_out_test_of_cluster(WorkerTrials& trials) {
  remove_pieces(trials, storm_part_of);
  remove_pieces(trials, kind_of_noise);
  remove_faults_and_operations(trials);
  // A part may have been needed only for the timing of what is gone now.
  remove_pieces(trials, storm_part_of);
}

}  // namespace

void thin_out_storm(WorkerTrials& trials) {
  constexpr std::pair<std::size_t, std::size_t> kReadable = {0, 2};
  const auto is_of_storm = [](const sim::DrawnChoice& choice) {
    return sim::row_of_stream(choice.stream).kind == sim::StreamKind::node_storm;
  };
  const Outcome& left = trials.smallest();
  if (left.call_sites.empty()) {
    if (std::ranges::none_of(left.choices, is_of_storm)) {
      if (!left.values.empty()) remove_faults_and_operations(trials);
      return;
    }
    return left.values.empty() ? remove_pieces(trials, storm_part_of)
                               : thin_out_test_of_cluster(trials);
  }
  remove_all(trials, storm_part_of);
  if (weight_of(left).first > 0) (void)take_other_faults(trials);
  thin_out_test_of_cluster(trials);
  if (weight_of(left) <= kReadable) return;
  Outcome best = left;
  if (!take_other_faults(trials)) return;
  thin_out_test_of_cluster(trials);
  if (weight_of(left) >= weight_of(best)) trials.go_back_to(std::move(best));
}

}  // namespace keelson::simulate
