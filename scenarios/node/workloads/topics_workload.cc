#include "scenarios/node/workloads/topics_workload.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/number.h"
#include "scenarios/node/clients/exchange.h"
#include "scenarios/node/clients/json_text.h"
#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

namespace {

constexpr const char* kTopicsOracle = "topics";

std::string name_with_kind(std::string_view name, bool is_fifo) {
  return fmt::format("{}{}", name, is_fifo ? ".fifo" : "");
}

std::string topic_parameter(bool is_fifo) {
  return "&TopicArn=arn:aws:sns:us-east-1:000000000000:" + name_with_kind("news", is_fifo);
}

}  // namespace

TopicsWorkload::TopicsWorkload(sim::World& world, Report& report)
    : StagedWorkload(
          world, {.interval = std::chrono::milliseconds(80), .patience = std::chrono::seconds(1)},
          report, "topics", "t") {}

Outcome TopicsWorkload::ask_sns(Client& client, const std::string& form) {
  std::size_t& node = client.protocol.node;
  const Exchange got = send_to_sns(client.env, world_, node, form,
                                   Deadline::in(client.env.clock, options_.patience));
  if (got.status == 0 || got.status >= 500) node = node % options_.nodes + 1;
  return got.outcome;
}

// Returns the body of the answer, or nothing unless the action has succeeded.
std::optional<std::string> TopicsWorkload::ask_sqs(Client& client, const std::string& action,
                                                   const std::string& body) {
  std::size_t& node = client.protocol.node;
  const Exchange got = send_request(client.env, {world_, node, kSqsPort},
                                    {"POST", "/", {{"X-Amz-Target", "AmazonSQS." + action}}, body},
                                    Deadline::in(client.env.clock, 3 * options_.patience));
  if (got.status == 0 || got.status >= 500) node = node % options_.nodes + 1;
  return got.status == 200 ? std::optional(got.response.body) : std::nullopt;
}

bool TopicsWorkload::set_up(Client& client) {
  client.env.scheduler.sleep_for(options_.interval);
  for (const bool is_fifo : {false, true}) {
    const std::string create = fmt::format(
        "CreateTopic&Name={}{}", name_with_kind("news", is_fifo),
        is_fifo ? "&Attributes.entry.1.key=FifoTopic&Attributes.entry.1.value=true" : "");
    if (ask_sns(client, create) != Outcome::ok) return false;
    for (const char* const name : {"left", "right"}) {
      const std::string queue = name_with_kind(name, is_fifo);
      const std::string request =
          fmt::format(R"({{"QueueName":"{}","Attributes":{{"VisibilityTimeout":"1"{}}}}})", queue,
                      is_fifo ? R"(,"FifoQueue":"true")" : "");
      if (!ask_sqs(client, "CreateQueue", request)) return false;
      const std::string subscribe = fmt::format(
          "Subscribe{}&Protocol=sqs&Endpoint=arn:aws:sqs:us-east-1:000000000000:{}"
          "&Attributes.entry.1.key=RawMessageDelivery&Attributes.entry.1.value=true",
          topic_parameter(is_fifo), queue);
      if (ask_sns(client, subscribe) != Outcome::ok) return false;
    }
  }
  return true;
}

