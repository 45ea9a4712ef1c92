// The rules are those of AWS's documentation, docs/node/sqs.md and core/sqs/README.md.
#include "scenarios/node/requests/sqs.h"

#include <algorithm>

namespace keelson::scenarios::requests {

Request sqs_request(Text action, const std::string& queue, Fields members) {
  if (!queue.empty())
    members["QueueUrl"] = quote(concat({"http://localhost/", kAccountId, "/", queue}));
  return {.service = Service::sqs, .action = std::string(action), .body = object_of(members)};
}

bool is_fifo(Text name) {
  return name.ends_with(".fifo");
}

Queue* open_queue(Prediction& must, const std::string& name, Text permission, Text if_missing) {
  Queue* const queue = find(must.account.queues, name);
  const std::string action =
      "sqs:" + either(permission, replaced(must.request.action, "Batch", ""));
  if (must.refuse_unless_allowed(action, kQueueArn + name,
                                 queue == nullptr ? Policy() : queue->policy))
    return nullptr;
  must.refuse_if(queue == nullptr, if_missing);
  return queue;
}

std::int64_t number_of(const Queue& queue, Text attribute) {
  return std::stoll(get(queue.attributes, attribute));
}

bool has_expired(const Queue& queue, const Message& message, std::int64_t now) {
  return message.sent + number_of(queue, "MessageRetentionPeriod") <= now;
}

bool depends_on_sweep(const Account& account, const std::string& name) {
  const Queue* const queue = find(account.queues, name);
  return queue != nullptr && is_fifo(name) &&
         std::ranges::any_of(queue->messages, [&](const Message& each) {
           return has_expired(*queue, each, account.now) && each.visible > account.now;
         });
}

std::string dead_letter_queue_of(const Fields& attributes) {
  return replaced(get(leaves_of(get(attributes, "RedrivePolicy")), "/deadLetterTargetArn"),
                  kQueueArn, "");
}

Message enqueue(Account& account, const std::string& name, Message message, Text delay) {
  Queue& queue = account.queues[name];
  message.serial = ++account.last_serial;
  message.sent = account.now;
  message.visible = account.now + std::stoll(either(delay, get(queue.attributes, "DelaySeconds")));
  if (is_fifo(name)) {
    message.system.emplace("SequenceNumber", kAny);
    const std::string scope = when(get(queue.attributes, "DeduplicationScope") != "queue",
                                   get(message.system, "MessageGroupId"));
    Message& first =
        queue.recent[concat({scope, " ", get(message.system, "MessageDeduplicationId")})];
    if (first.sent + kDeduplicationSpan > account.now) return first;
    first = message;
  }
  return queue.messages.emplace_back(message);
}

void move_message(Account& account, const std::string& name, Message message) {
  Queue& queue = account.queues[name];
  message.serial = ++account.last_serial;
  if (is_fifo(name)) {
    message.sent = account.now;
    set(message.system,
        {{"MessageDeduplicationId", either(message.id, kAny)}, {"SequenceNumber", kAny}});
  }
  if (!has_expired(queue, message, account.now)) queue.messages.push_back(message);
}

void expire_messages(Account& account) {
  for (auto& [name, queue] : account.queues) {
    for (const Message& message : std::exchange(queue.messages, {})) {
      const bool is_over = has_expired(queue, message, account.now);
      // It may still hold its group back, and its receipts may work until a sweep removes it.
      if (!is_over || message.visible > account.now) queue.messages.push_back(message);
      if (is_over)
        std::erase_if(account.receipts,
                      [&](const Receipt& each) { return each.message_serial == message.serial; });
    }
  }
}

}  // namespace keelson::scenarios::requests
