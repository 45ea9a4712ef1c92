// Tested by tests/tools/test_power_losses.py and tests/tools/test_report_by_test.py.
#include "scenarios/programs/command/diagnosis.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/base/faults/needed_faults.h"
#include "scenarios/programs/command/delay_experiments.h"
#include "scenarios/programs/command/needed_delays.h"
#include "scenarios/programs/command/needed_requests.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;
using scenarios::Diagnosis;

// A sync may only move the loss to another point, so a remedy must also hold in so many seeds.
constexpr std::uint64_t kSeedsForRemedy = 16;
constexpr std::size_t kFilesTriedAlone = 4;

class MissingSync {
 public:
  MissingSync(const ExperimentResult& failed, const RunExperiment& run)
      : failed_(failed), run_(run) {}

  Diagnosis find() const {
    const AddedSyncs remedies[] = {{true, false}, {false, true}, {true, true}};
    for (const AddedSyncs& syncs : remedies) {
      if (holds_with(syncs) && holds_in_other_seeds(syncs)) return {describe(syncs)};
    }
    const std::vector<FileLoss>& losses = failed_.record.losses;
    const auto overwritten = std::ranges::find_if(losses, &FileLoss::is_overwritten);
    std::string text = "Syncs are not enough: runs with a sync after every change fail, too.";
    if (overwritten != losses.end()) {
      text += fmt::format(" {} is overwritten in place, and not replaced by a rename.",
                          overwritten->path);
    }
    return {text};
  }

 private:
  bool holds_with(const AddedSyncs& syncs) const {
    return !run_({.choices = failed_.choices, .syncs = syncs}).has_failed;
  }

  bool holds_in_other_seeds(const AddedSyncs& syncs) const {
    for (std::uint64_t seed = 1; seed <= kSeedsForRemedy; ++seed) {
      if (run_({.seed = seed, .syncs = syncs}).has_failed) return false;
    }
    return true;
  }

  std::string describe(AddedSyncs syncs) const {
    std::string text =
        fmt::format("This run and {} others hold with an fsync() {}{}{}.", kSeedsForRemedy,
                    syncs.of_files ? "after each write" : "",
                    syncs.of_files && syncs.of_directories ? ", and one " : "",
                    syncs.of_directories ? "of the directory after each change of a name" : "");
    if (!syncs.of_files || syncs.of_directories) return text;
    std::size_t tried = 0;
    for (const FileLoss& loss : failed_.record.losses) {
      syncs.only_file = loss.written_as;
      if (loss.written_as.empty() || ++tried > kFilesTriedAlone || !holds_with(syncs)) continue;
      return fmt::format("{} For this run, that of {} is enough.", text, loss.path);
    }
    return text;
  }

  const ExperimentResult& failed_;
  const RunExperiment& run_;
};

class NeededDelay {
 public:
  NeededDelay(const ExperimentResult& failed, const std::string& fingerprint,
              const RunExperiment& run)
      : failed_(failed), fingerprint_(fingerprint), run_(run) {}

  Diagnosis find() const {
    const std::optional<Duration> delay = find_for_requests();
    if (!delay) return {};
    return {fmt::format("It only needs a request to be delayed by about {} ms.", *delay / 1ms),
            delay->count()};
  }

 private:
  bool fails(const Experiment& experiment) const {
    return run_(experiment).record.failures.contains(fingerprint_);
  }

  std::optional<Duration> find_for_requests() const {
    const auto is_slow = [](const auto& each) {
      return each.first.starts_with(stream_name(sim::StreamKind::aws_fault, "slow/"));
    };
    sim::ChoicesByStream choices = failed_.choices;
    std::erase_if(choices, [&](const auto& each) {
      return sim::row_of_stream(each.first).kind == sim::StreamKind::aws_fault && !is_slow(each);
    });
    const auto fails_within = [&](Duration longest) {
      return fails({.choices = choices, .longest_request_delay = longest});
    };
    if (std::ranges::none_of(choices, is_slow) || !fails_within(60s)) return std::nullopt;
    return shortest_long_delay(60s, fails_within);
  }

