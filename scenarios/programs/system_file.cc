// Tested by tests/scenarios/programs/programs_test.py.
#include "scenarios/programs/system_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "core/base/text.h"
#include "scenarios/programs/client_keys.h"
#include "scenarios/programs/fault_names.h"
#include "scenarios/programs/host_keys.h"
#include "scenarios/programs/toml_keys.h"

namespace keelson::programs {

namespace {

constexpr std::size_t kMachinesMost = 200;

// The words under `key`, each one of `known`.
Texts read_words(const Keys& keys, std::string_view key, const Texts& known, Texts otherwise) {
  Texts words = keys.texts(key, std::move(otherwise));
  for (const std::string& word : words) {
    if (std::find(known.begin(), known.end(), word) == known.end()) {
      keys.refuse_word(key, word, known);
    }
  }
  return words;
}

void read_storm(const Keys& keys, System& system) {
  system.storm = keys.time("length", system.storm);
  system.lose_names = keys.flag("lose_names", true);
  const Texts known = fault_names();
  Texts names = read_words(keys, "faults", known, known);
  for (const std::string& name : read_words(keys, "without", known, {})) std::erase(names, name);
  system.faults = profile_of(names);
  system.preempts = std::find(names.begin(), names.end(), kPreemption) != names.end();
}

void read_promises(const Keys& keys, System& system) {
  system.never_printed = keys.texts("never_printed");
  system.may_crash = keys.flag("may_crash", false);
  system.answer_within = keys.time("answer_within", system.answer_within);
  for (const std::string& path : keys.texts("files")) {
    if (!path.starts_with('/')) {
      keys.refuse("files", fmt::format("has '{}', which is no path such as /var/log/my.log", path));
    } else {
      system.log_files.push_back(path.substr(1));
    }
  }
}

void check_names(const std::vector<const toml::table*>& tables, const System& system,
                 Complaints& complaints) {
  std::set<std::string> taken;
  for (std::size_t i = 0; i < tables.size(); ++i) {
    const Host& host = i < system.machines.size() ? system.machines[i]
                                                  : system.clients[i - system.machines.size()].host;
    for (const std::string& name : {host.name, host.address}) {
      if (taken.insert(name).second) continue;
      complaints.add(tables[i]->source().begin.line,
                     fmt::format("there are two machines or clients called '{}'", name));
    }
  }
}

System to_system(const toml::table& whole, const std::filesystem::path& beside,
                 Complaints& complaints) {
  const Keys keys(whole, "the file", {"about", "machine", "client", "storm", "promises"},
                  complaints);
  System system;
  system.about = keys.text("about", "A system keeps its promises.");
  std::vector<const toml::table*> tables = keys.tables("machine");
  if (tables.empty()) keys.refuse("machine", "is missing: a system has at least one [[machine]]");
  const std::vector<const toml::table*> clients = keys.tables("client");
  if (clients.empty()) {
    keys.refuse("client", "is missing: a [[client]] shows that the system works");
  }
  if (tables.size() + clients.size() > kMachinesMost) {
    keys.refuse("machine", fmt::format("and 'client' are more than {}", kMachinesMost));
    return system;
  }
  for (const toml::table* const table : tables) {
    const Keys machine(*table, "[[machine]]", host_keys(), complaints);
    (void)machine.needed_text("program");
    system.machines.push_back(read_host(machine, system.machines.size() + 1, beside));
  }
  for (const toml::table* const table : clients) {
    const Keys client(*table, "[[client]]", client_keys(), complaints);
    const std::size_t position = tables.size() + 1;
    system.clients.push_back(read_client(client, position, system.machines, beside));
    tables.push_back(table);
  }
  check_names(tables, system, complaints);
  const Texts of_storm = {"length", "faults", "without", "lose_names"};
  read_storm({keys.table("storm"), "[storm]", of_storm, complaints}, system);
  const Texts of_promises = {"never_printed", "files", "answer_within", "may_crash"};
  read_promises({keys.table("promises"), "[promises]", of_promises, complaints}, system);
  return system;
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

Result<System> read_system(const std::string& path) {
  TRY(const std::string text, read_text(path));
  Complaints complaints(path);
  const toml::parse_result parsed = toml::parse(text);
  if (!parsed) {
    const std::uint32_t line = parsed.error().source().begin.line;
    complaints.add(line, std::string(parsed.error().description()) + hint_for(text, line));
    return *complaints.first();
  }
  std::error_code ignored;
  const std::filesystem::path beside = std::filesystem::absolute(path, ignored).parent_path();
  System system = to_system(parsed.table(), beside, complaints);
  if (complaints.first()) return *complaints.first();
  return system;
}

}  // namespace keelson::programs
