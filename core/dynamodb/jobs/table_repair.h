// The repair of tables after a recovery (core/aws/repair_pass.h). Call the three in this order.
#pragma once

#include "core/aws/repair_pass.h"
#include "core/runtime/scheduler.h"

namespace keelson::api::dynamodb {

// Makes each table's record and marks agree, on the newest definition that has survived. Restores
// the records that the catalogue has lost, and removes deleted tables that have come back in part.
Result<void> repair_tables(RepairPass& pass);

// Makes the catalogue of streams agree with the tables, and the shards with that catalogue.
Result<void> repair_streams(RepairPass& pass, Scheduler& scheduler);

// Makes each index agree with the items of its table.
Result<void> repair_indexes(RepairPass& pass);

}  // namespace keelson::api::dynamodb