  const ExperimentResult& failed_;
  const std::string& fingerprint_;
  const RunExperiment& run_;
};

scenarios::FailingRun as_failing_run(const ExperimentResult& result) {
  scenarios::FailingRun run{.choices = {}, .struck = result.struck};
  for (const auto& [stream, choices] : result.choices) {
    for (const sim::Choice& choice : choices) run.choices.push_back({stream, choice, {}});
  }
  return run;
}

// Replaces `failed` with a run in which the test says the same with fewer faults.
scenarios::NeededFaults drop_needless_faults(ExperimentResult& failed,
                                             const std::string& fingerprint,
                                             const RunExperiment& run,
                                             const std::function<bool()>& is_over) {
  const std::string symptom = failed.record.failures.at(fingerprint).symptom;
  const std::uint64_t most_calls = most_calls_after(failed.record);
  const auto rerun =
      [&](const sim::ChoicesByStream& choices) -> std::optional<scenarios::FailingRun> {
    ExperimentResult result = run({.choices = choices, .most_calls = most_calls});
    const auto& failures = result.record.failures;
    if (!failures.contains(fingerprint) || failures.at(fingerprint).symptom != symptom)
      return std::nullopt;
    failed = std::move(result);
    return as_failing_run(failed);
  };
  return find_needed_faults(as_failing_run(failed), rerun, is_over);
}

}  // namespace

scenarios::Search::Diagnoses diagnose_failure(const ExperimentResult& failed,
                                              const std::string& fingerprint,
                                              const RunExperiment& run_one,
                                              const std::function<bool()>& is_over) {
  bool is_cut_short = false;
  const RunExperiment run = [&](const Experiment& experiment) {
    is_cut_short = is_cut_short || is_over();
    if (is_cut_short) return ExperimentResult();
    return run_one(experiment);
  };
  const auto found = failed.record.failures.find(fingerprint);
  if (found == failed.record.failures.end()) return {};
  if (found->second.fails_anyway) {
    const Diagnosis of_threads = diagnose_threads(failed, fingerprint, run);
    return {{fingerprint, is_cut_short ? Diagnosis{.is_cut_short = true} : of_threads}};
  }
  ExperimentResult needed = failed;
  scenarios::NeededFaults needs = drop_needless_faults(needed, fingerprint, run, is_over);
  needed = with_needed_requests(needed, fingerprint, run);
  const bool are_requests_needed = !is_cut_short;
  needs.faults = faults_left_in(as_failing_run(needed));
  if (is_cut_short) needs.proof = scenarios::NeededFaults::Proof::partial;
  Diagnosis diagnosis;
  if (!needed.record.losses.empty()) {
    diagnosis = MissingSync(needed, run).find();
  } else if (!found->second.is_unfinished) {
    // A deadlock or a crash is a bug, however long the delay that leads to it.
    diagnosis = NeededDelay(needed, fingerprint, run).find();
  }
  if (diagnosis.text.empty() && needed.record.losses.empty()) {
    diagnosis = diagnose_threads(needed, fingerprint, run);
  }
  // The runs that were not made would count as passed.
  if (is_cut_short) diagnosis = {.is_cut_short = true};
  const std::string requests =
      are_requests_needed ? say_needed_requests(needed.record, fingerprint) : "";
  diagnosis.text =
      requests + (requests.empty() || diagnosis.text.empty() ? "" : " ") + diagnosis.text;
  diagnosis.needs = needs;
  diagnosis.suspects = needed.record.requests.suspects;
  if (are_requests_needed) diagnosis.fault = only_fault_in(needed.record);
  scenarios::Search::Diagnoses all = failures_by_same_fault(needed.record, run);
  all[fingerprint] = diagnosis;
  return all;
}

}  // namespace keelson::programs
