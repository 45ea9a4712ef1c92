// Tested by tests/scenarios/programs/test_scripts.py and tests/tools/test_chosen_storm.py.
#include "scenarios/base/faults/fault_script.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <deque>
#include <set>
#include <utility>

#include "core/base/number.h"
#include "core/base/text.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/faults/place_name.h"
#include "scenarios/base/nearest_names.h"
#include "scenarios/base/time_grammar.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;
using scenarios::FaultRow;

using ScriptWords = std::deque<std::string_view>;

constexpr sim::Duration kLongestScriptTime = 24h * 1000;

bool has_trait(const ScriptStep& step, unsigned traits) {
  const FaultRow* const row = scenarios::find_fault(step.fault);
  return row != nullptr && row->has(traits);
}

bool has_agent(std::string_view fault, FaultRow::Agent agent) {
  const FaultRow* const row = scenarios::find_fault(fault);
  return row != nullptr && row->agent == agent;
}

bool takes_amount(const ScriptStep& step) {
  return has_trait(step, FaultRow::delays | FaultRow::jumps);
}

bool is_script_keyword(std::string_view word) {
  return word == "by" || word == "for" || word == "before" || word == "after";
}

Error bad_step(std::string why) {
  return {ErrorCode::invalid_argument, std::move(why)};
}

ScriptWords script_words(std::string_view text) {
  ScriptWords words;
  while (!(text = without_margins(text)).empty()) {
    words.push_back(text.substr(0, text.find_first_of(" \t")));
    text.remove_prefix(words.back().size());
  }
  return words;
}

std::string_view take_word(ScriptWords& words) {
  if (words.empty()) return "";
  const std::string_view word = words.front();
  words.pop_front();
  return word;
}

Result<sim::Duration> take_time(ScriptWords& words) {
  std::string text(take_word(words));
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.erase(0, 1);
  while (!words.empty() && (scenarios::is_time_unit(words.front()) ||
                            std::isdigit(words.front().front() & 0xff) != 0)) {
    text.append(" ").append(take_word(words));
  }
  TRY(const sim::Duration size, scenarios::parse_time(text));
  if (size > kLongestScriptTime) return bad_step("a time must be at most 1000d");
  return is_negative ? -size : size;
}

// Keeps whole milliseconds, or microseconds of a short time.
std::string script_time(sim::Duration time) {
  if (time < 0s) return "-" + script_time(-time);
  if (time < 1us) return "0s";
  if (time < 10ms && time % 1ms >= 1us) return fmt::format("{}us", time / 1us);
  if (time < 1s) return fmt::format("{}ms", time / 1ms);
  std::string digits = fmt::format("{}.{:03}", time / 1s, time % 1s / 1ms);
  while (digits.ends_with('0')) digits.pop_back();
  if (digits.ends_with('.')) digits.pop_back();
  return digits + "s";
}

Result<void> parse_when(std::string_view text, ScriptStep& step) {
  std::string plain = to_lower(text);  // A trace has its times in brackets.
  std::erase_if(plain, [](char each) { return each == '[' || each == ']'; });
  ScriptWords words = script_words(plain);
  Error wrong = bad_step("it must begin like 'at 2s:' or '700ms later:'");
  if (words.size() < 2) return wrong;
  step.is_relative = words.back() == "later";
  if (step.is_relative) words.pop_back();
  if (!step.is_relative && take_word(words) != "at") return wrong;
  TRY(step.time, take_time(words));
  if (!words.empty()) return wrong;
  if (step.time < 0s) return bad_step("its time must not be negative");
  return {};
}

Result<void> check_fault_name(const std::string& fault) {
  const std::vector<std::string> names = fault_names();
  if (is_condition(fault)) {
    return bad_step(fmt::format("'{}' lasts for a whole run; name it in 'with'", fault));
  }
  if (std::ranges::count(names, fault) > 0) return {};
  return bad_step(say_is_no_fault(fault));
}

