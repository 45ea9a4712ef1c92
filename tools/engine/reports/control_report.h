// Says what the controls (scenarios/base/controls.h) have shown about a scenario.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace keelson::simulate {

struct ControlResult {
  // `ignored`: the scenario has looked, but a server hid the damage from it.
  enum class Kind : std::uint8_t { noticed, blind, intended, undecided, ignored };

  std::string name;
  std::string damage;  // See Control.
  Kind kind = Kind::undecided;
  // By kind: the promise that broke, what to add, the file's reason, or what went wrong.
  std::string detail = {};
};
using ControlResults = std::vector<ControlResult>;

// True if no control was noticed, although the file does not intend that.
bool is_blind_to_all(const ControlResults& results);

// True if a server has acknowledged a write that it cannot have stored. That breaks the run.
bool has_ignored_damage(const ControlResults& results);
inline constexpr const char* kIgnoredDamage =
    "a server acknowledged a write while its disk refused all";

// Returns an indented line for each control that was not noticed.
std::string blind_spots_as_text(const ControlResults& results);
// Returns " It noticed 3 of 4 controls ...", or an empty text if none was run.
std::string say_controls(const ControlResults& results);

}  // namespace keelson::simulate
