// Tested by tests/tools/keelson_bench_test.py.
#include "tools/load/http_answer.h"

#include <charconv>

#include "core/http/http.h"

namespace keelson::load {

namespace {

// Returns the value if the line is a field of this name.
std::optional<BytesView> value_of_field(BytesView line, BytesView name) {
  const bool is_named = line.size() > name.size() && line[name.size()] == ':' &&
                        api::equal_without_case(line.substr(0, name.size()), name);
  return is_named ? std::optional(api::trim(line.substr(name.size() + 1))) : std::nullopt;
}

bool parse_number(BytesView text, auto& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

}  // namespace

std::optional<AnswerHead> parse_answer_head(BytesView text) {
  AnswerHead head;
  if (!text.starts_with("HTTP/1.1 ") || text.size() < 12 ||
      !parse_number(text.substr(9, 3), head.status)) {
    return std::nullopt;
  }
  std::optional<BytesView> length;
  std::optional<BytesView> connection;
  for (std::size_t end = text.find("\r\n"); end != BytesView::npos;) {
    text.remove_prefix(end + 2);
    end = text.find("\r\n");
    if (!length) length = value_of_field(text.substr(0, end), "Content-Length");
    if (!connection) connection = value_of_field(text.substr(0, end), "Connection");
  }
  const bool has_body = head.status != 204 && head.status != 304;
  if (has_body && !parse_number(length.value_or(""), head.body_bytes)) return std::nullopt;
  head.is_last = connection && api::equal_without_case(*connection, "close");
  return head;
}

}  // namespace keelson::load