// `line` is the text that the words lie in.
Result<void> parse_details(ScriptWords words, std::string_view line, ScriptStep& step) {
  while (!words.empty() && !is_script_keyword(words.front())) {
    step.machines.emplace_back(take_word(words));
  }
  while (!words.empty()) {
    const std::string_view word = take_word(words);
    if (word == "before" || word == "after") {
      const auto end = static_cast<std::size_t>(word.data() - line.data()) + word.size();
      step.site = without_margins(line.substr(end));
      step.is_after = word == "after";
      if (step.site.empty()) return bad_step(fmt::format("'{}' needs a site", word));
      break;
    }
    std::optional<sim::Duration>& time = word == "by" ? step.amount : step.length;
    if ((word != "by" && word != "for") || time) {
      return bad_step(fmt::format("'{}' is not expected there", word));
    }
    TRY(time, take_time(words));
  }
  return {};
}

// Returns what is wrong, or an empty text.
std::string_view misfit_of_machines(const ScriptStep& step) {
  const std::size_t count = step.machines.size();
  if (step.fault == kAction) {
    return step.action.empty() || count > 1 ? "takes a name, and at most one machine" : "";
  }
  const FaultRow::Machines machines = scenarios::fault_named(step.fault).machines;
  if (machines == FaultRow::Machines::none) return count != 0 ? "takes no machine" : "";
  if (machines == FaultRow::Machines::two) return count != 2 ? "takes two machines" : "";
  if (count == 0) return "needs a machine";
  // The nemesis strikes each of several machines.
  return count > 1 && !nemesis_kind(step.fault) ? "takes one machine" : "";
}

std::string_view misfit_of_details(const ScriptStep& step) {
  if (step.length && has_trait(step, FaultRow::instant)) return "takes no 'for'";
  if (step.length && *step.length <= 0s) return "needs a positive time after 'for'";
  if (step.amount && !takes_amount(step)) return "takes no 'by'";
  if (step.amount && *step.amount <= 0s && has_trait(step, FaultRow::delays)) {
    return "needs a positive time after 'by'";
  }
  if (!is_aimed_fault(step.fault)) return step.site.empty() ? "" : "takes no site";
  if (step.site.empty() && step.fault == kAimedReset)
    return "needs a request, as in 'after COMMIT'";
  if (step.site.empty()) return "needs a site, such as 'after fsync /data/log'";
  if (place_of_step(step) && step.fault == kAimedError) return "needs a call, and not a place";
  if (place_of_step(step) && step.is_after) return "can only strike before a place";
  return step.fault == kAimedError && step.is_after ? "can only strike before a call" : "";
}

Result<void> check_role(const std::string& word, std::span<const ScriptStep> earlier) {
  if (const auto meant = step_meant_by(word, earlier.size())) {
    if (!earlier[*meant].machines.empty() && earlier[*meant].fault != kAction) return {};
    return bad_step(
        fmt::format("'{}' means line {}, which strikes no single machine", word, *meant + 1));
  }
  if (is_role(word)) return {};
  return Error{ErrorCode::invalid_argument,
               fmt::format("'{}' is not a machine, nor one of leader, former_leader, follower, "
                           "last_started, or same or same_as_N after an earlier line",
                           word)};
}

}  // namespace

Result<ScriptStep> parse_step(std::string_view line) {
  TRY(ScriptStep step, read_step(line));
  TRY(check_step(step));
  return step;
}

Result<ScriptStep> read_step(std::string_view line) {
  ScriptStep step;
  const std::size_t colon = line.find(':');
  TRY(parse_when(colon == std::string_view::npos ? "" : line.substr(0, colon), step));
  ScriptWords words = script_words(line.substr(colon + 1));
  step.fault = to_lower(take_word(words));
  TRY(check_fault_name(step.fault));
  if (step.fault == kAction) step.action = take_word(words);
  TRY(parse_details(std::move(words), line, step));
  return step;
}

