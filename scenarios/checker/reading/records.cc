// Tested by tests/scenarios/checker/records_test.cc.
#include "scenarios/checker/reading/records.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "core/base/text.h"
#include "scenarios/checker/reading/edn.h"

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
        is_one_line_(without_margins(text).find('\n') == std::string_view::npos) {}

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

}  // namespace keelson::checker
