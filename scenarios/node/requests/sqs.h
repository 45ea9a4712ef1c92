// The parts of SQS's model that several operations share, also those of topics and buckets.
#pragma once

#include "scenarios/node/requests/operations.h"

namespace keelson::scenarios::requests {

inline constexpr const char* kInvalidValue = "400 InvalidParameterValueException";
inline constexpr std::int64_t kDeduplicationSpan = 300;

// --- drawing ---

// Only a queue "a" has a redrive policy, so a message moves at most once by itself.
std::string draw_name(Client& client);
// It may suspend, because it mostly creates a queue that is missing.
std::string draw_queue(Client& client);
Request sqs_request(Text action, const std::string& queue, Fields members = {});
void create_queue(Client& client, const std::string& name, const Fields& attributes,
                  const Fields& tags = {});
void get_queue_attributes(Client& client, const std::string& name);
// Receives and deletes some messages, and counts the others.
void consume(Client& client, const std::string& name);

// --- state ---

bool is_fifo(Text name);
// Returns null if the request must be refused. By default, it needs the permission of its action.
Queue* open_queue(Prediction& must, const std::string& name, Text permission = "",
                  Text if_missing = "400 QueueDoesNotExist");
std::int64_t number_of(const Queue& queue, Text attribute);
bool has_expired(const Queue& queue, const Message& message, std::int64_t now);
// A message that has expired while it was hidden holds its group back until a sweep removes it.
bool depends_on_sweep(const Account& account, const std::string& name);
// Returns the name of the queue in a redrive policy, or "".
std::string dead_letter_queue_of(const Fields& attributes);
// Returns the message, or the earlier one if this is a duplicate. Without a delay of its own, it
// has that of the queue.
Message enqueue(Account& account, const std::string& name, Message message, Text delay = "");
// Adds a message that comes from another queue.
void move_message(Account& account, const std::string& name, Message message);

}  // namespace keelson::scenarios::requests
