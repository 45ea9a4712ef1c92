// Tested by tests/tools/test_before.py.
#include "tools/simulate/gate/experiment.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>

#include "scenarios/base/promise_table.h"

namespace keelson::simulate {

namespace {

using scenarios::Age;
using scenarios::Finding;

constexpr std::uint64_t kTurnsOfOldFailure = 4;
constexpr std::uint64_t kTurnsInRedGate = 10;
constexpr std::uint64_t kTurnsToPass = 20;
constexpr std::uint64_t kTurnsToCompareRates = 100;

// A long delay also loses the race that a short one does.
bool has_same_need(const Finding& other, const Finding& example) {
  using scenarios::is_narrow;
  return other.need == example.need ||
         (!is_narrow(other.need) &&
          (!is_narrow(example.need) || example.need == scenarios::need::kLongDelay)) ||
         example.is_unfinished || example.need.empty();
}

}  // namespace

// A worker can die for many reasons, so its death says nothing about another. A test that has not
// failed in its baseline has passed there.
void Experiment::Suspect::compare_with(const Finding& earlier) {
  if (!has_cause_(earlier) || earlier.oracle == scenarios::promise::kProcess) return;
  seen_.is_found = true;
  seen_.can_pass |= earlier.has(scenarios::Sign::tested_command) && !earlier.fails_anyway;
}

scenarios::EarlierResult Experiment::Suspect::result() const {
  const Counts counts = std::min(of_cause_, of_same_need_, [](const Counts& a, const Counts& b) {
    return scenarios::chance_of_rise(a.now, a.then) < scenarios::chance_of_rise(b.now, b.then);
  });
  scenarios::EarlierResult result = seen_;
  result.now = counts.now;
  result.then = counts.then;
  result.runs = counts.then.runs;
  result.can_pass |= of_cause_.then.failed < result.runs || !result.is_found ||
                     example_.has(scenarios::Sign::beside_skipped);
  result.is_undecided = age_of(result) == Age::unknown;
  return result;
}

std::uint64_t Experiment::Suspect::count(const std::vector<Finding>& now,
                                         const std::vector<Finding>& then) {
  const auto count_in = [&](const std::vector<Finding>& bugs, sim::Rate Counts::*side) {
    bool has_cause = false;
    bool has_need = false;
    for (const Finding& each : bugs) {
      if (each.origin != scenarios::Origin::seed || !has_cause_(each)) continue;
      has_cause = true;
      has_need |= has_same_need(each, example_);
    }
    for (auto [rate, has_it] :
         {std::pair(&(of_cause_.*side), has_cause), std::pair(&(of_same_need_.*side), has_need)})
      *rate = {rate->failed + (has_it ? 1 : 0), rate->runs + 1};
    return has_cause ? 1U : 0U;
  };
  for (const Finding& each : then) compare_with(each);
  return count_in(now, &Counts::now) + count_in(then, &Counts::then);
}

// An old failure stays open while it may have become far more frequent.
bool Experiment::Suspect::is_open(std::int64_t budget_ms) const {
  const scenarios::EarlierResult so_far = result();
  const auto [now, then] = std::pair(so_far.now, so_far.then);
  const Age age = age_of(so_far);
  if (!wants_turns || age == Age::newer) return false;
  if (!so_far.can_pass) return then.runs < kTurnsToPass;
  if (then.runs >= kTurnsToCompareRates)
    return age == Age::unknown && spent_ns_ / 1'000'000 < budget_ms;
  const bool has_risen_here =
      now.failed > 0 && (now.failed >= 2 * then.failed || now.failed == now.runs);
  const bool has_risen_in_gate =
      in_gate.failed >= 4 && in_gate.failed * then.runs > 2 * then.failed * in_gate.runs;
  return age == Age::unknown || then.runs < kTurnsOfOldFailure || has_risen_here ||
         has_risen_in_gate;
}

scenarios::Foci Experiment::Build::foci_for(std::uint64_t seed) const {
  scenarios::Foci all;
  for (const scenarios::SuitePart& each : parts) {
    if (each.first_seed == scenarios::seed_in_part_of(seed, 0) && !each.is_whole) return each.foci;
    all.insert(each.foci.begin(), each.foci.end());
  }
  return all;
}

Experiment::Suspect& Experiment::add(Suspect suspect, const std::vector<Job>& jobs) {
  for (const Job& job : jobs) {
    const bool can_focus = scenarios::names_part(job.seed) &&
                           !present_.foci_for(job.seed).empty() &&
                           !earlier_.foci_for(job.seed).empty();
    for (const bool has_focus : {true, false}) {
      if (has_focus ? !can_focus : can_focus && scenarios::focus_of(job.seed)) continue;
      const std::string& name = suspect.searches_.emplace_back(
          fmt::format("{} {} {} {}", scenarios::seed_in_part_of(job.seed, 0), job.only_test,
                      job.played.lines, has_focus));
      searches_.try_emplace(name, Search{job, has_focus});
    }
  }
  return suspects_.emplace_back(std::move(suspect));
}

// Once the change is blamed, the time is better spent on explaining.
std::vector<Experiment::Suspect*> Experiment::open_suspects() {
  const bool is_red = std::ranges::any_of(
      suspects_, [](const Suspect& each) { return age_of(each.result()) == Age::newer; });
  std::vector<Suspect*> open;
  for (Suspect& each : suspects_) {
    if (each.is_open(budget_ms_) && (!is_red || each.of_cause_.now.runs < kTurnsInRedGate))
      open.push_back(&each);
  }
  return open;
}

// The searches that show failures get most of the time. Those of both builds count alike.
void Experiment::run() {
  const auto cost_of = [this](const std::string& name) {
    const Search& search = searches_.at(name);
    const auto weight = static_cast<std::int64_t>(1 + 4 * search.failures);
    return std::pair(search.is_void, (search.spent_ns + last_turn_ns_) / weight);
  };
  for (auto open = open_suspects(); !open.empty() && !is_time_up(); open = open_suspects()) {
    std::vector<std::string> names;
    for (const Suspect* const each : open)
      names.insert(names.end(), each->searches_.begin(), each->searches_.end());
    const std::string next = std::ranges::min(names, {}, cost_of);
    std::erase_if(open,
                  [&](Suspect* each) { return std::ranges::count(each->searches_, next) == 0; });
    take_turns(searches_.at(next), open);
  }
}

void Experiment::take_turns(Search& search, const std::vector<Suspect*>& suspects) {
  const auto run_on = [&](const Build& build) {
    std::vector<Job> jobs(build.pool.size(), search.job);
    const std::uint64_t like = search.job.seed;
    const scenarios::Foci foci = search.has_focus ? build.foci_for(like) : scenarios::Foci();
    // It is long before these come round to the failed seed.
    std::uint64_t number =
        search.turns + (foci.empty()
                            ? like + scenarios::PartKey::kSeeds / 2
                            : foci.size() * (like + 1 - scenarios::focus_of(like).value_or(0)));
    for (Job& job : jobs) {
      job.scenario = build.scenario;
      job.seed = foci.empty() ? scenarios::seed_in_part_of(like, number++)
                              : scenarios::focused_seed(like, foci, number++);
    }
    return run_all(build.pool, jobs, "");
  };
  const std::vector<Outcome> now = run_on(present_);
  const std::vector<Outcome> then = run_on(earlier_);
  for (std::size_t i = 0; i < now.size() && !now[i].is_cut_off && !then[i].is_cut_off; ++i) {
    ++search.turns;
    // A worker that has died reports no time, and the budget must still run out.
    last_turn_ns_ = std::max<std::int64_t>(now[i].processor_ns + then[i].processor_ns, 10'000'000);
    search.spent_ns += last_turn_ns_;
    const std::vector<Finding> earlier = earlier_.bugs_in(then[i]);
    // A test that needs the others fails alone with any words, which must not excuse those.
    search.is_void |=
        !then[i].script.refusal.empty() ||
        (!search.job.only_test.empty() && std::ranges::any_of(earlier, [](const Finding& each) {
          return each.fails_anyway && each.origin == scenarios::Origin::seed;
        }));
    if (search.is_void) return;
    for (Suspect* const each : suspects) {
      search.failures += each->count(present_.bugs_in(now[i]), earlier);
      each->spent_ns_ += last_turn_ns_;
      each->seen_.is_divided |=
          scenarios::names_part(search.job.seed) || !search.job.only_test.empty();
    }
  }
}

}  // namespace keelson::simulate
