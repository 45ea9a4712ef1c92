// Tested by tests/tools/test_needed_faults.py.
#include "scenarios/base/failure.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sstream>

namespace keelson::scenarios {

void FailureFacts::clean(const std::function<std::string(std::string_view)>& cleaned) {
  for (std::string* const text : {&test, &program, &place, &reason}) *text = cleaned(*text);
  for (std::string& machine : machines) machine = cleaned(machine);
  for (std::string& frame : stack) frame = cleaned(frame);
  for (std::string& cause : causes) cause = cleaned(cause);
  std::erase_if(output, [](const Quote& quote) { return quote.lines.empty(); });
  for (Quote& quote : output) {
    // The lines go together, because a secret may have several.
    std::istringstream lines(cleaned(fmt::format("{}\n", fmt::join(quote.lines, "\n"))));
    quote.lines.clear();
    for (std::string line; std::getline(lines, line);) quote.lines.push_back(line);
  }
}

}  // namespace keelson::scenarios
