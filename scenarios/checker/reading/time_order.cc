// Tested by tests/tools/test_check_models.py.
#include "scenarios/checker/reading/time_order.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "scenarios/checker/reading/records.h"

namespace keelson::checker {

void TimeOrder::take(const boost::json::value& record, std::size_t line) {
  if (!warning_.empty() || !record.is_object()) return;
  const boost::json::value* const time = record.get_object().if_contains("time");
  if (time == nullptr || !time->is_int64()) return;
  if (latest_ && time->get_int64() < *latest_) {
    warning_ = fmt::format(
        "line {} has the time {}, but line {} has {}; only the order of lines counts, so sort them "
        "by time if all times are from one clock",
        line, time->get_int64(), latest_line_, *latest_);
  }
  latest_ = time->get_int64();
  latest_line_ = line;
}

std::string warning_about_times(std::string_view text) {
  if (text.find("\"time\"") == std::string_view::npos) return "";
  TimeOrder times;
  (void)read_records(text, "", [&](const boost::json::value& record, std::size_t line) {
    times.take(record, line);
    return Result<void>();
  });
  return times.warning();
}

}  // namespace keelson::checker
