// All that a shrunk failure needs. The text, the JSON and the page are made from this list.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/choices.h"

namespace keelson::show {

struct Timeline;

struct Need {
  // A condition holds throughout the storm. An input is what a client or a generator has chosen.
  enum class Kind : std::uint8_t { fault, condition, timing, input };

  Kind kind = Kind::input;
  std::string name;  // For a fault or a condition, as in a scenario file.
  std::string text;
};

struct Needs {
  std::vector<Need> all = {};
  bool is_cut_short = false;  // The budget of shrinking ran out, so some may be needless.
};

// Returns the run's faults, and what each of its other choices stands for.
std::vector<Need> needs_of(const Timeline& timeline, const sim::ChoicesByStream& choices);

// Returns a line for each need but the faults, which explanation.h tells in full.
std::vector<std::string> lines_beside_faults(const Needs& needs);

}  // namespace keelson::show
