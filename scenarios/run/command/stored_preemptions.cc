// Tested by tests/tools/test_races.py.
#include "scenarios/run/command/stored_preemptions.h"

#include <algorithm>

#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

std::string rate_stream() {
  return stream_name(sim::StreamKind::test_style, "preemption");
}

}  // namespace

bool has_preemptions_by_rate(const sim::ChoicesByStream& choices, const std::string& machine) {
  // The thread's id follows. The stops of a walk have a longer name, which is still in use.
  const std::string prefix = stream_name(sim::StreamKind::preemption, machine + "/");
  return choices.contains(rate_stream()) || std::ranges::any_of(choices, [&](const auto& each) {
           return each.first.starts_with(prefix) && each.first.rfind('/') < prefix.size();
         });
}

std::function<std::uint32_t()> falling_preemption_rate(scenarios::RunContext& context) {
  static constexpr std::uint32_t kWalks = 600'000, kFarStops = 900'000, kLowRate = 20'000;
  constexpr std::uint32_t kRates[] = {kWalks,   200'000, kFarStops, kWalks,
                                      kLowRate, 200'000, kFarStops, kWalks};
  const std::uint32_t rate = sim::pick(context.choices.stream(rate_stream()), kRates);
  return [rate, &counts = context.world.ledger().counts()] {
    constexpr std::uint64_t kToHalfRate = 50, kOfCloseSearch = 200;
    const auto found = counts.find("thread.preempt");
    const std::uint64_t so_far = found == counts.end() ? 0 : found->second.injected;
    const bool is_close = rate >= kWalks;
    if (is_close && so_far < kOfCloseSearch) return rate;
    const std::uint64_t first = is_close ? kLowRate : rate;
    return static_cast<std::uint32_t>(first * kToHalfRate / (kToHalfRate + so_far));
  };
}

}  // namespace keelson::programs
