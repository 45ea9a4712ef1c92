// Tested by tests/tools/test_before.py.
#include "tools/simulate/gate/experiment.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <set>

#include "scenarios/base/promise_table.h"

namespace keelson::simulate {

namespace {

using scenarios::Age;
using scenarios::Finding;

constexpr std::uint64_t kTurnsOfOldFailure = 4;
constexpr std::uint64_t kTurnsInRedGate = 10;
constexpr std::uint64_t kTurnsToPass = 20;
constexpr std::uint64_t kTurnsToCompareRates = 100;
// For a rarer failure, a diagnosis and an aimed search take fewer runs than seven failures do.
constexpr std::uint64_t kTurnsOfRareFailure = 12;
// A search has so many seeds of its own.
constexpr std::uint64_t kTurnsWithFocus = scenarios::kSeedsOfFocus / 2 - 1;
constexpr std::uint64_t kTurnsWithoutFocus = 1 << 14;

// A long delay also loses the race that a short one does.
bool has_same_need(const Finding& other, const Finding& example) {
  using scenarios::is_narrow;
  return other.need == example.need ||
         (!is_narrow(other.need) &&
          (!is_narrow(example.need) || example.need == scenarios::need::kLongDelay)) ||
         example.is_unfinished || example.need.empty();
}

bool has_delays_at_places(const Outcome& outcome) {
  return outcome.findings && outcome.findings->coverage.contains("place") &&
         !outcome.findings->coverage.at("place").struck.empty();
}

}  // namespace

// A worker can die for many reasons, so its death says nothing about another. A test that has not
// failed in its baseline has passed there.
void Experiment::Suspect::compare_with(const Finding& earlier) {
  if (!has_cause_(earlier) || earlier.oracle == scenarios::promise::kProcess) return;
  seen_.is_found = true;
  had_same_need_ |= has_same_need(earlier, example_);
  seen_.can_pass |= earlier.has(scenarios::Sign::tested_command) && !earlier.fails_anyway;
}

// The aim comes from a failure of the present build. So it can show that the earlier one lacks that
// failure, but it would overstate a rise of its rate.
const Experiment::Suspect::Tally& Experiment::Suspect::fair_tally() const {
  return had_same_need_ ? of_unaimed_turns_ : of_all_turns_;
}

// A focus also takes in some unrelated places, which differ between the builds. That alone can
// change the rate of an old failure several times over.
bool Experiment::Suspect::has_risen_only_in_focus() const {
  if (!had_same_need_ || age_of(result_of(of_unaimed_turns_)) != Age::newer) return false;
  scenarios::EarlierResult plain = result_of(of_plain_turns_);
  plain.is_found = false;  // Any significant rise confirms the other one.
  return age_of(plain) != Age::newer;
}

scenarios::EarlierResult Experiment::Suspect::result() const {
  if (!has_risen_only_in_focus()) return result_of(fair_tally());
  scenarios::EarlierResult result = result_of(of_plain_turns_);
  result.is_found = false;
  result.is_undecided = true;
  return result;
}

scenarios::EarlierResult Experiment::Suspect::result_of(const Tally& tally) const {
  const auto& [of_cause, of_same_need] = tally;
  const Counts counts = std::min(of_cause, of_same_need, [](const Counts& a, const Counts& b) {
    return scenarios::chance_of_rise(a.now, a.then) < scenarios::chance_of_rise(b.now, b.then);
  });
  scenarios::EarlierResult result = seen_;
  result.now = counts.now;
  result.then = counts.then;
  result.runs = counts.then.runs;
  result.can_pass |= of_cause.then.failed < result.runs || !result.is_found ||
                     example_.has(scenarios::Sign::beside_skipped);
  const bool has_other_need = !had_same_need_ && of_same_need.now.failed > 0;
  if ((has_other_need || may_always_fail()) && age_of(result) == Age::older)
    result.is_found = false;
  result.is_undecided = age_of(result) == Age::unknown;
  result.is_in_new_test = is_in_new_test && !seen_.is_found;
  return result;
}

// A few runs cannot tell a flaky test from a broken one, until it has passed once.
bool Experiment::Suspect::may_always_fail() const {
  constexpr std::uint64_t kManySeeds = 4;
  const auto [now, then] = fair_tally().of_cause;
  if (now.failed < now.runs || (in_gate.failed > 0 && in_gate.failed < in_gate.runs)) return false;
  const bool fails_each_seed_before = then.runs > 0 && then.failed == then.runs;
  if (fails_each_seed_before && !seen_.can_pass) return false;  // It was never a flake.
  return example_.fails_anyway || (in_gate.failed >= kManySeeds && !fails_each_seed_before);
}

bool Experiment::Suspect::wants_aim() const {
  const scenarios::EarlierResult so_far = result();
  return !is_aimed_ && !had_same_need_ && so_far.is_undecided && so_far.can_pass &&
         so_far.now.runs >= kTurnsOfRareFailure * (1 + so_far.now.failed);
}

std::uint64_t Experiment::Suspect::count(const std::vector<Finding>& now,
                                         const std::vector<Finding>& then, Tally& tally) const {
  const auto count_in = [&](const std::vector<Finding>& bugs, sim::Rate Counts::*side) {
    bool has_cause = false;
    bool has_need = false;
    for (const Finding& each : bugs) {
      if (each.origin != scenarios::Origin::seed || !has_cause_(each)) continue;
      has_cause = true;
      has_need |= has_same_need(each, example_);
    }
    for (auto [rate, has_it] : {std::pair(&(tally.of_cause.*side), has_cause),
                                std::pair(&(tally.of_same_need.*side), has_need)})
      *rate = {rate->failed + (has_it ? 1 : 0), rate->runs + 1};
    return has_cause ? 1U : 0U;
  };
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
  const bool has_risen_here = now.failed > 0 && now.failed >= 2 * then.failed;
  // These counts are 20 times likelier with equal rates than with one that has grown fourfold.
  const bool has_not_risen = 2 * then.failed >= now.failed + 6;
  const bool is_frequent = in_gate.failed >= 4 && 20 * in_gate.failed >= in_gate.runs;
  return age == Age::unknown || then.runs < (had_same_need_ ? kTurnsOfOldFailure : kTurnsToPass) ||
         has_risen_here || now.failed == now.runs || (is_frequent && !has_not_risen);
}

scenarios::Foci Experiment::Build::foci_for(std::uint64_t seed) const {
  scenarios::Foci all;
  for (const scenarios::SuitePart& each : parts) {
    if (each.first_seed == scenarios::seed_in_part_of(seed, 0) && !each.is_whole) return each.foci;
    all.insert(each.foci.begin(), each.foci.end());
  }
  return all;
}

// Suspects share a search, unless it has foci, which would settle where only one of them fails.
void Experiment::add_search(Suspect& suspect, Search search) {
  const Job& job = search.jobs.now;
  if (search.foci_now.empty()) search.first_turn = searches_.size() * kTurnsWithoutFocus;
  const std::string name =
      fmt::format("{} {} {} {} {}", scenarios::seed_in_part_of(job.seed, 0), job.only_tests,
                  job.played.lines, job.aim, search.foci_now.empty() ? 0 : 1 + suspects_.size());
  searches_.try_emplace(suspect.searches_.emplace_back(name), std::move(search));
}

// The search that is like the failed seed begins with that failure's weight.
Experiment::Suspect& Experiment::add(Suspect suspect, const std::vector<Jobs>& jobs) {
  suspect.jobs_ = jobs;
  for (const Jobs& each : jobs) {
    const std::uint64_t seed = each.now.seed;
    const auto focus = scenarios::focus_of(seed);
    const Search focused{.jobs = each,
                         .foci_now = focus ? scenarios::Foci{*focus} : present_.foci_for(seed),
                         .foci_then = earlier_.foci_for(seed),
                         .first_turn = (&each - jobs.data()) * kTurnsWithFocus,
                         .failures = focus ? 1U : 0U};
    if (scenarios::names_part(seed) && !focused.foci_now.empty() && !focused.foci_then.empty())
      add_search(suspect, focused);
    add_search(suspect, {.jobs = each, .failures = focus ? 0U : 1U});
  }
  for (const auto& [identity, bug] : bugs_before_) suspect.compare_with(bug);
  return suspects_.emplace_back(std::move(suspect));
}

void Experiment::aim(Suspect& suspect, const Aim& lines) {
  suspect.is_aimed_ = true;
  for (Jobs each : suspect.jobs_) {
    each.now.aim = lines.now;
    each.then.aim = lines.then;
    add_search(suspect, {.jobs = each, .failures = 1});
  }
}

// Once the change is blamed, the time is better spent on explaining.
std::vector<Experiment::Suspect*> Experiment::open_suspects() {
  const bool is_red = std::ranges::any_of(
      suspects_, [](const Suspect& each) { return age_of(each.result()) == Age::newer; });
  std::vector<Suspect*> open;
  for (Suspect& each : suspects_) {
    if (each.is_open(budget_ms_) &&
        (!is_red || each.of_all_turns_.of_cause.now.runs < kTurnsInRedGate))
      open.push_back(&each);
  }
  return open;
}

// The searches that show failures get most of the time. Those of both builds count alike.
bool Experiment::run(const std::function<std::optional<Aim>(Suspect&)>& aim_of) {
  const auto cost_of = [this](const std::string& name) {
    const Search& search = searches_.at(name);
    const auto weight = static_cast<std::int64_t>(1 + 4 * search.failures);
    return std::pair(search.is_void, (search.spent_ns + last_turn_ns_) / weight);
  };
  std::set<const Suspect*> asked;
  for (auto open = open_suspects(); !open.empty() && !is_time_up(); open = open_suspects()) {
    const auto rare = std::ranges::find_if(
        open, [&](const Suspect* each) { return each->wants_aim() && asked.insert(each).second; });
    if (rare != open.end()) {
      if (const std::optional<Aim> lines = aim_of(**rare)) aim(**rare, *lines);
      continue;
    }
    std::vector<std::string> names;
    for (const Suspect* const each : open) {
      std::ranges::copy_if(each->searches_, std::back_inserter(names), [&](const auto& name) {
        const Search& search = searches_.at(name);
        if (!search.foci_now.empty() && each->has_risen_only_in_focus()) return false;
        return !each->had_same_need_ || search.jobs.now.aim.empty();
      });
    }
    const std::string next = std::ranges::min(names, {}, cost_of);
    std::erase_if(open,
                  [&](Suspect* each) { return std::ranges::count(each->searches_, next) == 0; });
    if (searches_.at(next).is_void) {
      for (Suspect* const each : open) each->wants_turns = false;
    } else {
      take_turns(searches_.at(next), open);
    }
  }
  return std::ranges::none_of(open_suspects(),
                              [](Suspect* each) { return age_of(each->result()) == Age::older; });
}

// It is long before these seeds come round to the failed one.
std::vector<Experiment::Turn> Experiment::run_turns(const Build& build, const Job& job,
                                                    const Search& search, scenarios::Foci& foci,
                                                    std::size_t count,
                                                    const std::vector<Suspect*>& suspects) {
  const std::uint64_t like = job.seed;
  std::vector<Job> jobs;
  const std::uint64_t first = search.first_turn + search.turns;
  for (std::uint64_t turn = first; turn < first + count; ++turn) {
    const auto add_job = [&](std::uint64_t seed) {
      jobs.push_back(job);
      jobs.back().scenario = build.scenario;
      jobs.back().seed = seed;
    };
    if (foci.empty())
      add_job(scenarios::seed_in_part_of(like, like + scenarios::PartKey::kSeeds / 2 + turn));
    const std::uint64_t number = like + 1 + turn - scenarios::focus_of(like).value_or(0);
    for (const std::uint64_t focus : foci) add_job(scenarios::focused_seed(like, {focus}, number));
  }
  const std::vector<Outcome> outcomes = run_all(build.pool, jobs, "");
  const std::size_t runs_of_turn = jobs.size() / count;
  std::vector<Turn> turns(count);
  for (std::size_t i = 0; i < jobs.size(); ++i) {
    if (outcomes[i].is_cut_off) {
      turns.resize(i / runs_of_turn);
      break;
    }
    Turn& turn = turns[i / runs_of_turn];
    turn.processor_ns += outcomes[i].processor_ns;
    turn.is_refused |= !outcomes[i].script.refusal.empty();
    turn.has_delays |= has_delays_at_places(outcomes[i]);
    for (const Finding& bug : build.bugs_in(outcomes[i])) {
      turn.bugs.push_back(bug);
      const auto is_its = [&](const Suspect* each) {
        return each->has_cause_(bug) && has_same_need(bug, each->example_);
      };
      if (foci.size() > 1 && bug.origin == scenarios::Origin::seed &&
          std::ranges::any_of(suspects, is_its))
        foci = {*scenarios::focus_of(jobs[i].seed)};
    }
  }
  return turns;
}

void Experiment::take_turns(Search& search, const std::vector<Suspect*>& suspects) {
  const Job& job = search.jobs.now;
  const bool tries_several = search.foci_now.size() > 1 || search.foci_then.size() > 1;
  const std::size_t count = tries_several ? 1 : present_.pool.size();
  search.is_void =
      search.turns + count > (search.foci_now.empty() ? kTurnsWithoutFocus : kTurnsWithFocus);
  if (search.is_void) return;
  const std::vector<Turn> now =
      run_turns(present_, search.jobs.now, search, search.foci_now, count, suspects);
  const std::vector<Turn> then =
      run_turns(earlier_, search.jobs.then, search, search.foci_then, count, suspects);
  for (std::size_t i = 0; i < std::min(now.size(), then.size()); ++i) {
    ++search.turns;
    // A worker that has died reports no time, and the budget must still run out.
    last_turn_ns_ = std::max<std::int64_t>(now[i].processor_ns + then[i].processor_ns, 10'000'000);
    search.spent_ns += last_turn_ns_;
    // A test that needs the others fails alone with any words, which must not excuse those.
    search.is_void |=
        then[i].is_refused ||
        (!job.only_tests.empty() && std::ranges::any_of(then[i].bugs, [](const Finding& each) {
          return each.fails_anyway && each.origin == scenarios::Origin::seed;
        }));
    // A build without line tables gets no aimed delay, and so its passes would say nothing.
    search.has_delayed_earlier |= then[i].has_delays;
    const bool misses_aim = !job.aim.empty() && !search.has_delayed_earlier;
    search.is_void |= misses_aim && search.turns >= kTurnsToPass;
    if (search.is_void) return;
    if (misses_aim) continue;
    for (const Finding& bug : then[i].bugs) {
      bugs_before_.try_emplace(bug.identity(), bug);
      for (Suspect& each : suspects_) each.compare_with(bug);
    }
    for (Suspect* const each : suspects) {
      search.failures += each->count(now[i].bugs, then[i].bugs, each->of_all_turns_);
      if (job.aim.empty()) (void)each->count(now[i].bugs, then[i].bugs, each->of_unaimed_turns_);
      if (job.aim.empty() && search.foci_now.empty())
        (void)each->count(now[i].bugs, then[i].bugs, each->of_plain_turns_);
      each->spent_ns_ += last_turn_ns_;
      each->seen_.is_divided |= scenarios::names_part(job.seed) || !job.only_tests.empty();
    }
  }
}

}  // namespace keelson::simulate
