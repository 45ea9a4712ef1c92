// Tested by tests/scenarios/checker/records_test.cc.
#include "scenarios/base/checker/reading/records.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "core/base/number.h"
#include "core/base/text.h"

namespace keelson::checker {

namespace {

namespace json = boost::json;

// The first key of a JSON record is a string. In EDN it is a keyword, or a comment, a list or a tag
// comes before it.
bool begins_like_edn(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t\r\n[{");
  return first != std::string_view::npos &&
         std::string_view(":;(#").find(text[first]) != std::string_view::npos;
}

// Returns the length of the JSON object at the start of `text`, judging only by its brackets.
std::size_t json_object_size(std::string_view text) {
  if (!text.starts_with('{')) return std::min(text.find('\n'), text.size());
  std::size_t depth = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '"') {
      for (++at; at < text.size() && text[at] != '"'; ++at) at += text[at] == '\\' ? 1 : 0;
    } else if (text[at] == '{') {
      ++depth;
    } else if (text[at] == '}' && --depth == 0) {
      return at + 1;
    }
  }
  return text.size();
}

class RecordCursor {
 public:
  explicit RecordCursor(std::string_view text)
      : rest_(text),
        counted_to_(text.data()),
        is_edn_(begins_like_edn(text)),
        is_one_line_(!without_margins(text).contains('\n')) {}

  // Returns nothing after the last record.
  Result<std::optional<json::value>> next() {
    const Result<void> skipped = skip_to_record();
    advance_line();
    if (!skipped) return skipped.error();
    if (rest_.empty()) return std::optional<json::value>();
    TRY(json::value record, is_edn_ ? take_edn(rest_) : take_json());
    return std::optional(std::move(record));
  }

  std::size_t line() const { return is_one_line_ ? records_ : line_; }

 private:
  Result<void> skip_to_record() {
    while (true) {
      TRY(skip_edn_blanks(rest_));
      if (rest_.empty() && closing_ != 0) {
        return Error{ErrorCode::invalid_argument,
                     fmt::format("the history ends without its closing '{}'", closing_)};
      }
      if (closing_ != 0 && rest_.starts_with(closing_)) {
        closing_ = 0;
      } else if (closing_ == 0 && (rest_.starts_with('[') || rest_.starts_with('('))) {
        closing_ = rest_.front() == '[' ? ']' : ')';
      } else {
        return {};
      }
      rest_.remove_prefix(1);
    }
  }

  Result<json::value> take_json() {
    const std::string_view record = rest_.substr(0, json_object_size(rest_));
    rest_.remove_prefix(record.size());
    return parse_line(record);
  }

  void advance_line() {
    line_ += static_cast<std::size_t>(std::count(counted_to_, rest_.data(), '\n'));
    counted_to_ = rest_.data();
    ++records_;
  }

  std::string_view rest_;
  const char* counted_to_;
  const bool is_edn_;
  const bool is_one_line_;
  char closing_ = 0;  // The bracket that ends the open array, or 0.
  std::size_t line_ = 1;
  std::size_t records_ = 0;
};

constexpr int kEdnDepthMax = 200;

Error not_edn(std::string_view why) {
  return {ErrorCode::invalid_argument, fmt::format("not EDN: {}", why)};
}

bool is_edn_blank(char c) {
  return c == ' ' || c == ',' || (c >= '\t' && c <= '\r');
}

bool ends_edn_token(char c) {
  return is_edn_blank(c) || c == '[' || c == ']' || c == '{' || c == '}' || c == '(' || c == ')' ||
         c == '"' || c == ';';
}

// Returns nothing for what JSON cannot write, such as the ratio 1/3 or the address 0x7f.
std::optional<json::value> edn_number(std::string_view token) {
  if (const auto small = parse_number<std::int64_t>(token)) return json::value(*small);
  if (token.starts_with('+')) token.remove_prefix(1);
  if (token.ends_with('N') || token.ends_with('M')) token.remove_suffix(1);
  auto exact = parse_line(token);
  return exact ? std::optional(*std::move(exact)) : std::nullopt;
}

// Two equal sets must become equal arrays.
void sort_edn_set(json::array& elements) {
  std::sort(elements.begin(), elements.end(), [](const json::value& a, const json::value& b) {
    if (a.is_int64() != b.is_int64()) return a.is_int64();
    return a.is_int64() ? a.get_int64() < b.get_int64() : text_of(a) < text_of(b);
  });
}

class EdnParser {
 public:
  explicit EdnParser(std::string_view& text) : text_(text) {}

  Result<void> skip_blanks(int depth) {
    while (!text_.empty()) {
      if (is_edn_blank(text_.front())) {
        text_.remove_prefix(1);
      } else if (text_.front() == ';') {
        text_.remove_prefix(std::min(text_.find('\n'), text_.size()));
      } else if (text_.starts_with("#_")) {
        text_.remove_prefix(2);
        TRY(value(depth + 1));
      } else {
        break;
      }
    }
    return {};
  }

