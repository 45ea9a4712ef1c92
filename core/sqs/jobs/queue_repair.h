// The repair of queues after a recovery (core/aws/repair_pass.h). Call the two in this order.
#pragma once

#include "core/aws/repair_pass.h"

namespace keelson::api::sqs {

// Makes each queue's record and mark agree, on the newest settings that have survived. Restores the
// records that the catalogue has lost, and removes deleted or purged messages that have come back.
Result<void> repair_queues(RepairPass& pass);

// Makes the messages of each queue that lies in several groups agree with their states.
Result<void> repair_messages(RepairPass& pass);

}  // namespace keelson::api::sqs
