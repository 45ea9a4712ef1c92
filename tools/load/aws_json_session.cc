// Tested by tests/tools/keelson_bench_test.py.
#include "tools/load/aws_json_session.h"

#include <fmt/format.h>

#include <utility>

#include "core/base/check.h"
#include "tools/load/http_answer.h"

namespace keelson::load {

void AwsJsonSession::begin(std::size_t client, const Operation& operation) {
  CHECK(!client_);
  client_ = client;
  is_probe_ = operation.act == Act::probe;
  if (is_probe_) {
    fmt::format_to(std::back_inserter(out()), "GET {} HTTP/1.1\r\nHost: {}\r\n\r\n",
                   kind().probe_path, address());
    return;
  }
  request_.clear();
  go_on(compose(operation));
}

void AwsJsonSession::go_on(std::string_view action) {
  const auto into = std::back_inserter(out());
  fmt::format_to(into, "POST / HTTP/1.1\r\n");
  api::HttpHeaders headers = {{"Host", address()},
                              {"Content-Type", "application/x-amz-json-1.0"},
                              {"X-Amz-Target", fmt::format("{}{}", service_.target, action)},
                              {"amz-sdk-invocation-id", next_token()}};
  if (kind().signing) sign_fields(headers);
  for (const auto& [name, content] : headers) fmt::format_to(into, "{}: {}\r\n", name, content);
  fmt::format_to(into, "Content-Length: {}\r\n\r\n{}", request_.size(), request_);
}

void AwsJsonSession::sign_fields(api::HttpHeaders& headers) {
  api::HttpRequest request;
  request.method = "POST";
  request.set_target("/");
  request.headers = std::move(headers);
  request.body = request_;
  sign(request, service_.name);
  headers = std::move(request.headers);
}

std::optional<std::size_t> AwsJsonSession::take(BytesView bytes) {
  const auto end = bytes.find("\r\n\r\n");
  if (end == BytesView::npos) return 0;
  if (!client_) return std::nullopt;
  const auto head = parse_answer_head(bytes.substr(0, end + 4));
  if (!head) return std::nullopt;
  const std::size_t size = end + 4 + head->body_bytes;
  if (bytes.size() < size) return 0;
  const auto status =
      is_probe_ ? head->status : judge(head->status, bytes.substr(end + 4, head->body_bytes));
  if (head->is_last) hear_last();
  if (status) answer(*std::exchange(client_, std::nullopt), *status);
  return size;
}

void AwsJsonSession::give_up() {
  if (client_) answer(*std::exchange(client_, std::nullopt), kConnectionLost);
}

// Of the characters in values the backslash alone is written in another way in JSON.
void AwsJsonSession::add_value(const Value& value) {
  const std::string text = value.whole();
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t end = text.find('\\', at);
    request_.append(text, at, end - at);
    if (end == std::string::npos) return;
    request_ += R"(\\)";
    at = end + 1;
  }
}

bool AwsJsonSession::is_value(BytesView json, const Expected& expected) {
  BodyCheck check(expected);
  for (std::size_t at = 0; at < json.size();) {
    const std::size_t end = json.find('\\', at);
    check.take(json.substr(at, end - at));
    if (end == BytesView::npos) break;
    if (json.substr(end, 2) != R"(\\)") return false;
    check.take(json.substr(end, 1));
    at = end + 2;
  }
  return check.is_good();
}

std::string AwsJsonSession::next_token() {
  return fmt::format("{:08x}-{:016x}-{:08x}", number(), began_, ++requests_);
}

}  // namespace keelson::load
