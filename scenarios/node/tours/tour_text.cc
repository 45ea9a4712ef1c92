// Tested by tests/scenarios/node/tours/tours_test.cc.
#include "scenarios/node/tours/tour_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "core/base/number.h"
#include "core/base/text.h"
#include "core/digest/checksums.h"
#include "core/http/json.h"

namespace keelson::scenarios::tours {

namespace {

std::string_view take(std::string_view& text, std::size_t bytes) {
  const std::string_view taken = text.substr(0, bytes);
  text.remove_prefix(taken.size());
  return taken;
}

bool skip(std::string_view& text, std::string_view prefix) {
  return text.starts_with(prefix) && !take(text, prefix.size()).empty();
}

std::string take_name(std::string_view& text) {
  return std::string(take(text, text.find_first_not_of("abcdefghijklmnopqrstuvwxyz_0123456789")));
}

Result<std::string_view> take_argument(std::string_view& text) {
  int depth = 1;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '(') ++depth;
    if (text[at] == ')' && --depth == 0) return take(text, at + 1).substr(0, at);
  }
  return Error{ErrorCode::invalid_argument, "a function lacks its closing parenthesis"};
}

std::string repeated(std::size_t times, const std::string& piece) {
  const std::size_t bytes = times * piece.size();
  std::string text = piece;
  while (text.size() < bytes) text += text;
  text.resize(bytes);
  return text;
}

// Each copy of the piece has its number in place of '@'.
std::string numbered(std::size_t times, std::string_view piece, std::string_view separator) {
  std::string text;
  for (std::size_t number = 1; number <= times; ++number) {
    if (number > 1) text += separator;
    for (std::string_view rest = piece; !rest.empty();) {
      text += take(rest, rest.find('@'));
      if (skip(rest, "@")) text += std::to_string(number);
    }
  }
  return text;
}

Result<std::string> call_function(const std::string& name, const std::string& argument) {
  if (name == "quote") return api::json_quote(argument);
  if (name == "line") return argument + "\r\n";
  if (const auto bytes = api::base64_decode(argument); bytes && name == "bytes") return *bytes;
  const auto [count, piece] = cut(argument, ",");
  const auto times = parse_number<std::size_t>(count);
  if (times && name == "repeat") return repeated(*times, piece);
  if (times && name == "series") return numbered(*times, piece, "");
  if (times && name == "list") return numbered(*times, piece, ",");
  return Error{ErrorCode::invalid_argument, "cannot evaluate $" + name + "(" + argument + ")"};
}

std::string_view take_literal(std::string_view& pattern) {
  return take(pattern, std::min(pattern.find("..."), pattern.find("$>")));
}

bool starts_with_pattern(std::string_view pattern, std::string_view text, Variables& variables) {
  if (pattern.empty()) return true;
  if (skip(pattern, "...")) return find_pattern(pattern, text, variables);
  if (skip(pattern, "$>")) {
    const std::string name = take_name(pattern);
    variables[name] = take(text, text.find(pattern.empty() ? '\n' : pattern.front()));
  } else if (!skip(text, take_literal(pattern))) {
    return false;
  }
  return starts_with_pattern(pattern, text, variables);
}

}  // namespace

std::string substitute(std::string_view text, const Variables& variables) {
  std::string result;
  while (true) {
    result += take(text, text.find('$'));
    if (!skip(text, "$")) return result;
    const std::string name = skip(text, "$") ? "$" : take_name(text);
    const auto found = variables.find(name);
    result += found == variables.end() ? "$" + name : found->second;
  }
}

Result<std::string> expand(std::string_view text, const Variables& variables) {
  std::string result;
  while (true) {
    result += take(text, text.find('$'));
    if (!skip(text, "$")) return result;
    const std::string name = skip(text, "$") ? "" : take_name(text);
    if (name.empty()) {
      result += '$';
    } else if (skip(text, "(")) {
      TRY(const std::string_view written, take_argument(text));
      TRY(const std::string argument, expand(written, variables));
      TRY(const std::string value, call_function(name, argument));
      result += value;
    } else if (variables.contains(name)) {
      result += variables.at(name);
    } else {
      return Error{ErrorCode::invalid_argument, "$" + name + " has no value"};
    }
  }
}

