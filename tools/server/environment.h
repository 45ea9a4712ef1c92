// The flags of `keelson serve` as environment variables, which is how containers are configured.
//
// No variable that begins with KEELSON_ is ignored silently. Each is one of these:
//   - a setting (KEELSON_S3_LISTEN), or a default for one (KEELSON_DEFAULT_S3_LISTEN);
//   - one that Kubernetes or Docker sets for a service, or that another Keelson program reads;
//   - an error, if it resembles a setting or seems to be meant to protect the node;
//   - a warning.
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"
#include "tools/common/command_line.h"
#include "tools/server/settings.h"

namespace keelson::server {

struct Environment {
  Settings settings;
  Settings defaults;  // An image sets these. They rank below everything that an operator says.
  std::vector<std::string> warnings;
};

// `lines` have the form NAME=VALUE. Errors: invalid_argument.
Result<Environment> read_environment(const std::vector<std::string>& lines,
                                     const std::vector<cli::Flag>& flags);

// Returns the names of the variables by which an operator has tried to configure a node.
std::vector<std::string> variables_of_serve(const std::vector<std::string>& lines);

}  // namespace keelson::server
