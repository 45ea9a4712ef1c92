// A fault is stored as the nth draw of its stream, and the retries after earlier faults add draws.
// So later faults can be cut off exactly, but without earlier ones a fault must be aimed anew.
// Tested by tests/scenarios/aws/test_verdict.py.
#include "scenarios/programs/command/needed_requests.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <algorithm>
#include <set>
#include <span>
#include <tuple>

#include "sim/shrinking/removal.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using RequestDraw = scenarios::RequestRecord::Draw;

constexpr std::size_t kAimsTried = 8;
constexpr std::size_t kRemovalsTried = 16;
constexpr std::size_t kEffectsNamed = 3;

std::vector<RequestDraw> struck_in(const RunRecord& record) {
  std::vector<RequestDraw> struck;
  for (const RequestDraw& draw : record.requests.draws) {
    if (draw.value != 0) struck.push_back(draw);
  }
  return struck;
}

class NeededRequests {
 public:
  NeededRequests(ExperimentResult failed, const std::string& fingerprint, const RunExperiment& run)
      : smallest_(std::move(failed)), fingerprint_(fingerprint), run_(run) {}

  ExperimentResult find() && {
    const std::vector<RequestDraw> all = struck_in(smallest_.record);
    if (all.empty() || !fails_with(all)) {
      keep_other_choices(all);
      if (all.empty() || fails_with({})) return std::move(smallest_);
    }
    cut_off_later_faults();
    if (!fails_with_last_alone()) remove_earlier_faults();
    return std::move(smallest_);
  }

 private:
  ExperimentResult run_with(std::span<const RequestDraw> faults) const {
    sim::ChoicesByStream choices = other_choices_;
    for (const RequestDraw& each : faults) choices[each.stream].push_back({each.nth, each.value});
    return run_({.choices = std::move(choices)});
  }

  bool fails_with(std::span<const RequestDraw> faults) {
    ExperimentResult result = run_with(faults);
    if (!result.record.failures.contains(fingerprint_)) return false;
    smallest_ = std::move(result);
    return true;
  }

  // The failure needs more than requests.
  void keep_other_choices(std::span<const RequestDraw> faults) {
    other_choices_ = smallest_.choices;
    for (const RequestDraw& each : faults) other_choices_.erase(each.stream);
  }

  std::vector<RequestDraw> struck() const { return struck_in(smallest_.record); }

  void cut_off_later_faults() {
    const auto cut = [&](sim::Parts gone) {
      return fails_with(without(struck(), gone.begin, gone.end));
    };
    sim::remove_parts([&] { return struck().size(); }, sim::one_by_one(cut), sim::RemoveFrom::end);
  }

  // It tries the requests of a run without faults that are most like the struck one.
  bool fails_with_last_alone() {
    const std::vector<RequestDraw> all = struck_in(smallest_.record);
    if (all.size() <= 1) return true;
    const RequestDraw& last = all.back();
    std::vector<RequestDraw> aims = run_with({}).record.requests.draws;
    std::erase_if(aims, [&](const RequestDraw& each) { return each.stream != last.stream; });
    std::ranges::stable_sort(aims, {}, [&](const RequestDraw& each) {
      const auto [low, high] = std::minmax(each.nth, last.nth_without_retries);
      return std::tuple(each.label != last.label, each.shape != last.shape, high - low);
    });
    aims.resize(std::min(aims.size(), kAimsTried));
    return std::ranges::any_of(aims, [&](RequestDraw aim) {
      aim.value = last.value;
      return fails_with({&aim, 1});
    });
  }

  // The last fault is known to be needed.
  void remove_earlier_faults() {
    std::size_t tries = 0;
    const auto remove = [&](sim::Parts gone) {
      return ++tries <= kRemovalsTried && fails_with(without(struck(), gone.begin, gone.end));
    };
    sim::remove_parts([&] { return std::max<std::size_t>(struck().size(), 1) - 1; },
                      sim::one_by_one(remove));
  }

