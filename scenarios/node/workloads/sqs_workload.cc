#include "scenarios/node/workloads/sqs_workload.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/digest/checksums.h"
#include "core/http/json.h"
#include "scenarios/base/checker/messages/message_rules.h"
#include "scenarios/base/words.h"
#include "scenarios/node/clients/json_text.h"
#include "scenarios/node/oracles/message_ages.h"
#include "scenarios/node/oracles/missed_messages.h"

namespace keelson::scenarios {

namespace {

using checker::MessageAct;
using checker::MessageOperation;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::size_t kMessageGroups = 3;
constexpr std::uint64_t kReceivesMax = 2;
constexpr std::int64_t kWindowMs = 300'000;  // Of deduplication.
constexpr std::uint32_t kBatchesPerMillion = 250'000;
constexpr std::uint32_t kDelaysPerMillion = 200'000;
// Beyond what a receive waits, and what its way there and back takes.
constexpr sim::Duration kWaitSlack = seconds(1) + milliseconds(200);

// `members` follow the queue's URL.
AwsJsonRequest queue_request(std::string_view operation, const std::string& queue,
                             const std::string& members) {
  return {operation, fmt::format(R"({{"QueueUrl":"{}",{}}})", queue, members), /*may_repeat=*/true};
}

}  // namespace

SqsWorkload::SqsWorkload(sim::World& world, SqsKind kind, LogClock& clock, Report& report)
    : StagedWorkload(world, {.clients = 4}, report, "sqs", "q"),
      is_fifo_(kind == SqsKind::fifo),
      queue_(is_fifo_ ? "orders.fifo" : "orders"),
      dead_letters_(is_fifo_ ? "dead.fifo" : "dead"),
      clock_(clock) {
  history_.queues[queue_] = {.dead_letters = dead_letters_, .receives_max = kReceivesMax};
}

void SqsWorkload::expect_passing_days() {
  history_.retention_ms = kDefaultRetentionMs;
  repeats_messages_ = false;
}

bool SqsWorkload::set_up(Client& client) {
  const std::string arn = fmt::format("arn:aws:sqs:us-east-1:000000000000:{}", dead_letters_);
  const std::string policy = api::json_quote(
      fmt::format(R"({{"deadLetterTargetArn":"{}","maxReceiveCount":{}}})", arn, kReceivesMax));
  return create(client, dead_letters_, "") &&
         create(client, queue_, fmt::format(R"("RedrivePolicy":{})", policy)) &&
         find_group_of(client, dead_letters_) && find_group_of(client, queue_);
}

bool SqsWorkload::create(Client& client, const std::string& queue, const std::string& attributes) {
  const std::string fifo = is_fifo_ ? R"("FifoQueue":"true")" : "";
  const std::string separator = fifo.empty() || attributes.empty() ? "" : ",";
  const AwsJsonAnswer told =
      ask(client, {.operation = "CreateQueue",
                   .body = fmt::format(R"({{"QueueName":"{}","Attributes":{{{}{}{}}}}})", queue,
                                       fifo, separator, attributes),
                   .may_repeat = true});
  if (!told.error.empty()) refuse(told.body);
  return told.is_done();
}

// A message that names the queue shows in whose log it is. The name comes first, because it may be
// the beginning of another queue's.
bool SqsWorkload::find_group_of(Client& client, const std::string& queue) {
  const std::string mark = fmt::format("{} is mark {}", queue, next_name_++);
  clock_.look_for(queue, mark);
  if (!send_to(client, queue, {{.value = mark, .group = "marks"}})) return false;
  if (clock_.has_found(queue)) began_ms_ = clock_.earliest_ms(queue);
  return clock_.has_found(queue);
}

void SqsWorkload::work(Client& client) {
  if (is_fifo_ && races_.are_on()) {
    sim::ChoiceStream& turns = world_.choices().stream("storm/races/emptied groups");
    if (turns.chance(150'000)) {
      const bool does_rival_wait = turns.chance(500'000);
      return send_to_emptied_groups(client, does_rival_wait);
    }
  }
  const std::size_t kind = client.chance.choose(17);
  if (kind < 5) return send(client);
  if (kind < 10) {
    constexpr std::int64_t kHiddenSeconds[] = {1, 2, 1, 1, 0};
    const std::string& queue = client.chance.chance(125'000) ? dead_letters_ : queue_;
    const std::size_t most = 1 + client.chance.choose(4);
    const std::int64_t hidden = kHiddenSeconds[client.chance.choose(5)];
    return receive(client, queue, most, hidden, client.chance.chance(300'000) ? 1 : 0);
  }
  if (races_.one_in(5)) return hide(client);
  if (kind < 13) return remove(client, client.chance.chance(kBatchesPerMillion) ? 3 : 1);
  if (kind == 13) return hide(client);
  if (kind == 14 && repeats_messages_) return send_again(client);
  if (kind == 16) return send_with_invalid_entry(client);
  if (!held_[client.number].empty()) held_[client.number].pop_back();  // As one who dies.
}

// --- sending ---

void SqsWorkload::send(Client& client) {
  const std::size_t count =
      client.chance.chance(kBatchesPerMillion) ? 2 + client.chance.choose(3) : 1;
  const std::string group = fmt::format("group-{}", draw_key_number(client.chance, kMessageGroups));
  std::vector<Sent> messages;
  for (std::size_t i = 0; i < count; ++i) {
    messages.push_back({.value = fmt::format("message {}", next_name_++), .group = group});
    if (is_fifo_ || !client.chance.chance(kDelaysPerMillion)) continue;
    messages.back().delay_seconds = 1 + static_cast<std::int64_t>(client.chance.choose(2));
  }
  if (repeats_messages_ && races_.one_in(4)) {
    race_with(client, [this, twin = messages.back()](Client& rival) {
      (void)send_to(rival, queue_, {twin});
    });
  }
  (void)send_to(client, queue_, messages);
}

// Entries that the answer does not call successful must not be sent, even those before the invalid
// one.
void SqsWorkload::send_with_invalid_entry(Client& client) {
  constexpr const char* kEntries[] = {R"({"Id":"0","MessageBody":"repeats an id"})",
                                      R"({"Id":"not an id","MessageBody":"x"})",
                                      R"({"Id":"without-a-body"})"};
  std::vector<Sent> messages;
  for (std::size_t left = 1 + client.chance.choose(3); left > 0; --left) {
    messages.push_back({.value = fmt::format("message {}", next_name_++), .group = "group-0"});
  }
  (void)send_to(client, queue_, messages, kEntries[client.chance.choose(3)]);
}

bool SqsWorkload::send_to(Client& client, const std::string& queue,
                          const std::vector<Sent>& messages, const std::string& invalid_entry) {
  std::vector<std::size_t> ops;
  std::string entries;
  for (const Sent& message : messages) {
    ops.push_back(call(client, queue,
                       {.act = MessageAct::send,
                        .value = message.value,
                        .group = is_fifo_ ? message.group : "",
                        .hidden_ms = message.delay_seconds * 1000}));
    const std::string fifo =
        is_fifo_ ? fmt::format(R"(,"MessageGroupId":"{}","MessageDeduplicationId":"{}")",
                               message.group, to_hex(api::md5(message.value)))
                 : fmt::format(R"(,"DelaySeconds":{})", message.delay_seconds);
    entries += fmt::format(R"({}{{"Id":"{}","MessageBody":"{}"{}}})", entries.empty() ? "" : ",",
                           ops.size() - 1, message.value, fifo);
  }
  if (!invalid_entry.empty()) entries += "," + invalid_entry;
  const AwsJsonAnswer told =
      ask(client, queue_request("SendMessageBatch", queue, R"("Entries":[)" + entries + "]"));
  std::size_t done = 0;
  const JsonText answer(told.body);
  for (const std::string& entry : answer.elements("/Successful")) {
    const std::size_t position = std::stoul(answer.text(entry + "/Id"));
    if (answer.text(entry + "/MD5OfMessageBody") != to_hex(api::md5(messages.at(position).value))) {
      refuse("MD5OfMessageBody is not that of the body: " + told.body);
    }
    history_.operations[ops[position]].id = answer.text(entry + "/MessageId");
    end(ops[position], checker::Outcome::ok);
    sent_.push_back(messages[position]);
    ++done;
  }
  const bool is_refused = told.outcome == Outcome::ok && done != messages.size();
  if (is_refused && invalid_entry.empty()) refuse(told.body);
  if (is_refused) report_.reached("sqs: a batch with an invalid entry was refused");
  if (told.outcome == Outcome::fail || is_refused) {
    for (const std::size_t op : ops) {
      if (history_.operations[op].outcome != checker::Outcome::ok) end(op, checker::Outcome::fail);
    }
  }
  if (told.is_done() && told.sendings > 1) {
    report_.reached("sqs: a send of unknown outcome was answered through another node");
  }
  return told.is_done();
}

void SqsWorkload::send_again(Client& client) {
  if (sent_.empty()) return;
  const Sent message = sent_[client.chance.choose(sent_.size())];
  client.protocol.move_on();
  if (message.group != "marks" && send_to(client, queue_, {message})) {
    report_.reached("sqs: what was acknowledged was sent again and known");
  }
}

// Clients send more than they delete, so a group would seldom be empty. Here a receiver looks at
// groups that have just become empty, while new messages are on their way.
void SqsWorkload::send_to_emptied_groups(Client& client, bool does_rival_wait) {
  const auto look = [this, does_rival_wait](Client& rival) {
    receive(rival, queue_, 4, 1, does_rival_wait ? 1 : 0);
  };
  receive(client, queue_, 10, 1, 0);
  if (does_rival_wait) race_with(client, look);  // The deletion wakes it.
  remove(client, 10);
  if (!does_rival_wait) race_with(client, look);
  std::vector<Sent> messages;
  for (std::size_t group = 0; group < kMessageGroups; ++group) {
    messages.push_back({.value = fmt::format("message {}", next_name_++),
                        .group = fmt::format("group-{}", group)});
  }
  (void)send_to(client, queue_, messages);
}

// --- receiving ---

void SqsWorkload::receive(Client& client, const std::string& queue, std::size_t most,
                          std::int64_t hidden_seconds, std::int64_t wait_seconds) {
  const std::size_t op =
      call(client, queue, {.act = MessageAct::receive, .hidden_ms = hidden_seconds * 1000});
  const std::string attempt =
      is_fifo_ ? fmt::format(R"(,"ReceiveRequestAttemptId":"attempt-{}")", next_name_++) : "";
  const bool began_at_rest = is_settling_;  // A fault may have held up an earlier request.
  const AwsJsonAnswer told =
      ask(client, {.operation = "ReceiveMessage",
                   .body = fmt::format(R"({{"QueueUrl":"{}","MaxNumberOfMessages":{},)"
                                       R"("VisibilityTimeout":{},"WaitTimeSeconds":{},)"
                                       R"("MessageSystemAttributeNames":["All"]{}}})",
                                       queue, most, hidden_seconds, wait_seconds, attempt),
                   .may_repeat = is_fifo_,
                   .wait = seconds(wait_seconds)});
  if (!told.error.empty()) refuse(told.body);
  if (began_at_rest) check_wait(told, wait_seconds);
  history_.operations[op].sendings = std::max<std::uint64_t>(1, told.sendings);
  if (told.outcome == Outcome::fail) return end(op, checker::Outcome::fail);
  if (!told.is_done()) return;
  take_messages(client, op, told.body);
  end(op, checker::Outcome::ok);
  if (told.sendings > 1 && !history_.operations[op].received.empty()) {
    report_.reached("sqs: a receive was tried again under its attempt's id");
  }
}

void SqsWorkload::check_wait(const AwsJsonAnswer& told, std::int64_t wait_seconds) {
  if (wait_seconds == 0 || told.sendings != 1 || !told.is_done()) return;
  report_.reached("sqs: a receive that waits was answered in a cluster at rest");
  if (told.took <= seconds(wait_seconds) + kWaitSlack) return;
  refuse(fmt::format("a receive that waits for {} s was answered after {}", wait_seconds,
                     say(told.took)));
}

void SqsWorkload::take_messages(Client& client, std::size_t op, const Bytes& body) {
  const JsonText answer(body);
  for (const std::string& message : answer.elements("/Messages")) {
    checker::ReceivedMessage received{.value = answer.text(message + "/Body"),
                                      .id = answer.text(message + "/MessageId"),
                                      .receipt = answer.text(message + "/ReceiptHandle")};
    if (answer.text(message + "/MD5OfBody") != to_hex(api::md5(received.value))) {
      refuse("MD5OfBody is not that of the body: " + body);
    }
    const std::string count = answer.text(message + "/Attributes/ApproximateReceiveCount");
    if (count.empty()) return refuse("no attributes: " + body);
    received.count = std::stoull(count);
    // Lost answers hide from the history how often a message was received, but not from its count.
    const bool is_dead = history_.operations[op].queue == dead_letters_;
    if (received.value.starts_with("message") && is_dead != (received.count > kReceivesMax))
      refuse("a message is in the wrong queue for its count: " + body);
    held_[client.number].push_back(
        {.queue = history_.operations[op].queue, .receipt = received.receipt});
    history_.operations[op].received.push_back(std::move(received));
  }
}

void SqsWorkload::remove(Client& client, std::size_t count) {
  std::vector<Held>& held = held_[client.number];
  if (held.empty()) return;
  std::swap(held[client.chance.choose(held.size())], held.back());
  const std::string queue = held.back().queue;
  std::vector<std::size_t> ops;
  std::string entries;
  while (ops.size() < count && !held.empty() && held.back().queue == queue) {
    const std::string receipt = held.back().receipt;
    held.pop_back();
    entries += fmt::format(R"({}{{"Id":"{}","ReceiptHandle":{}}})", entries.empty() ? "" : ",",
                           ops.size(), api::json_quote(receipt));
    ops.push_back(call(client, queue, {.act = MessageAct::remove, .receipt = receipt}));
  }
  const AwsJsonAnswer told =
      ask(client, queue_request("DeleteMessageBatch", queue, R"("Entries":[)" + entries + "]"));
  if (!told.error.empty()) refuse(told.body);
  const JsonText answer(told.body);
  for (const std::string& entry : answer.elements("/Successful")) {
    end(ops.at(std::stoul(answer.text(entry + "/Id"))), checker::Outcome::ok);
  }
  for (const std::string& entry : answer.elements("/Failed")) {
    const std::size_t op = ops.at(std::stoul(answer.text(entry + "/Id")));
    if (!is_fifo_) refuse("a standard queue refused a receipt: " + told.body);
    report_.reached("sqs: a late receipt was refused");
    // A refusal says nothing of what the same request did when it was first sent.
    if (told.sendings == 1) end(op, checker::Outcome::fail);
  }
}

void SqsWorkload::hide(Client& client) {
  const std::vector<Held>& all = held_[client.number];
  if (all.empty()) return;
  const Held held = all[client.chance.choose(all.size())];
  const std::size_t seconds = client.chance.choose(3);
  if (races_.one_in(2)) {
    // A message that has moved once makes the deletion search for it, too.
    if (races_.one_in(2)) hide(client, held, 2);
    race_with(client, [this, held](Client& rival) {
      std::vector<Held> own = std::exchange(held_[rival.number], {held});
      remove(rival, 1);
      held_[rival.number] = std::move(own);
    });
  }
  hide(client, held, seconds);
}

void SqsWorkload::hide(Client& client, const Held& held, std::size_t seconds) {
  const std::size_t op = call(client, held.queue,
                              {.act = MessageAct::hide,
                               .receipt = held.receipt,
                               .hidden_ms = static_cast<std::int64_t>(seconds) * 1000});
  const AwsJsonAnswer told =
      ask(client,
          {.operation = "ChangeMessageVisibility",
           .body = fmt::format(R"({{"QueueUrl":"{}","ReceiptHandle":{},"VisibilityTimeout":{}}})",
                               held.queue, api::json_quote(held.receipt), seconds)});
  if (told.is_done()) return end(op, checker::Outcome::ok);
  if (told.outcome == Outcome::unknown) return;
  end(op, checker::Outcome::fail);
  if (!told.error.empty() && told.error != "InvalidParameterValueException") refuse(told.body);
}

// --- the end ---

// What is left moves from the queue to the dead letters, and nowhere else.
bool SqsWorkload::look_at_all(Client& client) {
  if (drain(client, drained_ == 0 ? queue_ : dead_letters_)) ++drained_;
  return drained_ == 2;
}

bool SqsWorkload::drain(Client& client, const std::string& queue) {
  receive(client, queue, 10, 2, 1);
  std::vector<Held>& held = held_[client.number];
  std::erase_if(held, [&](const Held& each) { return each.queue != queue; });
  while (!held.empty()) {
    client.chance.begin_item();
    remove(client, 10);
  }
  return is_empty(client, queue);
}

bool SqsWorkload::is_empty(Client& client, const std::string& queue) {
  const std::size_t op = call(client, queue, {.act = MessageAct::find_empty});
  const AwsJsonAnswer told =
      ask(client, queue_request("GetQueueAttributes", queue, R"("AttributeNames":["All"])"));
  const JsonText answer(told.body);
  bool is_empty = told.is_done();
  for (const std::string state : {"", "NotVisible", "Delayed"}) {
    is_empty &= answer.text("/Attributes/ApproximateNumberOfMessages" + state) == "0";
  }
  end(op, is_empty ? checker::Outcome::ok : checker::Outcome::fail);
  return is_empty;
}

void SqsWorkload::check() {
  // Clocks that are stepped take the log's time along: what is sent again after the window is
  // another message, and of the same value.
  if (repeats_messages_ && clock_.now_ms(queue_) - began_ms_ >= kWindowMs) {
    return report_.count("sqs histories longer than the deduplication window");
  }
  const checker::MessageVerdict verdict = check_messages(history_);
  if (verdict.broken) {
    std::string why = verdict.broken->message;
    for (const std::size_t op : verdict.broken->operations) {
      why += "; " + describe(history_.operations[op]);
    }
    return fail("message queue", std::string(verdict.broken->rule), why);
  }
  if (widest_gap_ && (is_fifo_ || !may_times_differ())) check_misses();
  const checker::MessageFigures& seen = verdict.figures;
  report_.count("sqs messages sent", seen.messages);
  report_.count("sqs messages received", seen.deliveries);
  report_.reached("sqs: a message was received after its delay", seen.delayed);
  report_.reached("sqs: a message was received again", seen.received_again);
  report_.reached("sqs: others received while a message was hidden", seen.kept_from_others);
  report_.reached("sqs: a receipt deleted its message", seen.deleted);
  report_.reached("sqs: an older receipt deleted nothing", seen.late_deletions);
  report_.reached("sqs: a message went to the dead letters", seen.dead);
  report_.reached("sqs: a message followed another of its group", seen.followed_in_group);
}

// A standard queue is searched only ten seconds back, by the time of the receiver's node.
bool SqsWorkload::may_times_differ() const {
  const auto has_had = [this](const char* fault) {
    return world_.ledger().counts().contains(fault);
  };
  return widest_gap_() > seconds(8) || has_had("clock.step") || has_had("clock.freeze");
}

void SqsWorkload::check_misses() {
  const Misses misses = find_misses(history_, queue_);
  report_.reached("sqs: an empty receive was checked for misses", misses.checked);
  if (!misses.first.empty()) fail("message queue", "missed", misses.first);
}

AwsJsonAnswer SqsWorkload::ask(Client& client, const AwsJsonRequest& request) {
  AwsJsonAnswer answer = client.protocol.ask(request, options_.patience);
  if (!answer.violation.empty()) refuse(answer.violation);
  return answer;
}

std::size_t SqsWorkload::call(const Client& client, const std::string& queue,
                              MessageOperation what) {
  what.process = fmt::format("q{}", client.number);
  what.queue = queue;
  what.called = ++events_;
  if (clock_.has_found(queue)) what.called_ms = clock_.earliest_ms(queue);
  history_.operations.push_back(std::move(what));
  return history_.operations.size() - 1;
}

void SqsWorkload::end(std::size_t op, checker::Outcome outcome) {
  MessageOperation& operation = history_.operations[op];
  operation.outcome = outcome;
  operation.returned = ++events_;
  if (!clock_.has_found(operation.queue)) return;
  operation.returned_ms = operation.act == MessageAct::find_empty
                              ? clock_.latest_read_ms(operation.queue)
                              : clock_.now_ms(operation.queue);
}

void SqsWorkload::refuse(const std::string& why) {
  fail("sqs protocol", "answer", why);
}

}  // namespace keelson::scenarios
