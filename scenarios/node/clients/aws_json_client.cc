// Tested by the scenarios of DynamoDB and SQS.
#include "scenarios/node/clients/aws_json_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/digest/checksums.h"
#include "core/kv/tokens.h"
#include "scenarios/node/clients/exchange.h"
#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

constexpr Duration kAttemptTime = milliseconds(1500);
constexpr Duration kBetweenAttempts = milliseconds(20);
constexpr std::uint32_t kLeavesPerMillion = 60'000;

// "QueueDoesNotExist" of {"__type":"com.amazonaws.sqs#QueueDoesNotExist",…}.
std::string error_type_of(const Bytes& body) {
  const std::size_t begin = body.find('#');
  const std::size_t end = body.find('"', begin);
  if (!body.starts_with("{\"__type\":\"") || end == Bytes::npos) return {};
  return body.substr(begin + 1, end - begin - 1);
}

// These writes are recognized only while their group's ring has their token.
bool may_be_forgotten(std::string_view operation) {
  constexpr std::string_view kByRing[] = {
      "PutItem",     "DeleteItem",       "BatchWriteItem",       "ExecuteStatement",
      "SendMessage", "SendMessageBatch", "BatchExecuteStatement"};
  return std::ranges::count(kByRing, operation) > 0 &&
         KnobSource::wants_small(kv::kTokensRemembered.name);
}

}  // namespace

AwsJsonClient::AwsJsonClient(Env& env, sim::Machine& machine, sim::ChoiceStream& chance,
                             std::size_t nodes, const AwsJsonService& service)
    : env_(env), machine_(machine), chance_(chance), nodes_(nodes), service_(service) {}

AwsJsonAnswer AwsJsonClient::ask(const AwsJsonRequest& request, Duration patience) {
  const Deadline deadline = Deadline::in(env_.clock, patience);
  const std::string invocation = to_hex(env_.random.identifier());
  AwsJsonAnswer answer;
  Manners manners;
  const bool is_retry_unsafe =
      may_be_forgotten(request.operation) || !Cluster::client_access(machine_.world()).may_retry;
  if (chance_.chance(kLeavesPerMillion) && !is_retry_unsafe) manners.kind = Manners::Kind::leave;
  for (int attempt = 1;; ++attempt) {
    const Instant sent = env_.clock.now();
    bool is_over = false;
    const auto read = [&](Exchange& got) {
      is_over = is_answered(got, answer);
      got.outcome = is_over ? answer.outcome : Outcome::unknown;
      return is_over ? answer.body : got.why;
    };
    const Exchange result = send_request(
        env_, {machine_.world(), node_, service_.port}, encode(request, invocation, attempt),
        Deadline{std::min(deadline.at, sent + kAttemptTime + request.wait)},
        {std::exchange(manners, {}), &connections_[node_],
         fmt::format("{} {}", request.operation, request.body), read});
    answer.took = env_.clock.now() - sent;
    if (is_over) return answer;
    // An attempt that the deadline has cut short must not hide the answer before it.
    if (attempt > 1 && env_.clock.now() >= deadline.at) {
      move_on();
      break;
    }
    last_failure_ =
        fmt::format("{} {:.200} at n{} got {}", request.operation, request.body, node_,
                    result.end == CallResult::End::answered ? result.response.body
                                                            : "no whole answer: " + result.why);
    move_on();
    const bool may_go_on = (request.may_repeat && !is_retry_unsafe) || answer.sendings == 0;
    if (!may_go_on || env_.clock.now() + kBetweenAttempts >= deadline.at) break;
    if (!is_racing_ || attempt > 1) env_.scheduler.sleep_for(kBetweenAttempts);
  }
  answer.error.clear();
  answer.outcome = answer.sendings == 0 ? Outcome::fail : Outcome::unknown;
  return answer;
}

HttpRequest AwsJsonClient::encode(const AwsJsonRequest& request, const std::string& invocation,
                                  int attempt) const {
  HttpRequest encoded{.method = "POST", .target = "/", .headers = {}, .body = request.body};
  if (!service_.content_type.empty()) {
    encoded.headers.push_back({"Content-Type", std::string(service_.content_type)});
  }
  // An operation of another API on the same listener brings its own prefix.
  const bool has_prefix = request.operation.contains('.');
  const std::string_view prefix = has_prefix ? "" : service_.target_prefix;
  encoded.headers.push_back({"X-Amz-Target", fmt::format("{}{}", prefix, request.operation)});
  // The node treats the first attempts of the SDK for PHP in another way, so half of the calls have
  // its spelling.
  const bool is_php = service_.is_told_attempts && hash64(invocation) % 2 == 1;
  encoded.headers.push_back(
      {is_php ? "aws-sdk-invocation-id" : "amz-sdk-invocation-id", invocation});
  if (service_.is_told_attempts) {
    encoded.headers.push_back({"amz-sdk-request", fmt::format("attempt={}; max=99", attempt)});
  }
  return encoded;
}

bool AwsJsonClient::is_answered(const CallResult& result, AwsJsonAnswer& answer) const {
  if (result.end == CallResult::End::never_sent) return false;
  ++answer.sendings;
  if (result.end == CallResult::End::malformed) {
    answer.violation = "not HTTP/1.1: " + result.why;
    return true;
  }
  const HttpResponse& response = result.response;
  if (result.end != CallResult::End::answered || response.status >= 500) return false;
  const std::string* const crc = response.header("x-amz-crc32");
  if (service_.has_checksums &&
      (crc == nullptr || *crc != std::to_string(api::crc32(response.body)))) {
    answer.violation = "x-amz-crc32 is not that of the body";
  }
  answer.error = response.status == 200 ? "" : error_type_of(response.body);
  if (response.status != 200 && answer.error.empty()) {
    answer.violation = fmt::format("{} without a type: {}", response.status, response.body);
  }
  // The node gives only the first of these. The simulated AWS gives them all.
  for (const char* const passing :
       {"ThrottlingException", "ProvisionedThroughputExceededException", "RequestLimitExceeded",
        "RequestThrottled", "TransactionInProgressException"}) {
    if (answer.error != passing) continue;
    --answer.sendings;  // It promises that nothing was done.
    return false;
  }
  answer.outcome = Outcome::ok;
  answer.body = response.body;
  return true;
}

}  // namespace keelson::scenarios
