// The body of each message is a number of its own.
// Tested by tests/scenarios/aws/test_referee.py.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <set>

#include "core/base/number.h"
#include "scenarios/aws/referee/models.h"

namespace keelson::scenarios::referee {

namespace json = boost::json;

namespace {

using namespace std::chrono_literals;

constexpr Duration kVisibilityTimeout = 4s;
constexpr Duration kArrivesWithin = 5s;
constexpr Duration kClockMargin = 100ms;

int number_at(const json::value& owner, const char* name) {
  return parse_number<int>(owner.at(name).as_string().c_str()).value_or(-1);
}

// Returns true if the answer lists this entry of a batch there, in JSON or in XML.
bool lists_entry(const Answer& answer, const std::string& list, int id) {
  if (answer.body.starts_with('<')) {
    const std::size_t at = answer.body.find(fmt::format("<Id>{}<", id));
    return answer.body.find("<" + list + ">") < at && at < answer.body.find("</" + list + ">");
  }
  const json::value result = json::parse(answer.body);
  const json::value* const entries = result.as_object().if_contains(list);
  return entries != nullptr &&
         std::ranges::any_of(entries->as_array(),
                             [&](const json::value& each) { return number_at(each, "Id") == id; });
}

class QueueModel final : public Model {
 public:
  explicit QueueModel(Client& client)
      : client_(client),
        is_fifo_(client.roll(4) == 1),
        name_(is_fifo_ ? "jobs.fifo" : "jobs"),
        on_queue_(fmt::format(R"("QueueUrl":"http://aws/000000000000/{}")", name_)),
        on_topic_(fmt::format("TopicArn=arn:aws:sns:{}:000000000000:news", client.region())) {
    client_.succeeded(create());
    if (is_fifo_) return;
    client_.succeeded(client_.sns("Action=CreateTopic&Name=news"));
    client_.succeeded(client_.sns(
        fmt::format("Action=Subscribe&{}&Protocol=sqs&Endpoint=arn:aws:sqs:{}:000000000000:jobs&"
                    "Attributes.entry.1.key=RawMessageDelivery&Attributes.entry.1.value=true",
                    on_topic_, client_.region())));
  }

  void step() override {
    const int kind = client_.roll(32);
    if (kind < 13) {
      const int most = 1 + client_.roll(4);
      const auto handles = receive(most, client_.roll(4) == 1);
      if (client_.roll(4) != 1) remove(handles);
    } else if (kind < 17) {
      const int body = client_.new_number();
      note_sent(body, client_.sqs("SendMessage", on_queue_ + "," + message_members(body)));
    } else if (kind < 24) {
      send_batch(kind >= 20 && !is_fifo_);
    } else if (kind < 29) {
      check_counts();
    } else if (kind < 30) {
      purge();
    } else {
      make_again();
    }
  }

  void finish() override {
    for (const bool is_true : {false, true}) {
      client_.use_true_address(is_true);
      check_counts();
    }
    for (auto handles = receive(10, false); !handles.empty(); handles = receive(10, false))
      remove(handles);
    client_.require(count_of(State::stored) == 0, "no message is lost");
  }

 private:
  enum class State : std::uint8_t { stored, uncertain, deleted };
  struct Message {
    State state;
    Instant stored_by;
    Instant visible_by;
    std::optional<Instant> hidden_until = {};  // Set once it has been delivered.
  };

  std::int64_t count_of(State state) const {
    return std::ranges::count(messages_, state, [](const auto& each) { return each.second.state; });
  }
  void may_change_for(Duration span) { quiet_from_ = std::max(quiet_from_, client_.now() + span); }

  std::string message_members(int body) const {
    return fmt::format(R"("MessageBody":"{}"{})", body, is_fifo_ ? R"(,"MessageGroupId":"g")" : "");
  }

  void note_sent(int body, const Answer& answer) {
    if (answer.kind == Answer::Kind::refused) return;
    const bool is_stored = client_.succeeded(answer);
    const Duration wait = is_stored ? kArrivesWithin + kClockMargin : kLateWithin;
    const Instant now = client_.now();
    messages_[body] = {is_stored ? State::stored : State::uncertain, is_stored ? now : now + wait,
                       now + wait};
    may_change_for(wait);
  }

  bool has_failed(const Answer& answer, int id) {
    if (!answer.is_ok()) return false;
    const bool is_failed = lists_entry(answer, "Failed", id);
    client_.require(is_failed != lists_entry(answer, "Successful", id),
                    "a batch answers for each entry once");
    return is_failed;
  }

  void send_batch(bool is_to_topic) {
    std::vector<int> bodies(1 + client_.roll(3));
    std::vector<std::string> entries;
    for (int& body : bodies) {
      body = client_.new_number();
      const std::string member =
          fmt::format("PublishBatchRequestEntries.member.{}", entries.size() + 1);
      entries.push_back(is_to_topic
                            ? fmt::format("{0}.Id={1}&{0}.Message={1}", member, body)
                            : fmt::format(R"({{"Id":"{}",{}}})", body, message_members(body)));
    }
    const Answer answer = is_to_topic ? client_.sns(fmt::format("Action=PublishBatch&{}&{}",
                                                                on_topic_, fmt::join(entries, "&")))
                                      : send_entries("SendMessageBatch", entries);
    bool has_gap = false;
    for (const int body : bodies) {
      const bool is_left = client_.allow(
          has_failed(answer, body),
          is_to_topic ? "PublishBatch leaves a message" : "SendMessageBatch leaves a message");
      client_.require(!is_fifo_ || !has_gap || is_left, "a FIFO group keeps its order");
      has_gap |= is_left;
      if (!is_left) note_sent(body, answer);
    }
  }

  Answer send_entries(const char* operation, const std::vector<std::string>& entries) {
    return client_.sqs(operation,
                       fmt::format(R"({},"Entries":[{}])", on_queue_, fmt::join(entries, ",")));
  }

  // In a FIFO group, one hidden message holds back the others.
  int count_surely_visible() const {
    int count = 0;
    for (const auto& [body, message] : messages_) {
      const bool is_visible = message.visible_by < client_.step_began();
      if (is_fifo_ && !is_visible && message.state != State::deleted) return 0;
      if (is_visible && message.state == State::stored) ++count;
    }
    return count;
  }

  void hide(Message& message) {
    message.visible_by =
        std::max(message.visible_by, client_.now() + kVisibilityTimeout + kClockMargin);
    may_change_for(kVisibilityTimeout + kClockMargin);
  }

  // Returns the latest receipt handle of each message.
  std::map<int, std::string> receive(int most, bool is_long_poll) {
    const int waiting = std::min(most, count_surely_visible());
    const Answer answer = client_.sqs(
        "ReceiveMessage", fmt::format(R"({},"MaxNumberOfMessages":{},"WaitTimeSeconds":{})",
                                      on_queue_, most, is_long_poll ? 3 : 0));
    for (auto& [body, message] : messages_) {
      if (answer.kind == Answer::Kind::unknown) hide(message);
    }
    if (!client_.succeeded(answer)) return {};
    const json::array got = answer.says("Messages")
                                ? json::parse(answer.body).at("Messages").as_array()
                                : json::array();
    client_.require(std::ssize(got) <= most, "a page keeps to its limit and its count");
    client_.allow(std::ssize(got) < waiting, "a receive leaves messages");
    if (client_.allow(got.empty() && waiting > 0, "a short poll finds nothing"))
      client_.require(!is_long_poll, "a long poll finds a visible message");
    std::map<int, std::string> handles;
    for (const json::value& each : got) {
      const int body = number_at(each, "Body");
      const std::string handle(each.at("ReceiptHandle").as_string());
      client_.require(handles_.insert(handle).second, "each delivery has its own receipt handle");
      client_.require(messages_.contains(body), "a queue delivers only what was sent to it");
      if (!messages_.contains(body)) return {};
      check_delivery(body, handles);
      handles[body] = handle;
    }
    return handles;
  }

  void check_delivery(int body, const std::map<int, std::string>& earlier_in_reply) {
    Message& message = messages_.at(body);
    const bool is_duplicate =
        client_.allow(earlier_in_reply.contains(body), "a reply has a message twice") ||
        client_.allow(message.state == State::deleted, "a deleted message comes again") ||
        client_.observe(message.hidden_until > client_.now(), "a hidden message comes again");
    client_.require(!is_fifo_ || !is_duplicate, "a FIFO queue has no duplicates");
    for (auto older = messages_.begin(); older->first < body; ++older) {
      if (older->second.state != State::stored || earlier_in_reply.contains(older->first)) continue;
      client_.require(!is_fifo_, "a FIFO group keeps its order");
      client_.observe(!older->second.hidden_until, "a message overtakes another");
    }
    message.hidden_until = client_.step_began() + kVisibilityTimeout - kClockMargin;
    hide(message);
  }

  // A handle works at both addresses.
  void remove(const std::map<int, std::string>& handles) {
    if (handles.empty()) return;
    if (client_.roll(4) == 1) client_.use_true_address();
    std::vector<std::string> entries;
    entries.reserve(handles.size());
    for (const auto& [body, handle] : handles)
      entries.push_back(fmt::format(R"({{"Id":"{}","ReceiptHandle":"{}"}})", body, handle));
    const Answer answer = send_entries("DeleteMessageBatch", entries);
    if (answer.kind == Answer::Kind::refused) return;
    may_change_for(client_.succeeded(answer) ? kClockMargin : kLateWithin);
    const bool may_have_expired =
        is_fifo_ && client_.now() - client_.step_began() > kVisibilityTimeout - kClockMargin;
    client_.require(!answer.says("ReceiptHandleIsInvalid") || may_have_expired,
                    "the latest receipt handle is valid");
    for (const auto& [body, handle] : handles) {
      State& state = messages_.at(body).state;
      if (client_.observe(has_failed(answer, body), "DeleteMessageBatch leaves a message"))
        continue;
      if (state != State::deleted) state = answer.is_ok() ? State::deleted : State::uncertain;
    }
  }

  void check_counts() {
    const Answer answer =
        client_.sqs("GetQueueAttributes", on_queue_ + R"(,"AttributeNames":["All"])");
    if (!client_.succeeded(answer)) return;
    const json::value counts = json::parse(answer.body).at("Attributes");
    const int visible = number_at(counts, "ApproximateNumberOfMessages");
    const int all = visible + number_at(counts, "ApproximateNumberOfMessagesNotVisible") +
                    number_at(counts, "ApproximateNumberOfMessagesDelayed");
    const std::int64_t stored = count_of(State::stored);
    const bool lags =
        client_.allow(all < stored, "a queue's counts are too low") ||
        client_.allow(all > stored + count_of(State::uncertain), "a queue's counts are too high");
    client_.require(visible <= std::ssize(messages_), "a queue counts only what was sent to it");
    if (quiet_from_ + kSettledWithin < client_.step_began())
      client_.require(!lags && all == visible, "a queue's counts settle within a minute");
  }

  // A late message may still reach the queue.
  void forget_messages() {
    std::erase_if(messages_, [this](const auto& each) {
      return each.second.stored_by <= client_.step_began();
    });
    may_change_for(kClockMargin);
  }

  void purge() {
    const Answer answer = client_.sqs("PurgeQueue", on_queue_);
    if (answer.says("PurgeQueueInProgress") || answer.kind == Answer::Kind::refused) return;
    if (client_.succeeded(answer)) return forget_messages();
    client_.sleep(kLateWithin);
    client_.use_true_address();
    make_again();
  }

  Answer create() {
    return client_.sqs(
        "CreateQueue",
        fmt::format(R"("QueueName":"{}","Attributes":{{"VisibilityTimeout":"{}"{}}})", name_,
                    kVisibilityTimeout / 1s,
                    is_fifo_ ? R"(,"FifoQueue":"true","ContentBasedDeduplication":"true")" : ""));
  }

  // The true address completes what a fault has left open.
  void make_again() {
    const Answer deleted = client_.sqs("DeleteQueue", on_queue_);
    if (deleted.kind == Answer::Kind::refused) return;
    if (!client_.succeeded(deleted)) {
      client_.sleep(kLateWithin);
      client_.use_true_address();
      client_.sqs("DeleteQueue", on_queue_);
    }
    forget_messages();
    client_.require(
        !send_entries("DeleteMessageBatch", {R"({"Id":"1","ReceiptHandle":"x"})"}).is_ok(),
        "a deleted resource takes no batch");
    const Answer created = create();
    if (!client_.allow(created.says("QueueDeletedRecently"),
                       "a deleted queue's name is not free yet") &&
        client_.succeeded(created))
      return;
    if (created.kind == Answer::Kind::unknown) client_.sleep(kLateWithin);
    client_.use_true_address();
    client_.succeeded(create());
  }

  Client& client_;
  const bool is_fifo_;
  const std::string name_;
  const std::string on_queue_;
  const std::string on_topic_;
  std::map<int, Message> messages_;  // By body. It has all that may have reached this queue.
  std::set<std::string> handles_;
  Instant quiet_from_ = {};
};

}  // namespace

std::unique_ptr<Model> make_queue_model(Client& client) {
  return std::make_unique<QueueModel>(client);
}

}  // namespace keelson::scenarios::referee
