// Tested by tests/core/http/http_test.cc.
#include "core/http/date.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <vector>

#include "core/base/number.h"

namespace keelson::api {

namespace {

constexpr std::array<std::string_view, 7> kDayNames = {"Thu", "Fri", "Sat", "Sun",
                                                       "Mon", "Tue", "Wed"};  // 1970-01-01 first.
constexpr std::array<std::string_view, 12> kMonthNames = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                                          "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};

// All of it digits, and few.
std::optional<std::uint16_t> digits(std::string_view text) {
  return parse_number<std::uint16_t>(text);
}

struct CivilTime {
  int year, month, day, hour, minute, second;
};

CivilTime civil_time(std::int64_t wall_ms) {
  using namespace std::chrono;
  const sys_seconds whole(floor<seconds>(milliseconds(wall_ms)));
  const sys_days day = floor<days>(whole);
  const year_month_day date(day);
  const std::int64_t second = (whole - day).count();
  return {static_cast<int>(date.year()),
          static_cast<int>(static_cast<unsigned>(date.month())),
          static_cast<int>(static_cast<unsigned>(date.day())),
          static_cast<int>(second / 3600),
          static_cast<int>(second / 60 % 60),
          static_cast<int>(second % 60)};
}

std::optional<std::int64_t> wall_ms_of(const CivilTime& time) {
  using namespace std::chrono;
  const year_month_day date(year(time.year), month(static_cast<unsigned>(time.month)),
                            day(static_cast<unsigned>(time.day)));
  if (!date.ok() || time.hour > 23 || time.minute > 59 || time.second > 60) return std::nullopt;
  const std::int64_t second = time.hour * 3600 + time.minute * 60 + time.second;
  return (sys_days(date).time_since_epoch().count() * 86'400 + second) * 1000;
}

void put_two_digits(char* at, int number) {
  at[0] = static_cast<char>('0' + number / 10 % 10);
  at[1] = static_cast<char>('0' + number % 10);
}

}  // namespace

std::string http_date(std::int64_t wall_ms) {
  const CivilTime time = civil_time(wall_ms);
  const std::int64_t day = wall_ms >= 0 ? wall_ms / 86'400'000 : (wall_ms + 1) / 86'400'000 - 1;
  // Filled in by hand: every GET of an object has a date, and fmt took a tenth of its instructions.
  std::string text = "Www, 00 Mmm 0000 00:00:00 GMT";
  kDayNames[static_cast<std::size_t>((day % 7 + 7) % 7)].copy(&text[0], 3);
  put_two_digits(&text[5], time.day);
  kMonthNames[static_cast<std::size_t>(time.month - 1)].copy(&text[8], 3);
  put_two_digits(&text[12], time.year / 100);
  put_two_digits(&text[14], time.year);
  put_two_digits(&text[17], time.hour);
  put_two_digits(&text[20], time.minute);
  put_two_digits(&text[23], time.second);
  if (time.year < 0 || time.year > 9999) text.replace(12, 4, fmt::format("{:04}", time.year));
  return text;
}

namespace {

// "08:49:37"
std::optional<CivilTime> with_clock(CivilTime date, std::string_view text) {
  if (text.size() != 8 || text[2] != ':' || text[5] != ':') return std::nullopt;
  const auto hour = digits(text.substr(0, 2));
  const auto minute = digits(text.substr(3, 2));
  const auto second = digits(text.substr(6, 2));
  if (!hour || !minute || !second) return std::nullopt;
  date.hour = *hour;
  date.minute = *minute;
  date.second = *second;
  return date;
}

std::optional<CivilTime> with_date(std::string_view day, std::string_view month,
                                   std::string_view year) {
  const auto named = std::find(kMonthNames.begin(), kMonthNames.end(), month);
  const auto day_number = digits(day);
  auto year_number = digits(year);
  if (named == kMonthNames.end() || !day_number || !year_number) return std::nullopt;
  // RFC 9110 §5.6.7: two digits are of the century that is not far ahead.
  if (year.size() == 2) *year_number += *year_number < 70 ? 2000 : 1900;
  return CivilTime{*year_number, static_cast<int>(named - kMonthNames.begin()) + 1, *day_number,
                   0, 0, 0};
}

bool is_utc(std::string_view zone) {
  return zone == "GMT" || zone == "UTC" || zone == "+0000" || zone == "-0000";
}

std::vector<std::string_view> words_of(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> words;
  while (true) {
    const std::size_t begin = text.find_first_not_of(separators);
    if (begin == std::string_view::npos) return words;
    text.remove_prefix(begin);
    const std::size_t end = std::min(text.find_first_of(separators), text.size());
    words.push_back(text.substr(0, end));
    text.remove_prefix(end);
  }
}

}  // namespace

std::optional<std::int64_t> parse_http_date(std::string_view text) {
  std::optional<CivilTime> time;
  const std::size_t comma = text.find(',');
  if (comma == std::string_view::npos) {  // "Sun Nov  6 08:49:37 1994", as C's asctime has it.
    const auto words = words_of(text, " ");
    if (words.size() != 5 || words[4].size() != 4) return std::nullopt;
    time = with_date(words[2], words[1], words[4]);
    if (time) time = with_clock(*time, words[3]);
  } else {  // "Sun, 06 Nov 1994 08:49:37 GMT", and the old "Sunday, 06-Nov-94 08:49:37 GMT".
    const auto words = words_of(text.substr(comma + 1), " -");
    const bool has_sign = text.size() > 5 && text[text.size() - 5] == '-';
    if (words.size() != 5 || !(has_sign ? words[4] == "0000" : is_utc(words[4]))) {
      return std::nullopt;
    }
    time = with_date(words[0], words[1], words[2]);
    if (time) time = with_clock(*time, words[3]);
  }
  return time ? wall_ms_of(*time) : std::nullopt;
}

std::string amz_date(std::int64_t wall_ms) {
  const auto [year, month, day, hour, minute, second] = civil_time(wall_ms);
  std::string text = "00000000T000000Z";
  put_two_digits(&text[0], year / 100);
  put_two_digits(&text[2], year);
  put_two_digits(&text[4], month);
  put_two_digits(&text[6], day);
  put_two_digits(&text[9], hour);
  put_two_digits(&text[11], minute);
  put_two_digits(&text[13], second);
  if (year < 0 || year > 9999) text.replace(0, 4, fmt::format("{:04}", year));
  return text;
}

std::string iso_date(std::int64_t wall_ms) {
  const auto [year, month, day, hour, minute, second] = civil_time(wall_ms);
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", year, month, day, hour, minute,
                     second, (wall_ms % 1000 + 1000) % 1000);
}

std::optional<std::int64_t> parse_amz_date(std::string_view text) {
  if (text.size() != 16 || text[8] != 'T' || text[15] != 'Z') return std::nullopt;
  const auto year = digits(text.substr(0, 4));
  const auto month = digits(text.substr(4, 2));
  const auto day = digits(text.substr(6, 2));
  const auto hour = digits(text.substr(9, 2));
  const auto minute = digits(text.substr(11, 2));
  const auto second = digits(text.substr(13, 2));
  if (!year || !month || !day || !hour || !minute || !second) return std::nullopt;
  return wall_ms_of({*year, *month, *day, *hour, *minute, *second});
}

std::optional<std::int64_t> parse_iso_date(std::string_view text) {
  const auto has = [&](std::size_t at, char c) { return text.size() > at && text[at] == c; };
  if (!has(4, '-') || !has(7, '-')) return std::nullopt;
  std::string basic = std::string(text.substr(0, 4)) + std::string(text.substr(5, 2)) +
                      std::string(text.substr(8, 2));
  if (text.size() == 10) return parse_amz_date(basic + "T000000Z");
  if (!has(10, 'T') || !has(13, ':') || !has(16, ':')) return std::nullopt;
  basic += 'T' + std::string(text.substr(11, 2)) + std::string(text.substr(14, 2)) +
           std::string(text.substr(17, 2)) + 'Z';
  auto time = parse_amz_date(basic);
  std::string_view zone = text.substr(std::min<std::size_t>(19, text.size()));
  if (zone.starts_with('.')) {
    const std::size_t end = std::min(zone.find_first_not_of("0123456789", 1), zone.size());
    if (end == 1) return std::nullopt;
    zone.remove_prefix(end);
  }
  if (!time || zone == "Z") return time;
  const bool is_ahead = zone.starts_with('+');
  if (zone.size() != 6 || zone[3] != ':' || (!is_ahead && zone.front() != '-')) return std::nullopt;
  const auto hours = digits(zone.substr(1, 2));
  const auto minutes = digits(zone.substr(4, 2));
  if (!hours || !minutes || *hours > 23 || *minutes > 59) return std::nullopt;
  const std::int64_t offset_ms = (*hours * 60 + *minutes) * 60'000;
  return is_ahead ? *time - offset_ms : *time + offset_ms;
}

}  // namespace keelson::api