  Result<json::value> value(int depth) {
    if (depth > kEdnDepthMax) {
      return not_edn(fmt::format("values are nested more than {} deep", kEdnDepthMax));
    }
    TRY(skip_blanks(depth));
    if (text_.empty()) return not_edn("the text ends in the middle of a value");
    switch (text_.front()) {
      case '[':
        return sequence(']', depth);
      case '(':
        return sequence(')', depth);
      case '{':
        return map(depth);
      case '"':
        return string();
      case '#':
        return dispatch(depth);
      case '^':
        text_.remove_prefix(1);
        TRY(value(depth + 1));
        return value(depth + 1);
      case ']':
      case ')':
      case '}':
        return not_edn(fmt::format("expected a value, found '{}'", text_.front()));
      default:
        return atom();
    }
  }

 private:
  Result<bool> take_closing(char bracket, int depth) {
    TRY(skip_blanks(depth));
    if (!text_.starts_with(bracket)) return false;
    text_.remove_prefix(1);
    return true;
  }

  Result<json::value> sequence(char closing, int depth) {
    text_.remove_prefix(1);
    json::array elements;
    elements.reserve(4);
    while (true) {
      TRY(const bool is_closed, take_closing(closing, depth));
      if (is_closed) return json::value(std::move(elements));
      TRY(json::value element, value(depth + 1));
      elements.push_back(std::move(element));
    }
  }

  Result<json::value> map(int depth) {
    text_.remove_prefix(1);
    json::object members(8);
    while (true) {
      TRY(const bool is_closed, take_closing('}', depth));
      if (is_closed) return json::value(std::move(members));
      TRY(const json::value key, value(depth + 1));
      TRY(json::value member, value(depth + 1));
      const std::string name = plain_text_of(key);
      if (!members.emplace(name, std::move(member)).second) {
        return not_edn(fmt::format("the key {} appears twice", name));
      }
    }
  }

  // Reads what begins with '#': a set, a regular expression, ##Inf and its like, or a tagged value.
  Result<json::value> dispatch(int depth) {
    text_.remove_prefix(1);
    if (text_.starts_with('{')) {
      TRY(json::value set, sequence('}', depth));
      sort_edn_set(set.get_array());
      return set;
    }
    if (text_.starts_with('#') || text_.starts_with('\'')) return atom();
    if (!text_.empty() && !ends_edn_token(text_.front())) token();
    return value(depth + 1);
  }

  Result<json::value> string() {
    std::size_t end = 1;
    while (end < text_.size() && text_[end] != '"') end += text_[end] == '\\' ? 2 : 1;
    if (end >= text_.size()) return not_edn("a string has no closing quote");
    const std::string_view with_quotes = text_.substr(0, end + 1);
    const std::string_view content = text_.substr(1, end - 1);
    text_.remove_prefix(end + 1);
    if (!content.contains('\\')) return string_value(content);
    // The escapes are those of JSON. A regular expression has others, and is kept as written.
    auto unescaped = parse_line(with_quotes);
    return unescaped ? *std::move(unescaped) : string_value(content);
  }

  Result<json::value> atom() {
    const std::string_view word = token();
    const char first = word.front();
    if (first == ':' || first == '\\') return string_value(word.substr(1));
    if (word == "nil") return json::value();
    if (word == "true" || word == "false") return json::value(word == "true");
    if ((first >= '0' && first <= '9') || first == '-' || first == '+') {
      if (auto number = edn_number(word)) return *std::move(number);
    }
    return string_value(word);
  }

  // REQUIRES: the text is not empty.
  std::string_view token() {
    // The character after a backslash may be a bracket or a quote.
    std::size_t end = text_.front() == '\\' && text_.size() > 1 ? 2 : 1;
    while (end < text_.size() && !ends_edn_token(text_[end])) ++end;
    const std::string_view word = text_.substr(0, end);
    text_.remove_prefix(end);
    return word;
  }

  std::string_view& text_;
};

}  // namespace

Result<void> read_records(std::string_view text, const std::string& file, const TakeRecord& take) {
  RecordCursor cursor(text);
  while (true) {
    const auto record = cursor.next();
    if (record && !record->has_value()) return {};
    const Result<void> taken = record ? take(**record, cursor.line()) : record.error();
    if (taken) continue;
    return Error{ErrorCode::invalid_argument,
                 fmt::format("{}:{}: {}", file, cursor.line(), taken.error().message)};
  }
}

bool is_jepsen_history(std::string_view text) {
  if (begins_like_edn(text)) return true;
  const auto first = RecordCursor(text).next();
  if (!first || !first->has_value()) return false;
  const json::object* fields = (*first)->if_object();
  return fields != nullptr && fields->contains("type") && !fields->contains("event");
}

Result<void> skip_edn_blanks(std::string_view& text) {
  return EdnParser(text).skip_blanks(0);
}

Result<json::value> take_edn(std::string_view& text) {
  return EdnParser(text).value(0);
}

}  // namespace keelson::checker