bool find_pattern(std::string_view pattern, std::string_view text, Variables& variables) {
  const std::string_view first = take_literal(pattern);
  for (auto at = text.find(first); at != std::string_view::npos; at = text.find(first, at + 1)) {
    if (starts_with_pattern(pattern, text.substr(at + first.size()), variables)) return true;
  }
  return false;
}

std::pair<std::string, std::string> cut(std::string_view text, std::string_view separator) {
  const std::string_view before = take(text, text.find(separator));
  skip(text, separator);
  return {std::string(without_margins(before)), std::string(without_margins(text))};
}

std::vector<std::string> split(std::string_view text, std::string_view separator) {
  std::vector<std::string> parts;
  for (bool has_more = !text.empty(); has_more; has_more = skip(text, separator)) {
    parts.emplace_back(without_margins(take(text, text.find(separator))));
  }
  return parts;
}

namespace {

// These are in the order of their enumerators.
constexpr std::string_view kServices[] = {"s3",  "sts",       "dynamodb", "streams",
                                          "sqs", "sqs-query", "sns",      "admin"};
constexpr std::string_view kStyles[] = {"plain", "anonymous", "presigned",
                                        "form",  "chunks",    "unsigned-chunks"};
constexpr std::string_view kNeeds[] = {"keys", "no-keys", "admin", "small-parts", "calm"};

constexpr std::string_view kPrefixesOfReads[] = {"GET",      "HEAD",       "OPTIONS", "Get",
                                                 "List",     "Describe",   "Query",   "Scan",
                                                 "BatchGet", "TransactGet"};

Error mistake(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

template <typename Enum>
Result<Enum> look_up(std::span<const std::string_view> words, std::string_view word) {
  const auto found = std::ranges::find(words, word);
  if (found == words.end()) return mistake(fmt::format("the word '{}' is unknown", word));
  return static_cast<Enum>(found - words.begin());
}

struct Line {
  std::size_t number;
  bool is_indented;
  std::string text;
};

// Drops comments, and joins continued lines.
std::vector<Line> logical_lines(std::string_view text) {
  std::vector<Line> lines;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view written = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(written.size() + 1, text.size()));
    const std::string line(without_margins(written));
    if (line.empty() || line.starts_with("# ")) continue;
    if (written.starts_with("    ") && !lines.empty()) {
      lines.back().text += " " + line;
    } else {
      lines.push_back({number, written.starts_with(' '), line});
    }
  }
  return lines;
}

void read_parameters(std::string_view text, Request& request) {
  for (const std::string& parameter : split(text, "&")) {
    const auto [name, value] = cut(parameter, "=");
    if (!name.empty()) request.parameters.push_back({name, value});
  }
}

void read_request(const std::string& text, Step& step) {
  Request& request = step.request;
  step.only_reads =
      std::ranges::any_of(kPrefixesOfReads, [&](auto each) { return text.starts_with(each); });
  const auto [verb, rest] = cut(text);
  if (rest.starts_with('/')) {
    const auto [target, body] = cut(rest);
    const auto [path, query] = cut(target, "?");
    request.method = verb;
    request.path = path;
    request.body = body;
    read_parameters(query, request);
    return;
  }
  request.action = verb;
  if (rest.starts_with('{')) {
    request.body = rest;
  } else {
    read_parameters(rest, request);
  }
}

