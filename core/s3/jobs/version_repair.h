// The repair of one object's rows (versions.h), which a shard's end may have put in several groups.
#pragma once

#include <string>

#include "core/aws/repair_pass.h"

namespace keelson::api::s3 {

// Derives the object row, the version rows and the places from the records that have survived.
// `lost` is the row of a version to drop, unless that row has changed. Errors: conflict, and those
// of RepairPass.
Result<void> repair_versions(RepairPass& pass, const std::string& bucket, const std::string& key,
                             const kv::ScannedRow* lost = nullptr);

}  // namespace keelson::api::s3
