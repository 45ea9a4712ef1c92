// Tested by tests/scenarios/checker/json_values_test.cc.
#include "scenarios/base/checker/reading/json_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/base/number.h"

namespace keelson::checker {

namespace {

namespace json = boost::json;

// Begins a string that stands for a number ("n"), or one that begins with this octet itself ("s").
// In JSON it can only be written as an escape.
constexpr char kMark = '\x01';
constexpr std::string_view kMarkInJson = "\\u0001";

// --- numbers ---

// A number as JSON has it: sign, digits, and how many of them are in front of the point.
struct Number {
  bool is_negative = false;
  std::string digits;
  std::int64_t point = 0;
};

std::string_view take_digits(std::string_view& text) {
  const std::size_t end = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::string_view digits = text.substr(0, end);
  text.remove_prefix(end);
  return digits;
}

bool take(char wanted, std::string_view& text) {
  if (!text.starts_with(wanted)) return false;
  text.remove_prefix(1);
  return true;
}

// Nothing: it is no number, or one whose exponent is beyond all that is ever written.
std::optional<Number> number_in(std::string_view text) {
  Number number;
  number.is_negative = take('-', text);
  const std::string_view whole = take_digits(text);
  if (whole.empty() || (whole.size() > 1 && whole.front() == '0')) return std::nullopt;
  number.digits = whole;
  number.point = static_cast<std::int64_t>(whole.size());
  if (take('.', text)) {
    const std::string_view fraction = take_digits(text);
    if (fraction.empty()) return std::nullopt;
    number.digits += fraction;
  }
  if (take('e', text) || take('E', text)) {
    const bool is_negative = take('-', text);
    if (!is_negative) take('+', text);
    const std::string_view digits = take_digits(text);
    constexpr std::size_t kDigitsMost = 15;
    std::int64_t exponent = 0;
    if (digits.empty() || digits.size() > kDigitsMost) return std::nullopt;
    std::from_chars(digits.data(), digits.data() + digits.size(), exponent);
    number.point += is_negative ? -exponent : exponent;
  }
  if (!text.empty()) return std::nullopt;
  const std::size_t zeros = std::min(number.digits.find_first_not_of('0'), number.digits.size());
  number.digits.erase(0, zeros);
  number.point -= static_cast<std::int64_t>(zeros);
  number.digits.erase(number.digits.find_last_not_of('0') + 1);
  return number;
}

std::string written(const Number& number) {
  constexpr std::int64_t kZerosMost = 20;
  const std::string& digits = number.digits;
  if (digits.empty()) return "0";
  const std::string sign = number.is_negative ? "-" : "";
  const auto count = static_cast<std::int64_t>(digits.size());
  const auto zeros = [](std::int64_t many) {
    return std::string(static_cast<std::size_t>(many), '0');
  };
  if (number.point >= count && number.point - count <= kZerosMost) {
    return sign + digits + zeros(number.point - count);
  }
  if (number.point > 0 && number.point < count) {
    const auto point = static_cast<std::size_t>(number.point);
    return sign + digits.substr(0, point) + "." + digits.substr(point);
  }
  if (number.point <= 0 && number.point > -kZerosMost) {
    return sign + "0." + zeros(-number.point) + digits;
  }
  const std::string rest = digits.size() > 1 ? "." + digits.substr(1) : "";
  return fmt::format("{}{}{}e{}", sign, digits.front(), rest, number.point - 1);
}

// --- lines ---

// Calls on_string(text) and on_number(text) for each of them, quotes included, and on_other(text)
// for what is between. Only a string can be the name of a field: `is_name` says so.
template <typename OnString, typename OnNumber, typename OnOther>
void split(std::string_view line, const OnString& on_string, const OnNumber& on_number,
           const OnOther& on_other) {
  while (!line.empty()) {
    const std::size_t begin = std::min(line.find_first_of("\"-0123456789"), line.size());
    if (begin > 0) on_other(line.substr(0, begin));
    line.remove_prefix(begin);
    if (line.empty()) return;
    std::size_t end = 1;
    const bool is_string = line.front() == '"';
    if (is_string) {
      while (end < line.size() && line[end] != '"') end += line[end] == '\\' ? 2 : 1;
      end = std::min(end + 1, line.size());
    } else {
      end = std::min(line.find_first_not_of("+-.eE0123456789"), line.size());
    }
    const std::string_view token = line.substr(0, end);
    line.remove_prefix(end);
    const std::size_t next = line.find_first_not_of(" \t\r\n");
    const bool is_name = next != line.npos && line[next] == ':';
    is_string ? on_string(token, is_name) : on_number(token, is_name);
  }
}

// The line with every number in its one way of writing, as a string where the library would round.
std::string with_exact_numbers(std::string_view line) {
  std::string out;
  split(
      line,
      [&](std::string_view text, bool is_name) {
        out += text;
        if (is_name || !text.substr(1).starts_with(kMarkInJson)) return;
        out.insert(out.size() - text.size() + 1 + kMarkInJson.size(), "s");
      },
      [&](std::string_view text, bool is_name) {
        const auto number = number_in(text);
        const std::string exact = number ? written(*number) : std::string(text);
        const bool is_plain =
            is_name || parse_number<std::int64_t>(exact) || parse_number<std::uint64_t>(exact);
        // Text that is no valid number stays as it is, and the JSON library refuses it.
        out += !number    ? std::string(text)
               : is_plain ? exact
                          : fmt::format("\"{}n{}\"", kMarkInJson, exact);
      },
      [&](std::string_view text) { out += text; });
  return out;
}

std::optional<std::string> field_that_appears_twice(std::string_view line) {
  // The members seen in each open object, the innermost last.
  std::vector<std::set<std::string>> names;
  std::optional<std::string> twice;
  split(
      line,
      [&](std::string_view text, bool is_name) {
        if (!is_name || names.empty()) return;
        const std::string name(json::parse(text).as_string());
        if (!names.back().insert(name).second && !twice) twice = name;
      },
      [](std::string_view, bool) {},
      [&](std::string_view text) {
        for (const char each : text) {
          if (each == '{') names.emplace_back();
          if (each == '}') names.pop_back();
        }
      });
  return twice;
}

// --- texts ---

std::string in_quotes(std::string_view text) {
  return json::serialize(json::string(text));
}

// Calls of_string(text) for the text of each string, and joins what it gives.
template <typename OfString>
std::string join(const json::value& value, const OfString& of_string) {
  if (value.is_string()) return of_string(std::string_view(value.get_string()));
  if (value.is_array()) {
    std::string text;
    for (const json::value& each : value.get_array()) {
      text += (text.empty() ? "" : ",") + join(each, of_string);
    }
    return "[" + text + "]";
  }
  if (!value.is_object()) return json::serialize(value);
  std::map<std::string, std::string> members;
  for (const auto& member : value.get_object()) {
    members.emplace(std::string(member.key()), join(member.value(), of_string));
  }
  std::string text;
  for (const auto& [name, member] : members) {
    text += (text.empty() ? "" : ",") + in_quotes(name) + ":" + member;
  }
  return "{" + text + "}";
}

std::string without_types(std::string_view text) {
  const auto value = parse_line(text);
  if (!value) return std::string(text);
  return join(*value, [](std::string_view string) {
    if (string.starts_with(kMark)) return std::string(string.substr(2));
    const auto number = number_in(string);
    return number ? written(*number) : std::string(string);
  });
}

// True if the library has read every number and string as parse_line() must return it. Adds the
// number of fields to `fields`.
bool is_read_exactly(const json::value& value, std::size_t& fields) {
  if (const json::array* elements = value.if_array()) {
    return std::all_of(elements->begin(), elements->end(),
                       [&](const json::value& each) { return is_read_exactly(each, fields); });
  }
  if (const json::object* members = value.if_object()) {
    fields += members->size();
    return std::all_of(members->begin(), members->end(),
                       [&](const auto& each) { return is_read_exactly(each.value(), fields); });
  }
  return value.is_string() ? !value.get_string().starts_with(kMark) : !value.is_double();
}

}  // namespace

Result<json::value> parse_line(std::string_view line) {
  boost::system::error_code failed;
  json::value value = json::parse(line, failed);
  // Fast path: most lines have only small integers. With a colon for each field, none is repeated.
  std::size_t fields = 0;
  if (!failed && is_read_exactly(value, fields) &&
      fields == static_cast<std::size_t>(std::count(line.begin(), line.end(), ':'))) {
    return value;
  }
  value = json::parse(with_exact_numbers(line), failed);
  if (failed) return Error{ErrorCode::invalid_argument, "not JSON: " + failed.message()};
  if (const auto twice = field_that_appears_twice(line)) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("the field {} appears twice", in_quotes(*twice))};
  }
  return value;
}

