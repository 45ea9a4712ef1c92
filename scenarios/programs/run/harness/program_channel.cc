// Tested by tests/scenarios/programs/test_antithesis.py.
#include "scenarios/programs/run/harness/program_channel.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <optional>

#include "core/base/text.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/stated_reason.h"
#include "scenarios/programs/run/harness/checks.h"
#include "scenarios/programs/run/harness/json_lines.h"
#include "sim/kernel/channel.h"

namespace keelson::programs {

namespace {

using scenarios::AssertionType;

// Reads "30" or "1.5". More than a day counts as a day.
std::optional<Duration> read_seconds(std::string_view text) {
  constexpr Duration kDay = std::chrono::hours(24);
  const std::size_t point = std::min(text.find('.'), text.size());
  if (point == 0) return std::nullopt;
  Duration span = {};
  Duration unit = std::chrono::seconds(1);
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (i == point) continue;
    if (text[i] < '0' || text[i] > '9') return std::nullopt;
    if (i < point) {
      span = std::min(span, kDay) * 10;
    } else {
      unit /= 10;
    }
    span += unit * (text[i] - '0');
  }
  return std::min(span, kDay);
}

namespace json = boost::json;

struct Assertion {
  AssertionType type = AssertionType::always;
  std::string message;
  std::optional<bool> held = {};  // Empty: the message only declares the assertion.
  std::string place = {};
  std::string details = {};
};

// Returns null if `value` is not an object, or lacks the key.
json::value member_of(const json::value& value, std::string_view key) {
  const json::value* const found =
      value.is_object() ? value.get_object().if_contains(key) : nullptr;
  return found != nullptr ? *found : json::value();
}

std::string text_in(const json::value& value, std::string_view key) {
  const json::value member = member_of(value, key);
  return member.is_string() ? excerpt(member.get_string(), kMaxShownBytes) : "";
}

// SDKs let callers choose any display_type, so it counts only if there is no assert_type.
std::optional<AssertionType> type_of_assertion(const json::value& fields) {
  const std::string type = text_in(fields, "assert_type");
  const bool is_optional = member_of(fields, "must_hit") == false;
  if (type == "sometimes") return AssertionType::sometimes;
  if (type == "always") {
    return is_optional ? AssertionType::always_or_unreachable : AssertionType::always;
  }
  if (type == "reachability") {
    return is_optional ? AssertionType::unreachable : AssertionType::reachable;
  }
  for (const AssertionType each :
       {AssertionType::always, AssertionType::always_or_unreachable, AssertionType::sometimes,
        AssertionType::reachable, AssertionType::unreachable}) {
    if (text_in(fields, "display_type") == name_of(each)) return each;
  }
  return std::nullopt;
}

// Returns a text such as " at bank.go:41 in transfer", with the parts that are known.
std::string place_in_source(const json::value& location) {
  std::string place;
  if (const std::string file = text_in(location, "file"); !file.empty()) {
    place = " at " + file;
    const json::value line = member_of(location, "begin_line");
    if (line.is_int64() && line != 0) place += fmt::format(":{}", line.get_int64());
  }
  const std::string function = text_in(location, "function");
  return function.empty() ? place : place + " in " + function;
}

// Python's SDK sends whatever its caller passed as the condition. A string is refused, because a
// shell script that sends "false" means the opposite of what Python would make of it.
std::optional<bool> truth_of(const json::value* condition) {
  if (condition == nullptr || condition->is_string()) return std::nullopt;
  const json::value falsy[] = {false,         nullptr,       0, json::parse("0.0"),
                               json::array(), json::object()};
  return std::ranges::count(falsy, *condition) == 0;
}

Result<Assertion> read_assertion(const json::value& fields) {
  const auto malformed = [](const char* why) { return Error{ErrorCode::invalid_argument, why}; };
  const std::optional<AssertionType> type = type_of_assertion(fields);
  if (!type) return malformed("'assert_type' must be always, sometimes or reachability");
  Assertion assertion{.type = *type,
                      .message = text_in(fields, "message"),
                      .place = place_in_source(member_of(fields, "location"))};
  if (assertion.message.empty()) assertion.message = text_in(fields, "id");
  const json::value hit = member_of(fields, "hit");
  if (!hit.is_bool() && !hit.is_null()) return malformed("'hit' must be true or false");
  if (hit == false) return assertion;
  if (*type == AssertionType::reachable || *type == AssertionType::unreachable) {
    assertion.held = *type == AssertionType::reachable;
  } else {
    assertion.held = truth_of(fields.get_object().if_contains("condition"));
    if (!assertion.held) return malformed("'condition' must be true or false");
  }
  const json::value details = member_of(fields, "details");
  if (!details.is_null() && details != json::object()) {
    assertion.details = "; details: " + excerpt(json::serialize(details), kMaxShownBytes);
  }
  return assertion;
}

Result<json::object> parse_message(std::string_view message) {
  if (message.size() > packaged::kMaxMessageBytes) {
    return Error{ErrorCode::invalid_argument, "it is longer than 16 MiB"};
  }
  json::parse_options options;
  options.max_depth = 128;
  options.allow_invalid_utf8 = true;
  boost::system::error_code failed;
  json::value value = json::parse(repair_json(message), failed, {}, options);
  if (failed || !value.is_object()) {
    return Error{ErrorCode::invalid_argument, "it is not a JSON object on one line"};
  }
  return std::move(value.get_object());
}

void log_on(Deployment& deployment, const sim::Machine& machine, std::string_view component,
            std::string_view text) {
  deployment.context().world.trace().line(machine.index(), sim::Kind::log, component, text);
}

void evaluate(Deployment& deployment, const sim::Machine& machine, const Assertion& assertion) {
  if (!assertion.held) return declare(deployment, assertion.type, assertion.message);
  const bool held = *assertion.held;
  tally(deployment, assertion.type, assertion.message, held);
  const bool is_about_reach =
      assertion.type == AssertionType::reachable || assertion.type == AssertionType::unreachable;
  const std::string outcome = is_about_reach ? "reached" : held ? "true" : "false";
  const std::string text =
      fmt::format("{} '{}' was {}{}{}", name_of(assertion.type), assertion.message, outcome,
                  assertion.place, assertion.details);
  log_on(deployment, machine, "assertion", text);
  deployment.context().report.checked(scenarios::promise::kAssertion);
  if (held || assertion.type == AssertionType::sometimes) return;
  deployment.context().fail(scenarios::promise::kAssertion, assertion.message,
                            fmt::format("{}: {}", machine.name(), text),
                            {.machines = {machine.name()},
                             .place = scenarios::facts_in(assertion.place).place,
                             .reason = assertion.message});
}

}  // namespace