  // Leaves out the faults in [from, to), and moves later ones back by the retries of those.
  std::vector<RequestDraw> without(std::vector<RequestDraw> faults, std::size_t from,
                                   std::size_t to) const {
    std::map<std::string, std::uint64_t> retries;
    std::size_t passed = 0;
    for (const RequestDraw& draw : smallest_.record.requests.draws) {
      if (passed > from && passed <= to && draw.is_of_retry) ++retries[draw.stream];
      if (draw.value == 0) continue;
      // A fault in a retry keeps its place, so that the draws of a stream stay in order.
      if (passed == to && draw.is_of_retry) --retries[draw.stream];
      ++passed;
    }
    for (std::size_t i = to; i < faults.size(); ++i) faults[i].nth -= retries[faults[i].stream];
    faults.erase(faults.begin() + from, faults.begin() + to);
    return faults;
  }

  ExperimentResult smallest_;
  const std::string& fingerprint_;
  const RunExperiment& run_;
  sim::ChoicesByStream other_choices_;
};

}  // namespace

ExperimentResult with_needed_requests(const ExperimentResult& failed,
                                      const std::string& fingerprint, const RunExperiment& run) {
  if (failed.record.requests.suspects.empty()) return failed;
  return NeededRequests(failed, fingerprint, run).find();
}

std::string say_needed_requests(const RunRecord& record, const std::string& fingerprint) {
  std::vector<std::string> effects;
  for (const RequestDraw& draw : record.requests.draws) {
    if (!draw.effect.empty()) effects.push_back(draw.effect);
  }
  if (effects.empty()) return "";
  if (effects.size() > kEffectsNamed) {
    effects = {fmt::format("{}, after {} other faults", effects.back(), effects.size() - 1)};
  }
  const std::string& name = record.failures.at(fingerprint).facts.test;
  return fmt::format("{} fails when {}.", name.empty() ? "It" : name,
                     fmt::join(effects, ", and then "));
}

std::string fault_of(const RequestDraw& draw) {
  const std::string site(sim::which_stream(draw.stream));
  return "aws_" + site.substr(0, site.find('/'));
}

std::string only_fault_in(const RunRecord& record) {
  std::set<std::string> faults;
  for (const RequestDraw& draw : struck_in(record)) {
    if (!draw.effect.empty()) faults.insert(fault_of(draw));
  }
  return faults.size() == 1 ? *faults.begin() : "";
}

scenarios::Search::Diagnoses failures_by_same_fault(const RunRecord& needed,
                                                    const RunExperiment& run) {
  const std::vector<RequestDraw> struck = struck_in(needed);
  scenarios::Search::Diagnoses found;
  if (struck.size() != 1 || struck[0].effect.empty() || needed.tests.failed.empty()) return found;
  const RequestDraw& fault = struck[0];
  const std::uint64_t requests =
      std::ranges::count(needed.requests.draws, fault.stream, &RequestDraw::stream);
  // Each run strikes every second request, so that a retry gets through.
  for (std::uint64_t first = 0; first < 2 && requests > 1; ++first) {
    sim::ChoicesByStream choices;
    for (std::uint64_t nth = first; nth < 2 * requests; nth += 2)
      choices[fault.stream].push_back({nth, fault.value});
    const RunRecord record = run({.choices = choices}).record;
    for (const auto& [fingerprint, test] : record.failures) {
      if (test.fails_anyway || test.facts.test.empty() || test.has(scenarios::Sign::timed_out))
        continue;
      found[fingerprint] = {
          .text = fmt::format("{} fails when {}.", test.facts.test, fault.effect),
          .fault = only_fault_in(needed),
          .needs = {scenarios::NeededFaults::Proof::needed, {{only_fault_in(needed)}}}};
    }
  }
  return found;
}

}  // namespace keelson::programs
