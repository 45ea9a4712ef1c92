// The TOML file that --config names. Its keys are the flags without their dashes.
//
//   node-id = "n1"
//   bootstrap = true
//   s3-domain = ["s3.example.com", "s3.internal"]
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"
#include "tools/common/command_line.h"
#include "tools/server/settings.h"

namespace keelson::server {

// Errors: those of read_text_file(); invalid_argument, with the line that is wrong.
Result<Settings> read_config_file(const std::string& path, const std::vector<cli::Flag>& flags);

}  // namespace keelson::server