ProgramDraws::ProgramDraws(sim::Choices& choices, const std::string& name)
    : stream_(choices.stream("draws/" + name)), salt_(hash64(name)) {}

// Shrinking turns choices into 0. If programs got those zeros, they would make identifiers that
// collide, or draw again for ever. So a choice only selects among numbers that all look random.
std::uint64_t ProgramDraws::next() {
  constexpr std::uint64_t kAlternatives = std::uint64_t{1} << 20;
  Bytes bytes;
  append_u64(bytes, count_++);
  append_u64(bytes, stream_.choose(kAlternatives));
  return hash64(bytes, salt_);
}

void ProgramChannel::write_sdk(int process, BytesView bytes) {
  for (const std::string& line : lines_.add(process, bytes)) messages_.take(machine_, line);
}

bool ProgramChannel::stop_faults(std::string_view seconds) {
  const std::optional<Duration> span = read_seconds(seconds);
  if (!span) return false;
  log_on(deployment_, machine_, "test", fmt::format("faults stop for {}", scenarios::say(*span)));
  deployment_.hold_faults(*span);
  return true;
}

void SdkMessages::take(const sim::Machine& machine, std::string_view message) {
  // A message after a failure may be its consequence, and must not be counted.
  if (without_margins(message).empty() || deployment_.context().report.failed()) return;
  // A message that is dropped in silence could be a broken assertion.
  const auto refuse = [&](const Error& error) {
    deployment_.context().fail(scenarios::promise::kAssertion, "malformed message",
                               fmt::format("{} sent a malformed message: {}: {}", machine.name(),
                                           error.message, excerpt(message)));
  };
  const Result<json::object> object = parse_message(message);
  if (!object) return refuse(object.error());
  for (const auto& [key, value] : *object) {
    if (key == "antithesis_assert") {
      const Result<Assertion> assertion = read_assertion(value);
      if (!assertion) return refuse(assertion.error());
      evaluate(deployment_, machine, *assertion);
    } else if (key == "antithesis_setup" && text_in(value, "status") == "complete") {
      log_on(deployment_, machine, "test", "setup_complete");
      is_setup_complete_ = true;
    } else if (key == "antithesis_sdk") {
      has_sdk_started_ = true;
    } else if (key != "antithesis_guidance") {
      const std::string event = fmt::format("{}: {}", std::string(key), json::serialize(value));
      log_on(deployment_, machine, "event", excerpt(event, kMaxShownBytes));
    }
  }
}

}  // namespace keelson::programs
