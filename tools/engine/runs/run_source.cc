#include "tools/engine/runs/run_source.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>

#include "scenarios/base/fault_selection.h"
#include "scenarios/base/retired_parts.h"
#include "scenarios/base/test_events.h"
#include "sim/stream_table.h"
#include "tools/common/files.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/specs/repro_location.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/inputs.h"
#include "tools/engine/workers/masking.h"

namespace keelson::simulate {

namespace {

bool is_written_up_to(const sim::Repro& repro, int last_minor) {
  return std::ranges::any_of(std::views::iota(1, last_minor + 1), [&](int minor) {
    return repro.build_id.starts_with(fmt::format("keelson 0.{}.", minor));
  });
}

bool is_storm_up_to_0_10(const sim::Repro& repro, const ScenarioSpec& scenario) {
  const auto is_of_storm = [](const auto& stream) {
    return sim::row_of_stream(stream.first).kind == sim::StreamKind::node_storm;
  };
  if (scenario.source != kStorm && std::ranges::none_of(repro.choices, is_of_storm)) return false;
  return is_written_up_to(repro, 10);
}

// Returns true if the list, which has commas, named the part.
bool replace_in_list(std::string& list, const scenarios::Retired& part) {
  auto names = scenarios::names_in_list(list);
  if (names.erase(std::string(part.name)) == 0) return false;
  names.emplace(part.nearest);
  list = fmt::format("{}", fmt::join(names, ","));
  return true;
}

// scenarios/base/retired_parts.h has the rule.
void replace_retired(ScenarioSpec& scenario, sim::Repro& repro) {
  // A test's storm has never drawn these, although its file may list the draw.
  if (scenario.is_test() || scenario.is_described()) return;
  const auto make_stale = [&repro](const scenarios::Retired& retired) {
    const std::string mark = fmt::format("the retired {} runs", retired.name);
    std::erase(repro.marks.required, mark);
    repro.marks.required.insert(repro.marks.required.begin(), mark);
  };
  const auto has_drawn = [&repro](std::string_view part) {
    const auto draws = repro.choices.find(fmt::format("{}{}", scenarios::kPartStreams, part));
    return draws != repro.choices.end() && std::ranges::any_of(draws->second, &sim::Choice::value);
  };
  const scenarios::Retired& peer = scenarios::kRetiredPeer;
  const auto names_mixing = [name = std::string(peer.nearest)](const std::string& list) {
    return scenarios::names_in_list(list).contains(name);
  };
  if (is_written_up_to(repro, 12) &&
      (scenario.source == scenarios::kScenarioOfMixedPeers || has_drawn(peer.nearest) ||
       names_mixing(scenario.storm.parts) || names_mixing(scenario.storm.with))) {
    make_stale(peer);
  }
  if (const auto* const retired = find_retired(scenarios::kRetiredScenarios, scenario.source)) {
    scenario.source = retired->nearest;
    make_stale(*retired);
  }
  for (const scenarios::Retired& part : scenarios::kRetiredParts) {
    if (has_drawn(part.name)) make_stale(part);
    for (std::string* const list : {&scenario.storm.parts, &scenario.storm.with}) {
      if (replace_in_list(*list, part)) make_stale(part);
    }
  }
}

}  // namespace

Result<sim::Repro> read_repro(const std::string& path, std::span<const ScenarioSpec> named) {
  TRY(const std::string text, files::read_after_signature(path));
  auto repro = sim::parse_repro(text);
  if (!repro) return bad_input(path + ": " + repro.error().message);
  ScenarioSpec located = locate_scenario(*repro, path, named);
  replace_retired(located, *repro);
  repro->scenario = located.name();
  // A test reads this choice (tools/gtest/simulation.h).
  for (const auto& [release, value] :
       {std::pair("keelson 0.8.", kTestOf08), std::pair("keelson 0.9.", kTestOf09),
        std::pair("keelson 0.10.", kTestOf010), std::pair("keelson 0.11.", kTestOf011)}) {
    if (!located.is_test() || !repro->build_id.starts_with(release)) continue;
    // 0.9.0 has kept the choice when it shrank a file of 0.8.
    repro->choices.try_emplace(stream_name(sim::StreamKind::former_rules),
                               std::vector<sim::Choice>{{.nth = 0, .value = value}});
  }
  if (const auto scenario = look_up_scenario(located); !scenario) {
    return bad_input(path + ": " + scenario.error().message);
  }
  if (const auto restored = restore_variables(*repro, located); !restored) {
    return bad_input(path + ": " + restored.error().message);
  }
  const bool is_up_to_0_8 = repro->rules.empty() || repro->rules == "2";
  if (!is_up_to_0_8 && repro->rules != sim::kPresentRules) {
    return bad_input(path + ": its 'rules' are those of a later release");
  }
  // As a choice, the former rules reach every worker, and `shrink` drops them if it can.
  if (repro->rules.empty() && located.kind == ScenarioSpec::Kind::file) {
    repro->choices[stream_name(sim::StreamKind::former_rules)] = {{.nth = 0, .value = 1}};
  }
  if (is_up_to_0_8 && located.is_described())
    repro->choices[stream_name(sim::StreamKind::rules_of_0_8)] = {{.nth = 0, .value = 1}};
  if (is_storm_up_to_0_10(*repro, located))
    repro->choices[stream_name(sim::StreamKind::rules_of_0_10)] = {{.nth = 0, .value = 1}};
  return repro;
}

Result<Job> find_run(const std::string& what, std::optional<std::uint64_t> seed,
                     const ScenarioFlags& flags) {
  if (seed || flags.describes_scenario(what)) {
    TRY(const ScenarioSpec chosen, flags.one_scenario(what));
    const auto scenario = look_up_scenario(chosen);
    if (!scenario) return scenario.error();
    if (!seed) return bad_input(chosen.name() + " is a scenario: add --seed N");
    return Job{.scenario = chosen, .seed = *seed, .wants_choices = true, .policy = flags.policy};
  }
  if (find_scenario(built_in(what)) != nullptr) {
    return bad_input(what + " is a scenario: add --seed N");
  }
  TRY(auto repro, read_repro(what));
  TRY(const ScenarioSpec limited, flags.applied_to(scenario_of(repro)));
  if (limited != scenario_of(repro)) {
    return bad_input(what + " was recorded with other --faults");
  }
  warn_of_other_inputs(what, repro);
  Job job = job_of_repro(repro);
  job.wants_choices = true;
  job.policy = flags.policy;
  return job;
}

}  // namespace keelson::simulate
