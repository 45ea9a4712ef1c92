// Tested by tests/scenarios/programs/test_known_failures.py.
#include "scenarios/system/toml/known_failure_keys.h"

#include <algorithm>

#include "core/base/text.h"
#include "scenarios/system/toml/host_keys.h"
#include "scenarios/system/variants.h"

namespace keelson::programs {

namespace {

// The forms are "postgres", "SIGABRT" and "postgres:SIGABRT".
AllowedCrash read_allowed_crash(const Keys& keys, const std::string& text) {
  const Texts signals = {"SIGABRT", "SIGBUS", "SIGFPE", "SIGILL", "SIGKILL", "SIGSEGV", "SIGTRAP"};
  const std::size_t colon = text.rfind(':');
  AllowedCrash allowed;
  if (colon != std::string::npos) {
    allowed = {.program = text.substr(0, colon), .signal = text.substr(colon + 1)};
  } else if (text.starts_with("SIG")) {
    allowed.signal = text;
  } else {
    allowed.program = text;
  }
  const bool has_signal = colon != std::string::npos || !allowed.signal.empty();
  if (has_signal && std::ranges::count(signals, allowed.signal) == 0) {
    keys.refuse_word("may_crash", allowed.signal, signals);
  }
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
    for (const char* const key : {"text", "reason"}) {
      if (keys.has(key) && without_margins(keys.text(key)).empty()) keys.refuse(key, "is empty");
    }
    system.accepted.push_back({.promise = keys.word("promise"),
                               .text = keys.text("text"),
                               .reason = keys.text("reason")});
  }
}

}  // namespace keelson::programs
