// Tested by tests/tools/gtest/test_clients.py.
#include "scenarios/node/clients/long_polls.h"

#include <algorithm>

#include "core/base/number.h"
#include "scenarios/node/clients/json_text.h"

namespace keelson::scenarios {

namespace {

// SQS refuses any other value at once.
Duration poll_time_in(const std::string& seconds) {
  constexpr std::uint64_t kSecondsMax = 20;
  const std::uint64_t asked = parse_number(seconds).value_or(0);
  return std::chrono::seconds(asked <= kSecondsMax ? asked : 0);
}

}  // namespace

Duration LongPolls::wait_of(std::string_view operation, const std::string& json) {
  const bool receives = operation == "ReceiveMessage";
  if (!receives && operation != "CreateQueue" && operation != "SetQueueAttributes") return {};
  const JsonText request(json);
  const std::string url = request.text(operation == "CreateQueue" ? "/QueueName" : "/QueueUrl");
  Duration& of_queue = waits_by_queue_[url.substr(url.rfind('/') + 1)];
  if (receives) {
    const std::string own = request.text("/WaitTimeSeconds");
    return own.empty() ? of_queue : poll_time_in(own);
  }
  const std::string given = request.text("/Attributes/ReceiveMessageWaitTimeSeconds");
  of_queue = std::max(of_queue, poll_time_in(given));
  return {};
}

}  // namespace keelson::scenarios
