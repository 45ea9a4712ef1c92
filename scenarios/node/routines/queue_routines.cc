#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "scenarios/node/oracles/stored_rows.h"
#include "scenarios/node/routines/routine.h"

namespace keelson::scenarios {

namespace {

// Publishes to a topic with two queues, and sends to a third, which is read only in the audit.
class TopicRoutine : public Routine {
 public:
  explicit TopicRoutine(const RoutineGround& ground)
      : Routine(ground, "topics", std::chrono::milliseconds(70)) {}

 private:
  static constexpr const char* kTopic = "&TopicArn=arn:aws:sns:us-east-1:000000000000:weather";
  static constexpr const char* kSubscribers[] = {"east", "west"};

  bool insist(const std::string& form) {
    return await("no topic was set up", [&] { return sns(form) == Outcome::ok; });
  }

  bool set_up() override {
    if (!create_queue("kept") || !insist("CreateTopic&Name=weather")) return false;
    ledgers_["kept"].excuse(
        [this](TimeSpan send) { return ground_.loss.may_undo(keys_of("kept"), send, now()); });
    return std::ranges::all_of(kSubscribers, [this](const char* queue) {
      ledgers_[queue].excuse([](TimeSpan) { return true; });  // A recovery may cut a fan-out.
      return create_queue(queue) && insist(fmt::format("Subscribe{}&Protocol=sqs&Endpoint={}"
                                                       "&Attributes.entry.1.key=RawMessageDelivery"
                                                       "&Attributes.entry.1.value=true",
                                                       kTopic, queue_arn(queue)));
    });
  }

  void round() override {
    const std::size_t draw = choose(10);
    const char* const subscriber = kSubscribers[choose(2)];
    if (draw < 3) {
      publish();
    } else if (draw < 6) {
      send();
    } else if (draw < 8) {
      consume(subscriber, ledgers_[subscriber]);
    } else {
      // This changes the queue's record and its mark, which may be in two groups.
      sqs("TagQueue", draw == 8 ? subscriber : "kept",
          fmt::format(R"("Tags":{{"n":"{}"}})", next_number()));
    }
  }

  bool publish() {
    const std::string body = fmt::format("{}-{}", kGarbage, next_number());
    const sim::TrueTime begun = now();
    const Outcome outcome = sns(fmt::format("Publish{}&Message={}", kTopic, body));
    for (const char* const queue : kSubscribers) {
      ledgers_[queue].note_send(body, outcome, {begun, now()});
    }
    return outcome == Outcome::ok;
  }

  bool send() {
    const std::string body = fmt::format("{}-{}", kGarbage, next_number());
    const JsonReply reply = sqs("SendMessage", "kept", fmt::format(R"("MessageBody":"{}")", body));
    ledgers_["kept"].note_send(body, reply.outcome, reply.span);
    return reply.is_done();
  }

  bool audit() override {
    if (!await("a topic took no message", [this] { return publish(); }) ||
        !await("a queue took no message", [this] { return send(); })) {
      return false;
    }
    for (auto& [queue, ledger] : ledgers_) {
      if (!drain(queue, ledger, "a message did not arrive")) return false;
    }
    ground_.report.reached("all protocols: a topic's queues had all its messages");
    return true;
  }

  std::map<std::string, DeliveryLedger> ledgers_;  // By queue.
};

// Each round turns messages into dead letters, lets a task move them on, and deletes its queues.
class RedriveRoutine : public Routine {
 public:
  explicit RedriveRoutine(const RoutineGround& ground)
      : Routine(ground, "redrives", std::chrono::milliseconds(200)) {}

 private:
  bool set_up() override { return true; }

