// Tested by tests/tools/server/settings_test.cc.
#include "tools/server/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "core/base/text.h"
#include "core/runtime/address.h"
#include "tools/server/config_file.h"

namespace keelson::server {

namespace {

constexpr const char* kConfigFlag = "--config";

// Removes --config from the arguments, and returns its value if it was there.
Result<std::optional<std::string>> take_config_path(std::vector<std::string>& arguments) {
  const std::string with_value = std::string(kConfigFlag) + "=";
  std::vector<std::string> rest;
  std::optional<std::string> path;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    std::string named;
    if (arguments[i] == kConfigFlag && i + 1 < arguments.size()) {
      named = arguments[++i];
    } else if (arguments[i].starts_with(with_value)) {
      named = arguments[i].substr(with_value.size());
    } else {
      rest.push_back(arguments[i]);
      continue;
    }
    if (path && *path != named) {
      return Error{
          ErrorCode::invalid_argument,
          fmt::format("--config: only one file is supported; merge '{}' and '{}'", *path, named)};
    }
    path = std::move(named);
  }
  arguments = std::move(rest);
  return path;
}

// Returns the path from the first source that has one. An empty path means no file.
Result<std::string> find_config_path(std::vector<std::string>& arguments, Environment& variables) {
  TRY(auto path, take_config_path(arguments));
  for (Settings* source : {&variables.settings, &variables.defaults}) {
    auto setting = source->extract(kConfigFlag);
    if (path || !setting) continue;
    TRY(const auto named, take_config_path(setting.mapped().arguments));
    path = named.value_or("");
  }
  return path.value_or("");
}

// An image bootstraps a single node on loopback. A node that other machines can reach may belong to
// a cluster, and must not found another after it has lost its volume.
bool names_other_machines(const std::vector<std::string>& arguments) {
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string flag = arguments[i].substr(0, arguments[i].find('='));
    if (flag != "--peers" && flag != "--advertise" && flag != "--raft-listen") continue;
    const bool is_apart = flag == arguments[i] && i + 1 < arguments.size();
    const std::string& value = arguments[is_apart ? i + 1 : i];
    const auto address = split_address(value.substr(value.rfind('=') + 1));
    if (value.contains(',') || !address || !is_loopback(*address)) return true;
  }
  return false;
}

constexpr std::string_view kPrefix = "KEELSON_";
constexpr std::string_view kDefaultPrefix = "KEELSON_DEFAULT_";

// Turns "s3-listen" into "S3_LISTEN".
std::string in_capitals(std::string name) {
  for (char& letter : name) {
    const auto upper = static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
    letter = letter == '-' ? '_' : upper;
  }
  return name;
}

bool has_part(std::string_view name, std::initializer_list<std::string_view> parts) {
  return std::ranges::any_of(parts, [name](auto part) { return name.contains(part); });
}

// Kubernetes and Docker's links make these for a service whose name begins with "keelson".
bool describes_a_service(const std::string& variable, std::string_view value) {
  if (variable.ends_with("_PORT")) {
    for (const char* scheme : {"tcp://", "udp://", "sctp://"}) {
      if (value.starts_with(scheme)) return true;
    }
  }
  const std::string words = variable + "_";
  return has_part(words, {"_SERVICE_HOST_", "_SERVICE_PORT_", "_ENV_KEELSON_"}) ||
         (has_part(words, {"_PORT_"}) && has_part(words, {"_TCP_", "_UDP_", "_SCTP_"}));
}

// keelsonctl, keelson-sim and the balancers' configurations read these.
bool is_for_another_program(const std::string& variable) {
  constexpr std::string_view kNode = "KEELSON_S3_N";
  if (variable.starts_with(kNode) && variable.size() == kNode.size() + 1) return true;
  for (const char* name : {"ADMIN", "ADMIN_CA_FILE", "PROBE", "S3_NAME", "SIM_WORKER"}) {
    if (variable == std::string(kPrefix) + name) return true;
  }
  return false;
}

// Returns the one of `names` that was probably meant, or an empty string.
std::string similar_name(const std::string& name, const std::vector<std::string>& names) {
  if (std::string meant = nearest(name, names); !meant.empty()) return meant;
  // Some flags that name a file end in "-file" and some do not, so people guess.
  std::string stem = name;
  for (const std::string_view ending : {"_FILE", "_PATH"}) {
    if (stem.ends_with(ending)) stem.resize(stem.size() - ending.size());
  }
  for (const std::string& guess : {stem, stem + "_FILE"}) {
    if (std::ranges::find(names, guess) != names.end()) return guess;
  }
  return nearest(stem, names);
}

