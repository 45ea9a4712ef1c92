// TimeOrder: notices when the times of records contradict the order of their lines, as in two logs
// that were joined. Only the order of lines counts, so the verdict may then be wrong either way.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "scenarios/checker/reading/json_values.h"

namespace keelson::checker {

class TimeOrder {
 public:
  // A record without an integer "time" is ignored.
  void take(const boost::json::value& record, std::size_t line);
  // Names the first contradiction. It is empty if there is none.
  const std::string& warning() const { return warning_; }

 private:
  std::optional<std::int64_t> latest_;
  std::size_t latest_line_ = 0;
  std::string warning_;
};

// Returns the warning for the records of a text, as far as they are well-formed.
std::string warning_about_times(std::string_view text);

}  // namespace keelson::checker
