// Finds the reports of sanitizers and of Go's race detector in the lines that a program prints.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace keelson::programs {

struct SanitizerReport {
  std::string summary;  // Such as "AddressSanitizer: heap-use-after-free server.c:41 in reply".
  std::string text;     // Has its lines with their stacks, each after a line end and an indent.
};

class SanitizerReader {
 public:
  // Returns the report that this line completes.
  std::optional<SanitizerReport> add(const std::string& printed);
  // Returns the report that was cut off, if there is one.
  std::optional<SanitizerReport> end();

 private:
  std::vector<std::string> lines_;  // Empty outside a report.
};

}  // namespace keelson::programs