Result<void> read_detail(const std::string& word, const std::string& rest, Step& step) {
  if (word.ends_with(':')) {
    step.request.headers.push_back({word.substr(0, word.size() - 1), rest});
  } else if (word == "gets") {
    const auto [status, code] = cut(rest);
    step.expected.status = parse_number<int>(status).value_or(0);
    step.expected.code = code;
    if (step.expected.status == 0) return mistake("'gets' needs a status");
  } else if (word == "is") {
    step.expected.body = rest;
  } else if (word == "has" || word == "lacks") {
    if (rest.empty()) return mistake("'" + word + "' needs a pattern");
    (word == "has" ? step.expected.has : step.expected.lacks).push_back(rest);
  } else if (word == "until") {
    step.until = rest;
  } else if (word == "as") {
    const std::vector<std::string> words = split(rest, " ");
    if (words.size() < 2) return mistake("'as' needs a key and its secret");
    step.request.keys = S3Keys{words[0], words[1]};
    if (words.size() > 2) step.request.headers.push_back({"X-Amz-Security-Token", words[2]});
  } else if (word == "aged" || word == "after") {
    const auto seconds = parse_number<std::int64_t>(rest);
    if (!seconds) return mistake("'" + word + "' needs seconds");
    (word == "aged" ? step.request.age : step.leap) = *seconds;
  } else if (word == "altered") {
    step.request.altered = rest;
  } else if (word == "elsewhere") {
    step.goes_to_n2 = true;
  } else if (word == "only-reads") {
    step.only_reads = true;
  } else if (word == "waits-for-users") {
    step.waits_for_users = true;
  } else {
    TRY(step.request.style, look_up<Style>(kStyles, word));
  }
  return {};
}

class Reader {
 public:
  explicit Reader(const TourFile& file) : file_(file) {}

  Result<std::vector<Tour>> read() {
    const Result<void> ended = read_lines(logical_lines(file_.text));
    if (ended) return std::move(tours_);
    return mistake(fmt::format("{}:{}: {}", file_.name, number_, ended.error().message));
  }

 private:
  Result<void> read_lines(std::span<const Line> lines) {
    for (auto line = lines.begin(); line != lines.end(); ++line) {
      number_ = line->number;
      if (!line->text.starts_with("for ")) {
        TRY(read_line(*line, {}));
        continue;
      }
      const auto body = std::ranges::find(line + 1, lines.end(), false, &Line::is_indented);
      const auto end = std::ranges::find(body, lines.end(), "end", &Line::text);
      if (end == lines.end()) return mistake("'for' lacks its 'end'");
      const std::vector<std::string> columns = split(cut(line->text).second, "|");
      while (++line != body) TRY(read_row(columns, *line, {body, end}));
      line = end;
    }
    return {};
  }

  Result<void> read_row(const std::vector<std::string>& columns, const Line& row,
                        std::span<const Line> body) {
    number_ = row.number;
    const std::vector<std::string> cells = split(row.text, "|");
    if (cells.size() != columns.size()) return mistake("the row needs one cell for each column");
    Variables values;
    for (std::size_t i = 0; i < cells.size(); ++i) values[columns[i]] = cells[i];
    for (const Line& line : body) TRY(read_line(line, values));
    return {};
  }

  Result<void> read_line(const Line& line, const Variables& row) {
    const std::string with_cells = substitute(substitute(line.text, constants_), row);
    const auto [word, rest] = cut(substitute(with_cells, constants_));
    if (word.empty()) return {};
    if (word == "let") {
      const auto [name, value] = cut(rest, "=");
      constants_[name] = value;
    } else if (word == "tour") {
      const auto [name, needs] = cut(rest, " needs ");
      tours_.push_back({std::string(file_.name), name});
      for (const std::string& each : split(needs, " ")) {
        TRY(const Need need, look_up<Need>(kNeeds, each));
        tours_.back().needs.insert(need);
      }
    } else if (tours_.empty() || (line.is_indented && tours_.back().steps.empty())) {
      return mistake("the line belongs to no tour or request");
    } else if (line.is_indented) {
      return read_detail(word, rest, tours_.back().steps.back());
    } else {
      Step& step = tours_.back().steps.emplace_back(Step{.line = number_});
      TRY(step.request.service, look_up<Service>(kServices, word));
      read_request(rest, step);
    }
    return {};
  }

  const TourFile file_;
  std::size_t number_ = 0;  // The line that is being read; in a loop, the line of its row.
  Variables constants_;
  std::vector<Tour> tours_;
};

}  // namespace

Result<std::vector<Tour>> read_tours(const TourFile& file) {
  return Reader(file).read();
}

const std::vector<Tour>& built_in_tours() {
  static const std::vector<Tour> tours = [] {
    std::vector<Tour> all;
    for (const TourFile& file : tour_files()) {
      Result<std::vector<Tour>> read = read_tours(file);
      for (Tour& tour : *read) all.push_back(std::move(tour));
    }
    return all;
  }();
  return tours;
}

}  // namespace keelson::scenarios::tours
