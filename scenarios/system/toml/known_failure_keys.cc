// Tested by tests/scenarios/programs/test_known_failures.py.
#include "scenarios/system/toml/known_failure_keys.h"

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "scenarios/stage/printed_text.h"
#include "scenarios/system/toml/host_keys.h"
#include "scenarios/system/variants.h"

namespace keelson::programs {

namespace {

Texts crash_signals() {
  return {"SIGABRT", "SIGBUS", "SIGFPE", "SIGILL", "SIGKILL", "SIGSEGV", "SIGTRAP"};
}

bool is_crash_signal(const std::string& text) {
  return std::ranges::count(crash_signals(), scenarios::in_lower_case(text),
                            scenarios::in_lower_case) > 0;
}

// The forms are "postgres", "SIGABRT" and "postgres:SIGABRT".
AllowedCrash read_allowed_crash(const Keys& keys, const std::string& text) {
  const std::size_t colon = text.rfind(':');
  AllowedCrash allowed;
  if (colon != std::string::npos) {
    allowed = {.program = text.substr(0, colon), .signal = text.substr(colon + 1)};
  } else if (text.starts_with("SIG") || is_crash_signal(text)) {
    allowed.signal = text;
  } else {
    allowed.program = text;
  }
  const bool has_signal = colon != std::string::npos || !allowed.signal.empty();
  if (has_signal) allowed.signal = keys.one_of("may_crash", allowed.signal, crash_signals());
  if (allowed.program.empty()) keys.refuse("may_crash", "has an entry with an empty program");
  return allowed;
}

void read_may_crash(const Keys& promises, System& system) {
  const toml::node* const node = promises.node("may_crash");
  if (node == nullptr) return;
  if (!node->is_array()) {
    system.may_crash = promises.flag("may_crash", system.may_crash);
    return;
  }
  system.may_crash = false;
  for (const std::string& text : promises.texts("may_crash")) {
    system.allowed_crashes.push_back(read_allowed_crash(promises, text));
  }
}

AcceptedFailure read_accepted(const Keys& keys) {
  bool is_limited = false;
  for (const std::string_view key :
       {"test", "machine", "program", "signal", "place", "text", "reason"}) {
    if (keys.has(key) && without_margins(keys.text(key)).empty()) keys.refuse(key, "is empty");
    is_limited |= keys.has(key) && key != "reason";
  }
  AcceptedFailure entry{.promise = keys.word("promise"),
                        .text = is_limited ? keys.text("text") : keys.needed_text("text"),
                        .reason = keys.text("reason"),
                        .test = keys.text("test"),
                        .machine = keys.text("machine"),
                        .program = keys.text("program"),
                        .place = keys.text("place")};
  if (keys.has("signal"))
    entry.signal = keys.one_of("signal", keys.text("signal"), crash_signals());
  if (entry.reason == kReasonOfFlag && entry.text.ends_with(kAfterNameOfTest) &&
      entry.text != kAfterNameOfTest) {
    entry.test = std::exchange(entry.text, "");
    entry.test.erase(entry.test.rfind(kAfterNameOfTest));
  }
  return entry;
}

BlindSpot read_blind_spot(const Keys& keys, const System& system) {
  BlindSpot spot{.controls = keys.words("controls"),
                 .machines = read_machine_names(keys, "on", system),
                 .reason = keys.text("reason")};
  if (keys.has("controls") && keys.texts("controls").empty()) keys.refuse("controls", "is empty");
  if (keys.has("reason") && without_margins(spot.reason).empty()) keys.refuse("reason", "is empty");
  if (keys.has("on") && spot.controls != Texts{kDeadServer}) {
    keys.refuse("on", "is only for the control dead_server, as the others strike all machines");
  }
  return spot;
}

}  // namespace

void read_known_failures(const Keys& file, System& system) {
  read_may_crash(file.one("promises"), system);
  for (const Keys& keys : file.each("blind_spot")) {
    system.blind_spots.push_back(read_blind_spot(keys, system));
  }
  for (const Keys& keys : file.each("accept")) {
    system.accepted.push_back(read_accepted(keys));
  }
}

}  // namespace keelson::programs
