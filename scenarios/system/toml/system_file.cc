// Tested by tests/scenarios/programs/programs_test.py.
#include "scenarios/system/toml/system_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include "core/base/text.h"
#include "scenarios/system/toml/aws_keys.h"
#include "scenarios/system/toml/client_keys.h"
#include "scenarios/system/toml/harness_keys.h"
#include "scenarios/system/toml/host_keys.h"
#include "scenarios/system/toml/known_failure_keys.h"
#include "scenarios/system/toml/leader_keys.h"
#include "scenarios/system/toml/machine_keys.h"
#include "scenarios/system/toml/storm_keys.h"
#include "scenarios/system/toml/test_keys.h"
#include "scenarios/system/toml/variables.h"

namespace keelson::programs {

namespace {

void read_promises(const Keys& keys, System& system) {
  system.never_printed = keys.texts("never_printed", system.never_printed);
  system.start_within = keys.time("start_within", system.start_within);
  system.answer_within = keys.time("answer_within", system.answer_within);
  system.has_answer_limit = keys.has("answer_within");
  for (const std::string& path : keys.texts("files")) {
    if (!path.starts_with('/')) {
      keys.refuse("files", fmt::format("has '{}', which is no path such as /var/log/my.log", path));
    } else {
      system.log_files.push_back(path.substr(1));
    }
  }
}

Texts names_of(const Host& host) {
  Texts names = host.aliases;
  names.insert(names.begin(), {host.name, host.address});
  return names;
}

// Refuses a name or an address that is `taken`. Several machines may share an alias.
void check_names(const Keys& keys, const Host& host, std::map<std::string, bool>& taken) {
  for (const std::string& name : names_of(host)) {
    const bool is_alias = name != host.name && name != host.address;
    const auto [other, is_new] = taken.emplace(name, is_alias);
    if (is_new || (is_alias && other->second)) continue;
    keys.complaints().add(keys.line(),
                          fmt::format("there are two machines or clients called '{}'", name));
  }
}

void read_hosts(const Keys& file, const std::filesystem::path& beside, System& system) {
  std::map<std::string, bool> taken;  // True for an alias.
  for (const Host& host : system.machines) {
    for (const std::string& name : names_of(host)) taken.emplace(name, false);
  }
  std::size_t next = system.machines.size();
  for (const Keys& keys : read_machines(file, beside, system)) {
    check_names(keys, system.machines[next++], taken);
  }
  for (const Keys& group : file.each("client")) {
    std::size_t position = system.machines.size() + system.clients.size() + 1;
    for (const Keys& keys : expand_count(group, position)) {
      if (!has_room_for(keys, position)) return;
      system.clients.push_back(read_client(keys, position++, system.machines, beside));
      check_names(keys, system.clients.back().host, taken);
    }
  }
}

bool has_health_check(const Host& host) {
  return std::any_of(host.services.begin(), host.services.end(),
                     [](const Service& service) { return service.check.has_value(); });
}

Result<std::string> read_text(const std::string& path) {
  std::error_code ignored;
  std::ifstream file(path);
  if (!file || !std::filesystem::is_regular_file(path, ignored)) {
    return Error{ErrorCode::invalid_argument, "cannot read " + path};
  }
  std::ostringstream bytes;
  bytes << file.rdbuf();
  auto text = plain_text(bytes.str());
  if (!text) return Error{ErrorCode::invalid_argument, path + " " + text.error().message};
  return text;
}

// The parser speaks of characters; these two mistakes have a plainer name.
std::string hint_for(const std::string& text, std::uint32_t line) {
  std::istringstream lines(text);
  std::string wrong;
  for (std::uint32_t i = 0; i < line; ++i) std::getline(lines, wrong);
  const std::size_t equals = wrong.find('=');
  if (equals == std::string::npos) return "";
  const std::string_view value = without_margins(std::string_view(wrong).substr(equals + 1));
  const std::string meant = nearest(value, {"true", "false"});
  if (!meant.empty()) return fmt::format("; is '{}' meant, in small letters?", meant);
  return is_name(value) || value.starts_with('/') ? "; a text needs quotes" : "";
}

}  // namespace

const Texts& system_keys() {
  static const Texts kKeys = top_level_keys().names();
  return kKeys;
}

void extend_system(const Keys& given, const std::filesystem::path& beside, System& system) {
  const Keys keys = given.described_by(top_level_keys());
  system.about = keys.text("about", system.about);
  if (system.about.empty()) system.about = "A system keeps its promises.";
  read_test(keys, beside, system);
  read_hosts(keys, beside, system);
  // With [aws], a workload or a client can be the whole system.
  if (system.machines.empty() && (!keys.has("aws") || keys.has("setup") || keys.has("action"))) {
    keys.refuse("machine",
                "is missing: a system has at least one [[machine]], or else a [cluster]");
  }
  read_operator_commands(keys, system);
  read_storm(keys, system);
  read_leader(keys, system);
  read_promises(keys.one("promises"), system);
  read_known_failures(keys, system);
  read_harness(keys, beside, system);
  read_aws(keys, system);
  for (Host& host : system.machines) {
    host.program_as_read = std::make_shared<const packaged::Program>(host.program);
  }
}

Result<toml::table> read_toml(const std::string& path) {
  TRY(const std::string text, read_text(path));
  toml::parse_result parsed = toml::parse(text);
  if (parsed) return std::move(parsed).table();
  const std::uint32_t line = parsed.error().source().begin.line;
  Complaints complaints(path);
  complaints.add(line, std::string(parsed.error().description()) + hint_for(text, line));
  return *complaints.first();
}

Result<System> read_system(const std::string& path) {
  TRY(const toml::table whole, read_toml(path));
  Complaints complaints(path);
  const Keys keys(whole, top_level_keys(), complaints);
  std::error_code ignored;
  System system;
  allow_occasional_faults(system);
  system.former_faults = damaging_faults();
  extend_system(keys, std::filesystem::absolute(path, ignored).parent_path(), system);
  const bool is_observed =
      !system.clients.empty() || !system.extensions.empty() || system.antithesis.is_on ||
      (system.leader && system.leader->only_one) ||
      std::any_of(system.machines.begin(), system.machines.end(), has_health_check);
  if (!is_observed && !complaints.first()) {
    keys.refuse("client", "is missing: a [[client]] shows that the system works");
  }
  if (complaints.first()) return *complaints.first();
  return system;
}

}  // namespace keelson::programs
