// Each request has a connection of its own and is sent as HTTP/1.0, so a reply is never chunked and
// ends with the stream. Tested by tests/real/aws_faults/test_faults.py.
#include "core/aws_faults/upstream.h"

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

#include "core/base/check.h"
#include "core/base/number.h"
#include "core/base/text.h"
#include "core/http/http_parser.h"

namespace keelson::aws_faults {

namespace {

// Stands for the body that a reply to HEAD describes. The server never reads it.
class LengthOnly : public api::BodySource {
 public:
  explicit LengthOnly(std::uint64_t size) : size_(size) {}
  std::optional<std::uint64_t> size() const override { return size_; }
  Result<Bytes> next(Deadline) override { return Bytes(); }

 private:
  const std::uint64_t size_;
};

bool is_hop_by_hop(std::string_view name) {
  constexpr std::string_view kNames[] = {"Connection", "Content-Length", "Expect", "Keep-Alive",
                                         "Transfer-Encoding"};
  return std::ranges::any_of(kNames,
                             [&](auto each) { return api::equal_without_case(each, name); });
}

std::string head_of(const api::HttpRequest& request) {
  std::string head = request.method + " " + request.raw_path;
  if (!request.query.empty()) head += "?" + request.query;
  head += " HTTP/1.0\r\n";
  for (const auto& [name, value] : request.headers) {
    if (!is_hop_by_hop(name)) head += name + ": " + value + "\r\n";
  }
  if (!request.body.empty() || request.headers.find("Content-Length") != nullptr ||
      request.headers.find("Transfer-Encoding") != nullptr) {
    head += "Content-Length: " + std::to_string(request.body.size()) + "\r\n";
  }
  return head + "\r\n";
}

Result<Bytes> read_to_end(Connection& connection) {
  constexpr std::size_t kPieceBytes = 16 << 10;
  Bytes all;
  while (true) {
    const std::size_t size = all.size();
    all.resize(size + kPieceBytes);
    TRY(const std::size_t count, connection.read({&all[size], kPieceBytes}, Deadline::never()));
    all.resize(size + count);
    if (count == 0) return all;
  }
}

Result<api::HttpResponse> parse_reply(BytesView bytes, bool is_for_head) {
  api::HttpResponseParser parser;
  parser.reset(is_for_head);
  parser.put(bytes);
  if (!parser.error()) parser.put_end();
  if (parser.error()) return Error{ErrorCode::connection_lost, "the reply is incomplete"};
  api::HttpResponse reply = std::move(parser.response());
  const auto length = parse_number(reply.headers.get("Content-Length"));
  if (length && is_for_head) reply.source = std::make_unique<LengthOnly>(*length);
  for (const auto& [name, value] : std::exchange(reply.headers, {})) {
    if (!is_hop_by_hop(name) && name != "Date") reply.headers.add(name, value);
  }
  return reply;
}

Result<api::HttpResponse> round_trip(Connection& connection, const api::HttpRequest& request) {
  TRY(connection.write(head_of(request), Deadline::never()));
  // The node may refuse a request before it has read the body.
  if (!request.body.empty()) (void)connection.write(request.body, Deadline::never());
  TRY(const Bytes bytes, read_to_end(connection));
  return parse_reply(bytes, request.is("HEAD"));
}

// The fiber of a try is killed if its client gives up, and that also speaks against the node.
struct TryOfNode {
  ~TryOfNode() {
    if (!has_succeeded && preferred == used) preferred = (used + 1) % nodes;
  }

  std::size_t& preferred;
  const std::size_t nodes;
  const std::size_t used = preferred;
  bool has_succeeded = false;
};

}  // namespace

api::HttpResponse Upstream::send(const api::HttpRequest& request) const {
  constexpr auto kTimeToConnect = std::chrono::milliseconds(200);
  for (std::size_t tries = 1;; ++tries) {
    TryOfNode one{preferred_, addresses_.size()};
    const bool is_last = tries == addresses_.size();
    const auto connection = network_.connect(
        addresses_[one.used], is_last ? Deadline::never() : Deadline::in(clock_, kTimeToConnect));
    if (!connection && !is_last) continue;
    auto reply = connection ? round_trip(**connection, request) : connection.error();
    one.has_succeeded = reply && reply->status < 500;
    if (reply) return *std::move(reply);
    return api::json_error(503, "ServiceUnavailable", reply.error().message);
  }
}

api::HttpResponse Upstream::ask(const Call& call, std::string_view operation,
                                const boost::json::object& document) const {
  CHECK(call.service == Service::dynamodb || call.service == Service::sqs);
  std::string prefix = call.service == Service::sqs ? "AmazonSQS." : "DynamoDB_20120810.";
  if (operation == "GetRecords" || operation == "ListStreams" || operation == "DescribeStream") {
    prefix = "DynamoDBStreams_20120810.";
  }
  api::HttpRequest request;
  request.method = "POST";
  request.raw_path = call.http.raw_path;  // The query protocol may name the queue there.
  request.headers = call.http.headers;
  request.body = boost::json::serialize(document);
  remove_headers(request, {"content-", "x-amz-target"});
  if (!call.is(operation)) remove_headers(request, {"amz-sdk-", "aws-sdk-"});
  request.headers.add("Content-Type", "application/x-amz-json-1.0");
  request.headers.add("X-Amz-Target", prefix + std::string(operation));
  return send(request);
}

void remove_headers(api::HttpRequest& request, std::initializer_list<std::string_view> beginnings) {
  api::HttpHeaders kept;
  for (const auto& field : request.headers) {
    const std::string name = to_lower(field.name);
    if (std::ranges::none_of(beginnings, [&](auto each) { return name.starts_with(each); })) {
      kept.add(field.name, field.value);
    }
  }
  request.headers = std::move(kept);
}

std::string encode_parameters(const std::vector<api::QueryParameter>& parameters) {
  std::string text;
  for (const api::QueryParameter& parameter : parameters) {
    if (!text.empty()) text += '&';
    text += api::percent_encode(parameter.name);
    if (parameter.has_value) text += "=" + api::percent_encode(parameter.value);
  }
  return text;
}

}  // namespace keelson::aws_faults
