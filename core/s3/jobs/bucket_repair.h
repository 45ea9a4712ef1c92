// The repair of buckets after a recovery (core/aws/repair_pass.h). Buckets come before objects.
#pragma once

#include "core/aws/repair_pass.h"

namespace keelson::api::s3 {

// Makes the list of buckets, and each bucket's record and settings, agree with the rows that exist.
Result<void> repair_buckets(RepairPass& pass);
Result<void> repair_bucket(RepairPass& pass, const std::string& name);

// Makes objects, versions and parts agree with each other and with their blobs. One whose bytes are
// lost is removed. The bytes of all others are kept from the collector.
Result<void> repair_objects(RepairPass& pass);

}  // namespace keelson::api::s3
