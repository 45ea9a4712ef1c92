// One run of a tested command, and of its check.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/request_record.h"
#include "scenarios/programs/command/power_loss.h"
#include "scenarios/programs/command/race_search.h"
#include "scenarios/programs/command/self_timing.h"
#include "scenarios/programs/command/suite/test_survey.h"
#include "scenarios/programs/command/test_output.h"
#include "scenarios/programs/command/tested_command.h"
#include "scenarios/programs/command/verdict.h"
#include "scenarios/programs/run/deployment/extension.h"

namespace keelson::programs {

// What the search tells a run.
struct RunOrders {
  EarlierFailures earlier = {};
  bool keeps_power = false;
  bool preempts_by_rate = false;  // See preemptions.h.
  bool may_skip_to_new_year = true;
  AddedSyncs syncs = {};
  // Asked after each system call. If it returns true, the run is given up.
  std::function<bool(const CommandProcesses&)> is_void = {};
  // The baseline adds to these two.
  RaceOrders threads = {};
  TimedSites timed_sites = {};
  std::optional<SurveyOrder> survey = {};
  // The baseline has taken so much. Both are 0 until it has ended.
  std::uint64_t usual_calls = 0;
  Duration usual_length = {};
  std::function<void(const std::string& test)> on_test = {};  // See SearchSetup.
};

// What a run tells the search.
struct RunRecord {
  TestResults tests = {};
  scenarios::Findings findings = {};  // It has no baseline and no coverage yet.
  // Experiments compare these. They are the red findings of the command, by fingerprint.
  std::map<std::string, scenarios::Finding> failures = {};
  std::vector<scenarios::Finding> found = {};  // A baseline keeps all of its findings here.
  std::uint64_t processes = 0;
  std::uint64_t tool_processes = 0;
  bool has_launcher = false;  // The command itself is a shell or a launcher.
  bool has_ended = false;
  bool has_changed_files = false;
  bool seems_to_buffer = false;  // All lines of standard output came in one write.
  bool is_alone = false;         // No fault but those of chances.h and the conditions can strike.
  bool has_aws = false;
  RaceRecord threads = {};
  std::vector<FileLoss> losses = {};
  scenarios::RequestRecord requests = {};
  std::uint64_t system_calls = 0;
  Duration length = {};
  std::uint64_t calls_of_baseline = 0;
  AllFailures all_failures = {};  // They are those of the command, and not of its check.
  Survey survey = {};

  bool has_run_tests() const { return has_ended && (tests.count > 0 || !tests.is_count_known); }
};

// REQUIRES: the finding names a test.
inline SkippedTest name_for_filter(const scenarios::Finding& finding) {
  return {finding.facts.test, finding.short_name.empty() ? finding.facts.test : finding.short_name,
          finding.format};
}

// The arguments outlive the result.
std::unique_ptr<Extension> make_command_run(Deployment& deployment, const TestedCommand& test,
                                            RunOrders& orders, RunRecord& record);

}  // namespace keelson::programs
