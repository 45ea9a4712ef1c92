// Tested by tests/tools/test_excuses.py.
#include "scenarios/run/command/symptom.h"

#include <fmt/format.h>

#include <set>
#include <sstream>

#include "core/base/bytes.h"
#include "scenarios/stage/printed_text.h"

namespace keelson::programs {

std::string symptom_in(std::string_view output) {
  std::string error = scenarios::stated_reason(output);
  if (error.empty()) error = scenarios::last_line_of(output);
  std::set<std::string> places;
  std::istringstream words(error + " " + scenarios::printable_text(output));
  for (std::string word; words >> word;) {
    if (scenarios::gist_of(word).find(":*") == std::string::npos) continue;
    places.insert(word.substr(word.rfind('/') + 1));
  }
  std::uint64_t hash = hash64(scenarios::gist_of(error));
  for (const std::string& place : places) hash = hash64(place, hash);
  return fmt::format("{:016x}", hash);
}

}  // namespace keelson::programs
