// Tested by tests/tools/test_secrets.py.
#include "tools/engine/workers/masking.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "core/base/check.h"
#include "scenarios/base/secrets/secrets.h"
#include "scenarios/base/verdict/recorder.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/show/timeline.h"

namespace keelson::simulate {

namespace {

std::string holder_of(const std::string& variable) {
  return scenarios::kPrefixOfGivenVariable + variable;
}

// Two keys may become the same. `merge` then gets the value of the first, and that of the second.
template <typename Map>
void change_keys(Map& map, const auto& change, const auto& merge) {
  for (auto& [key, value] : std::exchange(map, {})) merge(map[change(key)], std::move(value));
}

void change_texts_of_repro(sim::Repro& repro, const auto& change) {
  for (auto* const texts : {&repro.faults, &repro.played.lines, &repro.script.lines,
                            &repro.marks.expected, &repro.marks.required}) {
    for (std::string& text : *texts) text = change(text);
  }
  const auto assign = [](auto& place, auto value) { place = std::move(value); };
  change_keys(repro.inputs, change, assign);
  change_keys(repro.choices, change, assign);
  change_keys(repro.passes_with, change, assign);
}

}  // namespace

sim::Trace::Listener masking_listener(sim::Trace::Listener listener, const ScenarioSpec& scenario) {
  const scenarios::Secrets& secrets = secrets_of(scenario);
  if (!listener || secrets.empty()) return listener;
  return [hear = std::move(listener), &secrets](sim::TraceEvent event) {
    const std::string detail = secrets.masked(event.detail);
    event.detail = detail;
    hear(event);
  };
}

void mask_outcome(Outcome& outcome) {
  const scenarios::Secrets& secrets = secrets_of(outcome.scenario);
  if (secrets.empty()) return;
  const auto masked = [&](const std::string& text) { return secrets.masked(text); };
  const auto mask_each = [&](auto& texts) {
    for (std::string& text : texts) text = masked(text);
  };
  const scenarios::Recorder& recorder = *recorder_of(*find_scenario(outcome.scenario));
  for (scenarios::Finding& each : outcome.found) each = recorder.masked(std::move(each));
  for (auto& [fingerprint, diagnosis] : outcome.diagnoses) {
    diagnosis.text = masked(diagnosis.text);
    mask_each(diagnosis.suspects);
  }
  change_keys(outcome.evidence.warnings, masked, [](auto& runs, auto more) { runs = more; });
  // The words before the colon say what kind of count it is.
  const auto masked_count = [&](const std::string& name) {
    const std::size_t colon = std::min(name.find(": "), name.size());
    return name.substr(0, colon) + masked(name.substr(colon));
  };
  change_keys(outcome.counts, masked_count, [](auto& sum, auto more) { sum += more; });
  for (scenarios::SuitePart& part : outcome.parts) mask_each(part.tests);
  if (!outcome.findings) return;
  scenarios::Findings& findings = *outcome.findings;
  mask_each(findings.baseline.warnings);
  findings.baseline.hint_at_variables = masked(findings.baseline.hint_at_variables);
  findings.fingerprint_of_command = secrets.masked_fingerprint(findings.fingerprint_of_command);
  change_keys(findings.turns, masked, [](auto& turns, auto other) { turns = other; });
}

// The events were masked on their way, but not their fields, nor the bytes of messages.
void mask_timeline(show::Timeline& timeline, const ScenarioSpec& scenario) {
  const scenarios::Secrets& secrets = secrets_of(scenario);
  if (!secrets.empty())
    change_texts(timeline, [&](std::string_view text) { return secrets.masked(text); });
}

std::string stored_text(sim::Repro repro, const ScenarioSpec& scenario) {
  const scenarios::Secrets& secrets = secrets_of(scenario);
  const auto hidden = [&](const std::string& text) { return secrets.with_placeholders(text); };
  repro.variables = secrets.needed();
  std::erase_if(repro.variables, [](const std::string& name) { return name.contains('\n'); });
  // A value that the command line has spelled out is part of the scenario, as a plain setting.
  for (std::string& name : repro.variables) {
    const std::string digest = secrets.short_digest(name);
    if (!digest.empty() && std::getenv(holder_of(name).c_str()) != nullptr) name += "=" + digest;
  }
  repro.fingerprint = secrets.masked_fingerprint(repro.fingerprint);
  // These are needed before the scenario, and with it the values, can be read.
  std::erase_if(repro.landmarks, [&](const std::string& name) { return hidden(name) != name; });
  change_texts_of_repro(repro, hidden);
  return sim::to_text(repro);
}

Result<void> restore_variables(sim::Repro& repro, const ScenarioSpec& scenario) {
  const scenarios::Secrets& secrets = secrets_of(scenario);
  change_texts_of_repro(
      repro, [&](const std::string& text) { return secrets.without_placeholders(text); });
  for (const std::string& line : repro.variables) {
    const std::string name = line.substr(0, line.find('='));
    const std::string placeholder = scenarios::placeholder_of(name);
    // A value that is too short to be masked has not replaced its placeholders.
    bool has_placeholder = false;
    change_texts_of_repro(repro, [&](const std::string& text) {
      has_placeholder = has_placeholder || text.contains(placeholder);
      return text;
    });
    if (secrets.lacks(name) || has_placeholder) {
      return Error{ErrorCode::invalid_argument,
                   fmt::format("the run needs the variable {0}, which is unset or too short; "
                               "set it, or delete the file's line 'variable: {1}'",
                               name, line)};
    }
    if (line == name) continue;
    if (line != name + "=" + secrets.short_digest(name)) {
      return Error{ErrorCode::invalid_argument,
                   fmt::format("the run needs another value of the variable {0}; if any value will "
                               "do, shorten the file's line 'variable: {1}' to 'variable: {0}'",
                               name, line)};
    }
    // The files that are made from this run need that value too.
    const std::string value = secrets.without_placeholders(placeholder);
    CHECK(setenv(holder_of(name).c_str(), value.c_str(), 1) == 0);
  }
  return {};
}

}  // namespace keelson::simulate
