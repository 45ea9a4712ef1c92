// Tested by tests/tools/test_hot_code.py. `bench/tester/races --hot` measures it.
#include "scenarios/programs/run/deployment/threads/fresh_starts.h"

#include <algorithm>
#include <vector>

#include "scenarios/programs/run/deployment/file_name.h"
#include "sim/kernel/code/code_file.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

// A seed draws what is planned. A replay can have any value.
std::uint64_t draw_planned(sim::ChoiceStream& stream, std::uint64_t planned, std::size_t bound) {
  std::vector<std::uint32_t> weights(bound, 1);
  weights.at(planned) = UINT32_MAX;
  return stream.choose_weighted(weights);
}

bool ends_burst(const FreshStart& start) {
  return start.visit > 1;
}

// A late start misses all earlier races, which pays only if code runs really hot.
std::uint32_t rate_of_late_start(const std::vector<FreshStart>& starts) {
  if (std::ranges::none_of(starts, ends_burst)) return 0;
  const std::uint64_t most = std::ranges::max(starts, {}, &FreshStart::visit).visit;
  return std::clamp<std::uint64_t>(most * 1000, 100'000, 333'333);
}

// The counted place may come after the race, so a start is up to a few rounds early.
std::uint64_t visit_up_to(sim::ChoiceStream& stream, std::uint64_t last) {
  constexpr std::uint64_t kRoundsEarly[] = {0, 1, 1, 2};
  const std::uint64_t any = stream.rarely(200'000, 1 + last);
  return any > 0 ? any : last - std::min(last - 1, sim::pick(stream, kRoundsEarly));
}

}  // namespace

FreshStarts::FreshStarts(sim::Choices& choices, const PlaceScope& scope, const KnownPlaces& known)
    : ScopedWatcher(scope),
      choices_(choices),
      is_late_(draw_planned(choices.stream(stream_name(sim::StreamKind::places, "late/start")),
                            plan(known) ? 1 : 0, 2) != 0) {}

// Delays change the counts, so only a late start can aim at the end of a burst.
bool FreshStarts::plan(const KnownPlaces& known) {
  constexpr std::uint64_t kStartsOfShortRun = 6, kCallsForStart = 5000;
  const std::vector<FreshStart>& all = known.starts;
  sim::ChoiceStream& stream =
      choices_.stream(stream_name(sim::StreamKind::place_tactics, "starts"));
  const bool is_late = stream.chance(rate_of_late_start(all));
  std::uint64_t position = 0;
  if (is_late) {
    position = stream.choose(all.size());
    if (!ends_burst(all[position])) position = stream.choose(all.size());  // Other seeds have it.
    late_offset_ = all[position].offset;
    FreshStart first = all[position];
    first.visit = visit_up_to(stream, first.visit);
    planned_[first.place] = {first, position};
  }
  const std::uint64_t wanted = kStartsOfShortRun + known.calls / kCallsForStart;
  const std::uint64_t at_new_code = all.size() - std::ranges::count_if(all, ends_burst);
  for (; position < all.size(); ++position) {
    if (ends_burst(all[position])) continue;
    if (at_new_code > wanted && !stream.chance(1'000'000 * wanted / at_new_code)) continue;
    planned_.try_emplace(all[position].place, Planned{all[position], position});
  }
  return is_late;
}

std::uint64_t FreshStarts::chosen_visit(const std::string& place) {
  const auto [chosen, is_new] = chosen_.try_emplace(place);
  if (!is_new) return chosen->second;
  const std::uint64_t planned = planned_.contains(place) ? planned_.at(place).start.visit : 0;
  sim::ChoiceStream& stream =
      choices_.stream(stream_name(sim::StreamKind::places, "start/" + place));
  chosen->second = draw_planned(stream, planned > 0 ? 1 : 0, 2);
  if (chosen->second == 0) return 0;
  for (const int shift : {0, 8, 16}) {
    chosen->second += draw_planned(stream, ((planned - 1) >> shift) % 256, 256) << shift;
  }
  return chosen->second;
}

packaged::Offsets FreshStarts::places_in(const packaged::MappedCode& code,
                                         const packaged::Offsets& /*running*/) {
  packaged::CodeFile& file = *code.file;
  const auto [offsets, is_new] = offsets_.try_emplace(file.shape());
  if (!is_new || file.functions().empty()) return offsets->second;
  std::set<std::uint64_t> blocks;
  for (const auto& [name, each] : planned_) {
    const std::uint64_t offset = each.start.offset;
    if (name == name_of_place(code, offset)) blocks.insert(offset - offset % kBytesOfBlock);
  }
  sim::ChoiceStream& stream =
      choices_.stream(stream_name(sim::StreamKind::places, "starts/" + plain_file_name(code.path)));
  for (std::uint64_t begin = 0; begin < file.functions().back().end; begin += kBytesOfBlock) {
    if (!stream.chance(blocks.contains(begin) ? 1'000'000 : 1)) continue;
    for (const std::uint64_t place : places_in_block(file, begin)) {
      if (chosen_visit(name_of_place(code, place)) > 0) offsets->second.push_back(place);
    }
  }
  return offsets->second;
}

// As in the baseline, the count begins at the first visit with a rival.
FreshStarts::Next FreshStarts::on_visit(packaged::Visit& visit) {
  const packaged::WatchedThread thread = visit.thread();
  const std::string place = name_of_place(visit.code, visit.offset);
  std::uint64_t& visits = visits_[{thread.process.id, place}];
  if (visits == 0 && !scope_.may_race(thread)) return Next::ration;
  if (++visits == 1 && chosen_visit(place) > 1) {
    visit.skip_visits(chosen_visit(place) - 2);
  } else {
    start(place, thread.id);
    visit.ask_for_rounds();
  }
  return Next::remove;
}

std::optional<Duration> FreshStarts::on_agent(const packaged::WatchedThread& thread,
                                              const packaged::AgentPlace& asked) {
  const std::string place = name_of_place(asked);
  const std::uint64_t chosen = chosen_visit(place);
  if (chosen == 0) return std::nullopt;
  if (asked.is_offer) return Duration::zero();
  const std::uint64_t visits = ++visits_[{thread.process.id, place}];
  if (visits < chosen) order_ = packaged::AgentOrder::report_each_visit;
  if (visits == chosen) {
    order_ = packaged::AgentOrder::start_anew;
    start(place, thread.id);
  }
  return std::nullopt;
}

void FreshStarts::start(const std::string& place, int thread) {
  const auto found = planned_.find(place);
  on_start(thread, found == planned_.end() ? std::nullopt : std::optional(found->second.position));
}

}  // namespace keelson::programs