Result<void> check_step(const ScriptStep& step) {
  for (const std::string_view misfit : {misfit_of_machines(step), misfit_of_details(step)}) {
    if (!misfit.empty()) return bad_step(fmt::format("'{}' {}", step.fault, misfit));
  }
  return {};
}

std::string to_line(const ScriptStep& step) {
  std::string line = step.is_relative ? script_time(step.time) + " later"
                                      : fmt::format("at {}", script_time(step.time));
  line += ": " + step.fault;
  if (!step.action.empty()) line += " " + step.action;
  for (const std::string& machine : step.machines) line += " " + machine;
  if (step.amount && takes_amount(step)) line += " by " + script_time(*step.amount);
  if (step.length && !has_trait(step, FaultRow::instant)) {
    line += " for " + script_time(std::max<sim::Duration>(*step.length, 1us));
  }
  if (!step.site.empty()) line += (step.is_after ? " after " : " before ") + step.site;
  return line;
}

std::optional<std::size_t> step_meant_by(std::string_view word, std::size_t step) {
  constexpr std::string_view kPrefix = "same_as_";
  std::optional<std::size_t> line;
  if (word == "same") line = step;
  if (word.starts_with(kPrefix)) line = parse_number<std::size_t>(word.substr(kPrefix.size()));
  if (!line || *line == 0 || *line > step) return std::nullopt;
  return *line - 1;
}

bool is_role(std::string_view word) {
  return word == kLeader || word == kFormerLeader || word == kFollower || word == kLastStarted;
}

std::optional<scenarios::FaultKind> nemesis_kind(std::string_view fault) {
  for (std::size_t number = 0; number < scenarios::kFaultKinds; ++number) {
    const auto kind = static_cast<scenarios::FaultKind>(number);
    if (name_of(kind) == fault) return kind;
  }
  return std::nullopt;
}

bool is_aimed_fault(std::string_view fault) {
  return has_agent(fault, FaultRow::Agent::aimed);
}

bool is_condition(std::string_view fault) {
  return has_agent(fault, FaultRow::Agent::condition);
}

std::string say_is_no_fault(const std::string& word) {
  const std::string lower = to_lower(word);
  std::string help = scenarios::ask_if_meant(word, fault_names());
  if (lower == "restart" || lower == "reboot")
    help = "a machine starts again by itself after 'stop', 'kill' or 'crash'";
  if (lower == "heal") help = "a fault ends by itself, as in 'isolate n1 for 2s'";
  if (help.empty()) help = fmt::format("the faults are {}", fmt::join(fault_names(), ", "));
  return fmt::format("'{}' is not a fault; {}", word, help);
}

Result<void> check_targets(const ScriptStep& step, std::span<const ScriptStep> earlier,
                           const std::vector<std::string>& targets) {
  std::set<std::string> seen;
  for (const std::string& word : step.machines) {
    if (std::ranges::count(targets, word) == 0) TRY(check_role(word, earlier));
    if (!seen.insert(word).second && word != kFollower)
      return bad_step(fmt::format("'{}' is repeated", word));
  }
  const auto kind = nemesis_kind(step.fault);
  const std::size_t other_side = kind == scenarios::FaultKind::partition ? 1 : 0;
  const std::size_t needed =
      std::max(kind ? nodes_needed(*kind) : 1, step.machines.size() + other_side);
  if (targets.size() >= needed) return {};
  return bad_step(fmt::format("it needs {} machines that faults may strike", needed));
}

Result<ScriptSpan> span_of_script(std::span<const ScriptStep> script, sim::Duration longest_fault) {
  ScriptSpan span;
  for (const ScriptStep& step : script) {
    span.last_line =
        step.is_relative ? span.last_line + step.time : std::max(span.last_line, step.time);
    span.end = std::max(span.end, span.last_line + step.length.value_or(longest_fault));
    if (span.end > std::chrono::days(1)) return bad_step("must end within a day");
  }
  span.end += span.end / 10;
  return span;
}

}  // namespace keelson::programs