Result<void> read_lines(
    std::string_view text, const std::string& file,
    const std::function<Result<void>(const json::value& line, std::size_t number)>& take) {
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.find_first_not_of(" \t\r") == std::string_view::npos) continue;
    const auto parsed = parse_line(line);
    const auto taken = parsed ? take(*parsed, number) : Result<void>(parsed.error());
    if (taken) continue;
    return Error{ErrorCode::invalid_argument,
                 fmt::format("{}:{}: {}", file, number, taken.error().message)};
  }
  return {};
}

std::string text_of(const json::value& value) {
  return join(value, [](std::string_view string) {
    if (!string.starts_with(kMark)) return in_quotes(string);
    const std::string_view rest = string.substr(2);
    return string[1] == 'n' ? std::string(rest) : in_quotes(kMark + std::string(rest));
  });
}

std::string plain_text_of(const json::value& value) {
  if (value.is_int64()) return std::to_string(value.get_int64());
  const bool is_plain = value.is_string() && !value.get_string().starts_with(kMark);
  return is_plain ? std::string(value.get_string()) : text_of(value);
}

std::string short_text_of(const json::value& value) {
  constexpr std::size_t kShown = 200;
  const std::string text = text_of(value);
  return text.size() <= kShown ? text : text.substr(0, kShown) + "...";
}

json::value string_value(std::string_view text) {
  if (!text.starts_with(kMark)) return json::string(text);
  return json::string(fmt::format("{}s{}", kMark, text.substr(1)));
}

std::string whole_number_in(const json::value& value) {
  const bool is_long = value.is_string() && value.get_string().starts_with("\x01n");
  if (!is_long && !value.is_int64() && !value.is_uint64()) return {};
  const std::string text = text_of(value);
  return text.find_first_not_of("-0123456789") == text.npos ? text : std::string();
}

bool differ_in_type_alone(std::string_view one, std::string_view other) {
  return one != other && without_types(one) == without_types(other);
}

}  // namespace keelson::checker
