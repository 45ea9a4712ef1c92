// A scenario file with [cluster] has the flags of `run storm`. docs/testing/cluster.md has its
// keys.
#pragma once

#include <optional>
#include <string>

#include "core/base/result.h"
#include "tools/engine/specs/scenario_spec.h"

namespace keelson::simulate {

// Returns nothing for any other file, if this program has a reader that will say what is wrong with
// it. Errors: invalid_argument, and those of reading.
Result<std::optional<StormChoice>> read_cluster_file(const std::string& path);

}  // namespace keelson::simulate