  void round() override {
    const std::string work = fmt::format("brief-{}", next_number());
    const std::string dead = work + "-dead";
    const std::string done = work + "-done";
    const std::string policy = fmt::format(
        R"(,"RedrivePolicy":"{{\"deadLetterTargetArn\":\"{}\",\"maxReceiveCount\":1}}")",
        queue_arn(dead));
    if (!create_queue(dead) || !create_queue(done) || !create_queue(work, policy)) return;
    // A task moves ten messages at once.
    const std::size_t batches = 1 + choose(4) / 3;
    DeliveryLedger ledger;
    const sim::TrueTime begun = now();
    const bool is_sent = send(work, ledger) && (batches == 1 || send(work, ledger));
    if (is_sent && !redrive(work, batches * kBatch, begun, ledger)) return;
    // These messages are the janitor's to remove.
    send(done, ledger);
    if (choose(2) == 1) sqs("PurgeQueue", done);
    (void)(delete_queue(work) && delete_queue(dead) && delete_queue(done));
  }

  bool send(const std::string& queue, DeliveryLedger& ledger) {
    std::vector<std::string> bodies;
    std::vector<std::string> entries;
    while (bodies.size() < kBatch) {
      bodies.push_back(fmt::format("{}-{}", kGarbage, next_number()));
      entries.push_back(fmt::format(R"({{"Id":"{0}","MessageBody":"{0}"}})", bodies.back()));
    }
    const JsonReply reply =
        sqs("SendMessageBatch", queue, fmt::format(R"("Entries":[{}])", fmt::join(entries, ",")));
    for (const std::string& body : bodies) ledger.note_send(body, reply.outcome, reply.span);
    return reply.elements("/Successful").size() == kBatch;
  }

  bool redrive(const std::string& work, std::size_t count, sim::TrueTime sent,
               DeliveryLedger& ledger) {
    const std::string dead = work + "-dead";
    const auto are_dead = [&] {
      for (int i = 0; i < 2; ++i) sqs("ReceiveMessage", work, R"("MaxNumberOfMessages":10)");
      return count_messages(dead) == count || (may_have_expired(sent) && count_messages(work) == 0);
    };
    const auto is_completed = [&] {
      const std::optional<std::string> status = task_status(dead);
      if (status == "") {
        sqs("StartMessageMoveTask", "",
            fmt::format(R"("SourceArn":"{}","DestinationArn":"{}")", queue_arn(dead),
                        queue_arn(work + "-done")));
      }
      return status == "COMPLETED";
    };
    const bool is_done =
        await("messages did not become dead letters", are_dead) &&
        await("a redrive did not complete", is_completed) &&
        drain(work + "-done", ledger, "a redrive did not deliver a message") &&
        await("a redrive left a message behind", [&] { return count_messages(dead) == 0; });
    if (is_done) ground_.report.reached("all protocols: dead letters were redriven");
    return is_done;
  }

  // Returns "" if the queue has had no task.
  std::optional<std::string> task_status(const std::string& queue) {
    const JsonReply reply =
        sqs("ListMessageMoveTasks", "", fmt::format(R"("SourceArn":"{}")", queue_arn(queue)));
    return reply.is_done() ? std::optional(reply.text("/Results/0/Status")) : std::nullopt;
  }

  bool delete_queue(const std::string& queue) {
    return await("a queue was not deleted", [&] {
      const JsonReply reply = sqs("DeleteQueue", queue);
      return reply.is_done() || reply.error == "QueueDoesNotExist";
    });
  }

  // A loss has left queues behind, at any step of their round.
  bool delete_remaining_queues() {
    JsonReply list;
    const auto is_listed = [&] {
      return (list = sqs("ListQueues", "", R"("QueueNamePrefix":"brief-")")).is_done();
    };
    if (!await("no queues were listed", is_listed)) return false;
    return std::ranges::all_of(list.elements("/QueueUrls"), [&](const std::string& element) {
      const std::string url = list.text(element);
      const std::string queue = url.substr(url.rfind('/') + 1);
      const auto is_idle = [&] { return task_status(queue).value_or("RUNNING") != "RUNNING"; };
      DeliveryLedger ledger;
      return await("a redrive did not end", is_idle) &&
             await("a queue took no message", [&] { return send(queue, ledger); }) &&
             delete_queue(queue);
    });
  }

  bool audit() override {
    if (!delete_remaining_queues()) return false;
    if (!ground_.leaves_messages_to_expire) return true;
    DeliveryLedger ledger;
    return create_queue("fading", R"(,"MessageRetentionPeriod":"60")") &&
           await("a queue took no message", [&] { return send("fading", ledger); });
  }

  static constexpr std::size_t kBatch = 6;
};

}  // namespace

std::unique_ptr<Routine> topic_routine(const RoutineGround& ground) {
  return std::make_unique<TopicRoutine>(ground);
}

std::unique_ptr<Routine> redrive_routine(const RoutineGround& ground) {
  return std::make_unique<RedriveRoutine>(ground);
}

}  // namespace keelson::scenarios
