// Combines the sources of a node's flags. For each flag the first source that sets it wins:
//
//   1. the command line
//   2. the environment: KEELSON_S3_LISTEN
//   3. the file that --config names
//   4. an image's defaults: KEELSON_DEFAULT_S3_LISTEN
//
// An empty variable sets nothing, but it cancels an image's default.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "tools/common/command_line.h"

namespace keelson::server {

// What one source says about one flag.
struct Setting {
  std::string origin;                       // For messages: a variable, or a file and a line.
  std::vector<std::string> arguments = {};  // Empty: the flag is to keep its built-in default.
};
using Settings = std::map<std::string, Setting>;  // By flag.

struct CombinedSettings {
  std::vector<std::string> arguments;  // One command line with all sources, and without --config.
  Settings added;                      // The flags that did not come from the command line.
  std::vector<std::string> warnings;

  // Appends the origin of the flag that an error message begins with, if that flag was added.
  std::string with_origin(const std::string& message) const;
};

// `environment` has lines of the form NAME=VALUE. Errors: invalid_argument; not_found for a missing
// configuration file.
Result<CombinedSettings> combine_settings(const std::vector<std::string>& arguments,
                                          const std::vector<std::string>& environment,
                                          const std::vector<cli::Flag>& flags);

// The flags of `keelson serve` as environment variables, which is how containers are configured.
//
// No variable that begins with KEELSON_ is ignored silently. Each is one of these:
//   - a setting (KEELSON_S3_LISTEN), or a default for one (KEELSON_DEFAULT_S3_LISTEN);
//   - one that Kubernetes or Docker sets for a service, or that another Keelson program reads;
//   - an error, if it resembles a setting or seems to be meant to protect the node;
//   - a warning.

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
