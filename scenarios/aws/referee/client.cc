// Tested by tests/scenarios/aws/test_referee.py.
#include "scenarios/aws/referee/client.h"

#include <fmt/format.h>

#include "core/base/number.h"
#include "scenarios/aws/simulated_aws.h"

namespace keelson::scenarios::referee {

namespace {

using namespace std::chrono_literals;

// The errors that any correct request can get, from the services' references.
struct AllowedError {
  int status;
  std::string_view name;  // The service, and the code.
};
constexpr AllowedError kAllowedErrors[] = {
    {500, "s3: InternalError"},
    {503, "s3: SlowDown"},
    {503, "s3: ServiceUnavailable"},
    {500, "dynamodb: InternalServerError"},
    {503, "dynamodb: ServiceUnavailable"},
    {400, "dynamodb: ThrottlingException"},
    {400, "dynamodb: RequestLimitExceeded"},
    {400, "dynamodb: ProvisionedThroughputExceededException"},
    {500, "sqs: InternalFailure"},
    {503, "sqs: ServiceUnavailable"},
    {400, "sqs: ThrottlingException"},
    {403, "sqs: RequestThrottled"},
    {500, "sns: InternalError"},
    {503, "sns: ServiceUnavailable"},
    {400, "sns: Throttling"}};

Answer parse_answer(const std::string& reply) {
  constexpr std::string_view kLength = "Content-Length: ";
  const std::size_t end = reply.find("\r\n\r\n");
  if (end == std::string::npos) return {};
  Answer answer{.status = parse_number<int>(reply.substr(9, 3)).value_or(0),
                .body = reply.substr(end + 4)};
  if (const std::size_t at = reply.find(kLength); at < end) {
    const std::size_t from = at + kLength.size();
    answer.is_cut =
        reply.substr(from, reply.find('\r', at) - from) != std::to_string(answer.body.size());
  }
  return answer;
}

std::string json_head(std::string_view api, std::string_view operation) {
  return fmt::format(
      "POST / HTTP/1.0\r\nContent-Type: application/x-amz-json-1.0\r\nX-Amz-Target: {}.{}\r\n", api,
      operation);
}

}  // namespace

Client::Client(RunContext& context, Env& env, std::string region)
    : context_(context),
      env_(env),
      region_(std::move(region)),
      stream_(context.choices.stream("referee/" + region_)) {}

void Client::begin_step() {
  constexpr Duration kPauses[] = {300ms, 1s, 3s, 6s, 12s};
  if (roll(8) == 1) sleep(sim::pick(stream_, kPauses));
  is_true_ = roll(5) == 1;
  step_began_ = now();
}

Answer Client::s3(std::string_view method, const std::string& target, const std::string& body,
                  const std::string& headers) {
  return send("s3", fmt::format("{} {} HTTP/1.0\r\n{}", method, target, headers), body);
}

Answer Client::dynamodb(std::string_view operation, const std::string& members) {
  return send("dynamodb", json_head("DynamoDB_20120810", operation), "{" + members + "}");
}

Answer Client::sqs(std::string_view operation, const std::string& members) {
  return send("sqs", json_head("AmazonSQS", operation), "{" + members + "}");
}

Answer Client::sns(const std::string& form) {
  return send("sns", "POST / HTTP/1.0\r\nContent-Type: application/x-www-form-urlencoded\r\n",
              "Version=2010-03-31&" + form);
}

Answer Client::send(std::string_view service, const std::string& head, const std::string& body) {
  last_exchange_ = fmt::format("\n  the request, {} faults, in {}: {}{}",
                               is_true_ ? "without" : "with", region_, head, body);
  std::erase(last_exchange_, '\r');
  Answer answer = parse_answer(round_trip(
      fmt::format("{}Host: aws:{}\r\nAuthorization: AWS4-HMAC-SHA256 "
                  "Credential=k/20260101/{}/{}/aws4_request\r\nContent-Length: {}\r\n\r\n{}",
                  head, is_true_ ? kAwsTruePort : kAwsPort, region_, service, body.size(), body)));
  last_exchange_ += fmt::format("\n  the answer: {} {}", answer.status, answer.body);
  classify(service, answer);
  require(!answer.says(fmt::format("aws:{}", kAwsTruePort)), "no URL leads to the true address");
  context_.report.count("requests");
  return answer;
}

std::string Client::round_trip(const std::string& request) {
  constexpr Duration kLongestPoll = 5s;
  const Deadline deadline{now() + kSettledWithin + kLongestPoll};
  const auto connection =
      env_.network.connect(fmt::format("aws:{}", is_true_ ? kAwsTruePort : kAwsPort), deadline);
  std::string reply;
  if (!connection || !(*connection)->write(request, deadline)) return reply;
  for (std::string piece(4096, '\0');;) {
    const Instant since = now();
    const Result<std::size_t> count = (*connection)->read(piece, deadline);
    require(now() < deadline.at, "a request ends within a minute");
    if (!count || *count == 0) return reply;
    allow(now() - since > kLongestPoll + 1s, reply.empty() ? "an answer is slow" : "a body stalls");
    reply.append(piece, 0, *count);
  }
}

void Client::classify(std::string_view service, Answer& answer) {
  if (allow(answer.status == 0, "a request gets no answer")) return;
  answer.kind = Answer::Kind::definite;
  for (const auto& [status, name] : kAllowedErrors) {
    const bool is_it = status == answer.status && name.starts_with(service) &&
                       answer.says(name.substr(name.find(' ') + 1));
    if (allow(is_it, name))
      answer.kind = status == 500 ? Answer::Kind::unknown : Answer::Kind::refused;
  }
  refusals_in_a_row_ = answer.kind == Answer::Kind::refused ? refusals_in_a_row_ + 1 : 0;
  allow(refusals_in_a_row_ == 6, "a service refuses everything for a while");
}

void Client::require(bool holds, std::string_view rule) {
  if (!holds)
    context_.fail("referee", rule, fmt::format("this does not hold: {}{}", rule, last_exchange_));
}

bool Client::allow(bool occurs, std::string_view answer) {
  if (occurs && is_true_) require(false, fmt::format("only with faults, {}", answer));
  return observe(occurs, answer);
}

bool Client::observe(bool occurs, std::string_view answer) {
  context_.report.count(answer, occurs ? 1 : 0);
  return occurs;
}

bool Client::succeeded(const Answer& answer) {
  require(answer.is_ok() || !answer.is_definite(), "a correct request gets only errors that pass");
  return answer.is_ok();
}

}  // namespace keelson::scenarios::referee
