// A client of AWS's JSON protocol, which DynamoDB and SQS speak, for fibers of simulated client
// machines. As SDKs do, it sends a request again, under the same invocation id, until it has an
// answer; unlike them, it goes to another node each time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "core/runtime/env.h"
#include "scenarios/base/history.h"
#include "scenarios/programs/protocols/http/http_client.h"
#include "sim/choices.h"
#include "sim/machine.h"

namespace keelson::scenarios {

// What one service has otherwise than another.
struct AwsJsonService {
  int port;
  std::string_view target_prefix;      // "AmazonSQS.", before the operation's name.
  std::string_view content_type = {};  // Empty: requests have none.
  bool is_told_attempts = false;       // By amz-sdk-request, as SDKs count them.
  bool has_checksums = false;          // Answers have x-amz-crc32.
};

struct AwsJsonRequest {
  std::string_view operation;  // "SendMessage"
  std::string body;
  // Whether nodes know a second copy by its invocation id, or it does no harm. If not, the request
  // is sent again only if surely no node has received it.
  bool may_repeat = false;
  Duration wait{0};  // For how long the node may keep it before it answers.
};

struct AwsJsonAnswer {
  // ok: it was answered, be it by a refusal; fail and unknown: there was no answer in time.
  Outcome outcome = Outcome::unknown;
  std::string error = {};  // "ConditionalCheckFailedException"; empty: none.
  Bytes body = {};
  std::uint64_t sendings = 0;  // That may have had an effect.
  Duration took{0};            // Of the last one, by the client's clock.
  std::string violation = {};  // What is wrong with the answer itself.

  bool is_done() const { return outcome == Outcome::ok && error.empty(); }
};

class AwsJsonClient {
 public:
  // The references outlive it. Sometimes, as `chance` has it, the first answer is not waited for.
  AwsJsonClient(Env& env, sim::Machine& machine, sim::ChoiceStream& chance, std::size_t nodes,
                const AwsJsonService& service);

  AwsJsonAnswer ask(const AwsJsonRequest& request, Duration patience);

  // The next request goes to another node than the last one.
  void move_on() { node_ = 1 + node_ % nodes_; }
  void move_to(std::size_t node) { node_ = node; }
  // Also repeats an abandoned request at once from now on, so that its two sendings race.
  void race_at(std::size_t node) {
    node_ = node;
    is_racing_ = true;
  }
  // Names the last sending that got no final answer, and says what it got.
  const std::string& last_failure() const { return last_failure_; }

 private:
  HttpRequest encode(const AwsJsonRequest& request, const std::string& invocation,
                     int attempt) const;
  // One sending. False: nobody knows yet how it ended, or nothing was done.
  bool is_answered(const CallResult& result, AwsJsonAnswer& answer) const;

  Env& env_;
  sim::Machine& machine_;
  sim::ChoiceStream& chance_;
  const std::size_t nodes_;
  const AwsJsonService service_;
  std::size_t node_ = 1;
  bool is_racing_ = false;
  std::string last_failure_;
  std::map<std::size_t, std::unique_ptr<HttpClient>> connections_;
};

}  // namespace keelson::scenarios