void TopicsWorkload::work(Client& client) {
  const bool changes_node = client.chance.chance(200'000);
  if (changes_node) client.protocol.node = 1 + client.chance.choose(options_.nodes);
  const bool is_fifo = client.chance.chance(500'000);
  const std::uint64_t draw = client.chance.choose(10);
  const bool may_repeat = ages_ == nullptr;  // A leap of days would end the deduplication.
  if (draw == 9) {
    // This outdates the queue that the nodes have cached.
    ask_sqs(client, "TagQueue",
            fmt::format(R"({{"QueueUrl":"{}","Tags":{{"at":"{}"}}}})",
                        name_with_kind("left", is_fifo), publications_.size()));
  } else if (draw >= 6 && may_repeat && !publications_.empty() && publications_.back().is_fifo) {
    report_.reached("topics: a FIFO message was published again");
    publish(client, publications_.size() - 1);
  } else {
    publications_.push_back({.is_fifo = is_fifo, .begun = world_.now()});
    publish(client, publications_.size() - 1);
  }
}

void TopicsWorkload::publish(Client& client, std::size_t number) {
  const bool is_fifo = publications_[number].is_fifo;
  std::string form = fmt::format("Publish{}&Message={}", topic_parameter(is_fifo), number);
  if (is_fifo) form += fmt::format("&MessageGroupId=g&MessageDeduplicationId={}", number);
  const Outcome outcome = ask_sns(client, form);
  Publication& publication = publications_[number];
  if (outcome != Outcome::fail) publication.copies_max = 1;
  if (outcome == Outcome::ok) {
    publication.acknowledged = std::min(publication.acknowledged, world_.now());
  }
}

bool TopicsWorkload::look_at_all(Client& client) {
  // Publishes that their clients have given up end within the nodes' request timeout.
  client.env.scheduler.sleep_for(std::chrono::seconds(2));
  for (const char* const queue : {"left", "right", "left.fifo", "right.fifo"}) drain(client, queue);
  for (Publication& each : publications_) {
    each.may_have_expired =
        ages_ != nullptr && ages_->may_have_expired(each.begun, client.env.clock.wall_ms());
  }
  return true;
}

// A receive waits for longer than a lost answer hides messages.
void TopicsWorkload::drain(Client& client, const std::string& queue) {
  const std::string url = fmt::format(R"("QueueUrl":"{}")", queue);
  while (true) {
    const auto answer =
        ask_sqs(client, "ReceiveMessage",
                fmt::format(R"({{{},"MaxNumberOfMessages":10,"WaitTimeSeconds":2}})", url));
    const JsonText document(answer.value_or(""));
    if (document.json().empty()) {
      client.env.scheduler.sleep_for(options_.interval);
      continue;
    }
    if (document.elements("/Messages").empty()) return;
    for (const std::string& message : document.elements("/Messages")) {
      const auto text = [&](const char* name) { return document.text(message + "/" + name); };
      const auto number = parse_number<std::size_t>(text("Body"));
      if (!number || *number >= publications_.size()) {
        return fail(kTopicsOracle, "invented", queue + " has a message that no client published");
      }
      if (ids_[queue].insert(text("MessageId")).second) received_[queue].push_back(*number);
      ask_sqs(client, "DeleteMessage",
              fmt::format(R"({{{},"ReceiptHandle":"{}"}})", url, text("ReceiptHandle")));
    }
  }
}

void TopicsWorkload::check() {
  for (std::size_t number = 0; number < publications_.size(); ++number) check_copies(number);
  for (const char* const queue : {"left.fifo", "right.fifo"}) {
    check_order(queue);
    std::erase_if(received_[queue],
                  [this](std::size_t number) { return publications_[number].may_have_expired; });
  }
  if (received_["left.fifo"] != received_["right.fifo"]) {
    fail(kTopicsOracle, "orders differ", "the FIFO queues of one topic have different orders");
  }
}

void TopicsWorkload::check_copies(std::size_t number) {
  const Publication& publication = publications_[number];
  const auto copies_in = [&](const char* name) {
    return static_cast<std::size_t>(
        std::ranges::count(received_[name_with_kind(name, publication.is_fifo)], number));
  };
  const std::size_t left = copies_in("left");
  const std::size_t right = copies_in("right");
  const bool is_acknowledged = publication.acknowledged != sim::TrueTime::end();
  const bool is_missing = left != right || (is_acknowledged && left == 0);
  if (std::max(left, right) > publication.copies_max ||
      (is_missing && !publication.may_have_expired)) {
    fail(kTopicsOracle, "copies",
         fmt::format("message {} was {}acknowledged, and its queues have {} and {} copies", number,
                     is_acknowledged ? "" : "not ", left, right));
  }
  if (is_missing) return report_.reached("topics: a message outlived its retention");
  if (is_acknowledged) report_.reached("topics: a message reached both queues");
  if (!is_acknowledged && left > 0) report_.reached("topics: a publish of unknown outcome arrived");
}

void TopicsWorkload::check_order(const std::string& queue) {
  sim::TrueTime latest_begun;
  for (const std::size_t number : received_[queue]) {
    if (publications_[number].acknowledged < latest_begun) {
      fail(kTopicsOracle, "order",
           fmt::format("{} has message {} after one that was published later", queue, number));
    }
    latest_begun = std::max(latest_begun, publications_[number].begun);
  }
}

}  // namespace keelson::scenarios
