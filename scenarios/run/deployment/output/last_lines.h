// LastLines: the end of a program's output, for the report of a failed start.
#pragma once

#include <string>
#include <string_view>

#include "scenarios/stage/failure.h"

namespace keelson::programs {

class LastLines {
 public:
  void add(std::string_view output);
  // Returns the last twenty lines below a heading that names the program. Each line begins with a
  // line break and an indent. Empty if nothing was printed.
  std::string show(const std::string& program) const;
  // The same with at most `count` lines.
  std::string show(const std::string& program, std::size_t count) const;
  // Returns the same lines as a value.
  scenarios::Quote quote(const std::string& program, std::size_t count = kShownLines) const;
  // Returns the last line that is not empty.
  std::string last() const;

 private:
  static constexpr std::size_t kShownLines = 20;

  std::string output_;  // Only its end is kept.
};

// Returns what the `output` of a failed command on a machine says, with its last lines.
scenarios::FailureFacts facts_of_command(const std::string& name, const std::string& machine,
                                         std::string_view output);

}  // namespace keelson::programs
