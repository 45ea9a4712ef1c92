// Tested by tests/tools/test_command.py.
#include "scenarios/programs/command/command_date.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/programs/run/processes.h"
#include "sim/world.h"

namespace keelson::programs {

CommandDate::CommandDate()
    : date_(std::chrono::floor<std::chrono::days>(
          std::chrono::milliseconds(sim::WorldOptions().wall_epoch_ms))),
      needed_(date_) {}

void CommandDate::on_host_file(const std::string& path, std::int64_t written_at) {
  constexpr const char* kCertificates[] = {"*.pem", "*.crt", "*.cer", "*.der", "*.p12", "*.pfx",
                                           "*.jks", "*cert", "*.pub", "*.asc", "*.jwt"};
  constexpr std::chrono::seconds kSlowestClock(61);  // That of `bad_clocks`.
  needed_ = std::max(needed_, std::chrono::ceil<std::chrono::days>(
                                  std::chrono::seconds(written_at) + kSlowestClock));
  files_.insert(path);
  has_met_certificate_ = has_met_certificate_ || matches_any(plain_file_name(path), kCertificates);
}

std::int64_t CommandDate::epoch_ms() const {
  return std::chrono::milliseconds(date_).count();
}

std::string CommandDate::text() const {
  const std::chrono::year_month_day day{std::chrono::sys_days(date_)};
  return fmt::format("{}-{:02}-{:02}", static_cast<int>(day.year()),
                     static_cast<unsigned>(day.month()), static_cast<unsigned>(day.day()));
}

}  // namespace keelson::programs
