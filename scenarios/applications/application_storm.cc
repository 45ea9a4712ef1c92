// Tested by tests/tools/gtest/test_applications.py and test_sdk.py.
#include "scenarios/applications/application_storm.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/aws_faults/call.h"
#include "core/base/check.h"
#include "core/base/text.h"
#include "scenarios/applications/aws_gateway.h"
#include "scenarios/applications/ordinary_code.h"
#include "scenarios/base/test_events.h"
#include "scenarios/node/clients/s3_signing.h"
#include "scenarios/node/storms/parts/draft.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::scenarios {

namespace {

std::string header_of(const HttpRequest& request, std::string_view name) {
  const auto found =
      std::ranges::find_if(request.headers, [&](auto& each) { return each.has_name(name); });
  return found == request.headers.end() ? "" : found->value;
}

aws_faults::Call call_of(const HttpRequest& request) {
  api::HttpRequest parsed;
  parsed.method = request.method;
  parsed.set_target(request.target);
  for (const HttpField& field : request.headers) parsed.headers.add(field.name, field.value);
  parsed.body = request.body;
  return aws_faults::parse_call(parsed, {aws_faults::kS3Domain});
}

// Returns the first bytes of an object, without the framing that an SDK may have given them.
std::string say_object(const HttpRequest& request) {
  constexpr std::size_t kBytesShown = 100;
  std::string_view bytes = request.body;
  if (header_of(request, "Content-Encoding").contains("aws-chunked")) {
    bytes.remove_prefix(std::min(bytes.find('\n') + 1, bytes.size()));
    bytes = request.body.starts_with("0") ? "" : bytes.substr(0, bytes.find("\r\n0"));
  }
  if (bytes.empty()) return "";
  return fmt::format(" \"{}{}\"", bytes.substr(0, kBytesShown),
                     bytes.size() > kBytesShown ? "..." : "");
}

// An SDK may indent its JSON. A tab or a line end within a string is always escaped.
std::string on_one_line(std::string json) {
  std::erase_if(json, [](char each) { return each == '\t' || each == '\n'; });
  return json;
}

std::string say_arguments(const aws_faults::Call& call, const HttpRequest& request) {
  if (!call.document.empty()) return on_one_line(call.document);
  if (call.service == aws_faults::Service::sns) return request.body;
  std::string text = std::string(without_margins(call.label().substr(call.operation.size())));
  text += say_object(request);
  for (const char* const name : {"If-Match", "If-None-Match", "Range"}) {
    if (const std::string value = header_of(request, name); !value.empty())
      text += fmt::format(", {}: {}", name, value);
  }
  return text;
}

int port_of(aws_faults::Service service) {
  using enum aws_faults::Service;
  if (service == dynamodb) return kDynamodbPort;
  return service == sqs || service == sns ? kSqsPort : kS3Port;
}

// A client library leaves this framing to the layer that we replace.
void frame_chunks(HttpRequest& request) {
  if (header_of(request, "Transfer-Encoding").empty()) return;
  const std::string chunk = fmt::format("{:x}\r\n{}\r\n", request.body.size(), request.body);
  request.body = (request.body.empty() ? "" : chunk) + "0\r\n\r\n";
}

// Without credentials no signature is checked, so the request can be what AWS would take it for.
// Keelson would recognize a retry by the SDK's headers, and AWS does not.
void make_it_like_aws(HttpRequest& request, const aws_faults::Call& call) {
  std::erase_if(request.headers, [](const HttpField& field) {
    const std::string name = to_lower(field.name);
    return name.starts_with("amz-sdk-") || name.starts_with("aws-sdk-") || name == "host";
  });
  request.headers.push_back({"Host", std::string(call.http.headers.get("Host"))});
}

}  // namespace

struct ApplicationStorm::Parts {
  AwsWishes wishes;
  std::unique_ptr<OrdinaryCode> ordinary_code = {};
  std::unique_ptr<AwsGateway> gateway = {};
  std::vector<std::unique_ptr<AnyModelHistory>> histories = {};
};

ApplicationStorm::ApplicationStorm(RunContext& context, const ClusterOptions& options,
                                   MakePlan make_plan)
    : UserStorm(context, AwsWishes(options).rest_of(options), std::move(make_plan)),
      context_(context),
      parts_(new Parts{AwsWishes(options)}) {}

ApplicationStorm::~ApplicationStorm() = default;

S3Keys ApplicationStorm::aws_keys() {
  draw_only_if_named("keys");  // The application may sign with keys of its own.
  return {kRootKey, kRootSecret};
}

HttpReply ApplicationStorm::send_http(HttpRequest request, Duration patience) {
  ClusterClient* const client = calling_client();
  const std::string address = header_of(request, "Host");
  if (client == nullptr)
    misuse(fmt::format("only a client or a service can send a request, such as this one to '{}'",
                       address));
  const std::string host = to_lower(address.substr(0, address.find(':')));
  const bool is_signed = header_of(request, "Authorization").starts_with("AWS") ||
                         request.target.contains("X-Amz-Signature=");
  if (!is_signed && !client->machines_of(host).empty()) {
    frame_chunks(request);
    return client->http(host + address.substr(host.size()), request, patience);
  }
  if (!is_signed && !host.ends_with(".amazonaws.com"))
    misuse(
        fmt::format("{} has sent a request to '{}', which is neither AWS nor a machine of the test",
                    client->name(), address));
  const aws_faults::Call call = call_of(request);
  AwsRequest aws{.http = {},
                 .port = port_of(call.service),
                 .is_write = call.is_write,
                 .operation = call.operation,
                 .arguments = say_arguments(call, request),
                 .json = call.document};
  if (!Cluster::client_access(context_.world).keys) make_it_like_aws(request, call);
  frame_chunks(request);
  aws.http = std::move(request);
  return client->aws(aws, patience);
}

void ApplicationStorm::add_history(std::unique_ptr<AnyModelHistory> history) {
  parts_->histories.push_back(std::move(history));
}

void ApplicationStorm::prepare(StormDraft& draft) {
  draft.configure([](NodeConfig& config) {
    config.s3_domains.insert(config.s3_domains.end(), {aws_faults::kS3Domain, kRegionalS3Domain});
  });
  const sim::TripwireLifted lifted;  // OpenSSL may load its configuration.
  parts_->ordinary_code = std::make_unique<OrdinaryCode>(
      context_, OrdinaryCode::Clients{[this] { return calling_client(); },
                                      [this] { return is_client_running(); }});
}

Address ApplicationStorm::open_gateway(Storm& storm) {
  if (parts_->wishes.faults.empty()) return {};
  parts_->gateway = std::make_unique<AwsGateway>(storm, parts_->wishes, *call_sites());
  return AwsGateway::address();
}

void ApplicationStorm::before_final_scripts() {
  if (parts_->gateway) parts_->gateway->settle();
}

void ApplicationStorm::after_run() {
  {
    const sim::TripwireLifted lifted;
    parts_->ordinary_code.reset();  // The test may go on with another storm.
  }
  if (context_.report.failed()) return;
  if (parts_->gateway && !is_explored()) parts_->gateway->count_faults(counts());
  if (parts_->gateway && is_explored())
    context_.report.warn("the search of all placements has none of the faults of AWS");
  for (const auto& history : parts_->histories) {
    const bool fits = history->check(context_);
    counts()[concat({kCountOfMark, "a history fits the model"})] += fits ? 1 : 0;
  }
}

}  // namespace keelson::scenarios