// Returns the warning about a variable that sets no flag, or an error if ignoring it is unsafe.
Result<std::string> warn_of_unknown(const std::string& variable, std::string_view prefix,
                                    const std::vector<std::string>& names) {
  const std::string name = in_capitals(variable.substr(prefix.size()));
  if (const std::string meant = similar_name(name, names); !meant.empty()) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("unknown environment variable {}; did you mean {}{}?", variable,
                             prefix, meant)};
  }
  if (has_part(name,
               {"CRED", "SECRET", "PASSWORD", "TOKEN", "KEY", "AUTH", "TLS", "SSL", "CERT"})) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("unknown environment variable {}: it would not protect this node. "
                             "Unset it, and see `keelson serve --help` for credentials and TLS",
                             variable)};
  }
  return fmt::format("ignoring unknown environment variable {}; see `keelson serve --help`",
                     variable);
}

Setting setting_of(const cli::Flag& flag, const std::string& variable, std::string_view value) {
  // Files of variables often have CRLF line ends. A directory keeps its exact name: under another
  // name the node would not find its data.
  if (flag.value_name != "DIR") value = without_margins(value);
  if (value.empty()) return {.origin = variable};
  return {.origin = variable, .arguments = {fmt::format("{}={}", flag.name, value)}};
}

}  // namespace

std::string CombinedSettings::with_origin(const std::string& message) const {
  const std::string subject = message.substr(0, message.find(':'));
  const auto setting = added.find(subject.starts_with("--") ? subject : "--" + subject);
  if (setting == added.end()) return message;
  return fmt::format("{} (set by {})", message, setting->second.origin);
}

Result<CombinedSettings> combine_settings(const std::vector<std::string>& arguments,
                                          const std::vector<std::string>& environment,
                                          const std::vector<cli::Flag>& flags) {
  TRY(Environment variables, read_environment(environment, flags));
  CombinedSettings combined{.arguments = arguments, .added = {}, .warnings = variables.warnings};
  TRY(const std::string path, find_config_path(combined.arguments, variables));
  Settings file;
  if (!path.empty()) {
    TRY(file, read_config_file(path, flags));
  }
  std::set<std::string> given;
  for (const std::string& argument : combined.arguments) {
    given.insert(argument.substr(0, argument.find('=')));
  }
  for (const Settings* source : {&variables.settings, &file, &variables.defaults}) {
    if (source == &variables.defaults && names_other_machines(combined.arguments)) {
      variables.defaults.erase("--bootstrap");
    }
    for (const auto& [flag, setting] : *source) {
      if (setting.arguments.empty()) {
        if (source != &variables.defaults) variables.defaults.erase(flag);
      } else if (given.insert(flag).second) {
        combined.arguments.insert(combined.arguments.end(), setting.arguments.begin(),
                                  setting.arguments.end());
        combined.added.emplace(flag, setting);
      }
    }
  }
  return combined;
}

Result<Environment> read_environment(const std::vector<std::string>& lines,
                                     const std::vector<cli::Flag>& flags) {
  std::vector<std::string> names;
  for (const cli::Flag& flag : flags) names.push_back(in_capitals(flag.name.substr(2)));
  Environment environment;
  for (const std::string& line : lines) {
    const std::size_t equals = line.find('=');
    const std::string variable = line.substr(0, equals);
    if (equals == std::string::npos || !in_capitals(variable).starts_with(kPrefix)) continue;
    const std::string value = line.substr(equals + 1);
    const bool is_default = variable.starts_with(kDefaultPrefix);
    const std::string_view prefix = is_default ? kDefaultPrefix : kPrefix;
    const auto found = std::ranges::find(names, variable.substr(prefix.size()));
    if (variable.starts_with(prefix) && found != names.end()) {
      const cli::Flag& flag = flags[static_cast<std::size_t>(found - names.begin())];
      Settings& settings = is_default ? environment.defaults : environment.settings;
      settings[flag.name] = setting_of(flag, variable, value);
    } else if (!value.empty() && !describes_a_service(variable, value) &&
               !is_for_another_program(variable)) {
      TRY(std::string warning, warn_of_unknown(variable, prefix, names));
      environment.warnings.push_back(std::move(warning));
    }
  }
  return environment;
}

std::vector<std::string> variables_of_serve(const std::vector<std::string>& lines) {
  std::vector<std::string> variables;
  for (const std::string& line : lines) {
    const std::string variable = line.substr(0, line.find('='));
    if (!variable.starts_with(kPrefix) || variable.starts_with(kDefaultPrefix)) continue;
    const std::string value = line.substr(std::min(line.size(), variable.size() + 1));
    if (value.empty() || describes_a_service(variable, value)) continue;
    if (!is_for_another_program(variable)) variables.push_back(variable);
  }
  return variables;
}

}  // namespace keelson::server
