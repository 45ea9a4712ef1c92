// Tested by tests/core/sqs/protocols_test.cc.
#include "core/sqs/operations/actions.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/sqs/operations/move_tasks.h"
#include "core/sqs/operations/queues.h"
#include "core/sqs/operations/receipts.h"
#include "core/sqs/operations/receives.h"
#include "core/sqs/operations/sends.h"

namespace keelson::api::sqs {

namespace {

constexpr NamedAction kActions[] = {
    {"AddPermission", add_permission, false},
    {"CancelMessageMoveTask", cancel_message_move_task},
    {"ChangeMessageVisibility", change_message_visibility, false},
    {"ChangeMessageVisibilityBatch", change_message_visibility_batch},
    {"CreateQueue", create_queue},
    {"DeleteMessage", delete_message, false},
    {"DeleteMessageBatch", delete_message_batch},
    {"DeleteQueue", delete_queue, false},
    {"GetQueueAttributes", get_queue_attributes},
    {"GetQueueUrl", get_queue_url},
    {"ListDeadLetterSourceQueues", list_dead_letter_source_queues},
    {"ListMessageMoveTasks", list_message_move_tasks},
    {"ListQueueTags", list_queue_tags},
    {"ListQueues", list_queues},
    {"PurgeQueue", purge_queue, false},
    {"ReceiveMessage", receive_message},
    {"RemovePermission", remove_permission, false},
    {"SendMessage", send_message},
    {"SendMessageBatch", send_message_batch},
    {"SetQueueAttributes", set_queue_attributes, false},
    {"StartMessageMoveTask", start_message_move_task},
    {"TagQueue", tag_queue, false},
    {"UntagQueue", untag_queue, false},
};

}  // namespace

const NamedAction* find_action(std::string_view name) {
  const auto found = std::find_if(std::begin(kActions), std::end(kActions),
                                  [&](const NamedAction& action) { return action.name == name; });
  return found == std::end(kActions) ? nullptr : &*found;
}

}  // namespace keelson::api::sqs
