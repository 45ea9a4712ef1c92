// Tested by tests/scenarios/programs/programs_test.py,
// tests/scenarios/programs/test_known_failures.py, tests/scenarios/programs/test_roles.py,
// tests/scenarios/aws/test_scenario_files.py and tests/tools/test_command.py.
#include "scenarios/programs/readers/toml/system_file.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <sstream>
#include <utility>

#include "core/aws_faults/fault.h"
#include "core/base/text.h"
#include "scenarios/base/verdict/recorder.h"
#include "scenarios/programs/command/environment.h"
#include "scenarios/programs/command/tested_command.h"
#include "scenarios/programs/description/host_files.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/description/variants.h"
#include "scenarios/programs/readers/toml/client_keys.h"
#include "scenarios/programs/readers/toml/harness_keys.h"
#include "scenarios/programs/readers/toml/host_keys.h"
#include "scenarios/programs/readers/toml/machine_keys.h"
#include "scenarios/programs/readers/toml/program_keys.h"
#include "scenarios/programs/readers/toml/storm_keys.h"
#include "scenarios/programs/readers/toml/toml_keys.h"
#include "scenarios/programs/readers/toml/variables.h"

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
  return utf8_text(std::move(bytes).str(), path);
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

Texts crash_signals() {
  return {"SIGABRT", "SIGBUS", "SIGFPE", "SIGILL", "SIGKILL", "SIGSEGV", "SIGTRAP"};
}

bool is_crash_signal(const std::string& text) {
  return std::ranges::count(crash_signals(), to_lower(text), to_lower) > 0;
}

// The forms are "postgres", "SIGABRT" and "postgres:SIGABRT".
AllowedCrash read_allowed_crash(const Keys& keys, const std::string& text) {
  const std::size_t colon = text.rfind(':');
  AllowedCrash allowed;
  if (colon != std::string::npos) {
    allowed = {.program = text.substr(0, colon), .signal = text.substr(colon + 1)};
  } else if (text.starts_with("SIG") || is_crash_signal(text)) {
    allowed.signal = text;
  } else {
    allowed.program = text;
  }
  const bool has_signal = colon != std::string::npos || !allowed.signal.empty();
  if (has_signal) allowed.signal = keys.one_of("may_crash", allowed.signal, crash_signals());
  if (allowed.program.empty()) keys.refuse("may_crash", "has an entry with an empty program");
  return allowed;
}

void read_may_crash(const Keys& promises, System& system) {
  const toml::node* const node = promises.node("may_crash");
  if (node == nullptr) return;
  if (!node->is_array()) {
    system.may_crash = promises.flag("may_crash", system.may_crash);
    return;
  }
  system.may_crash = false;
  for (const std::string& text : promises.texts("may_crash")) {
    system.allowed_crashes.push_back(read_allowed_crash(promises, text));
  }
}

AcceptedFailure read_accepted(const Keys& keys) {
  bool is_limited = false;
  for (const std::string_view key :
       {"test", "machine", "program", "signal", "place", "text", "reason"}) {
    if (keys.has(key) && without_margins(keys.text(key)).empty()) keys.refuse(key, "is empty");
    is_limited |= keys.has(key) && key != "reason";
  }
  AcceptedFailure entry{.promise = keys.word("promise"),
                        .text = is_limited ? keys.text("text") : keys.needed_text("text"),
                        .reason = keys.text("reason"),
                        .test = keys.text("test"),
                        .machine = keys.text("machine"),
                        .program = keys.text("program"),
                        .place = keys.text("place")};
  if (keys.has("signal"))
    entry.signal = keys.one_of("signal", keys.text("signal"), crash_signals());
  if (entry.reason == kReasonOfFlag && entry.text.ends_with(kAfterNameOfTest) &&
      entry.text != kAfterNameOfTest) {
    entry.test = std::exchange(entry.text, "");
    entry.test.erase(entry.test.rfind(kAfterNameOfTest));
  }
  return entry;
}

BlindSpot read_blind_spot(const Keys& keys, const System& system) {
  BlindSpot spot{.controls = keys.words("controls"),
                 .machines = read_machine_names(keys, "on", system),
                 .reason = keys.text("reason")};
  if (keys.has("controls") && keys.texts("controls").empty()) keys.refuse("controls", "is empty");
  if (keys.has("reason") && without_margins(spot.reason).empty()) keys.refuse("reason", "is empty");
  if (keys.has("on") && spot.controls != Texts{kDeadServer}) {
    keys.refuse("on", "is only for the control dead_server, as the others strike all machines");
  }
  return spot;
}

// Reads the keys by which a file says what is no news: `may_crash`, [[accept]] and [[blind_spot]].
// `file` has the keys of the top level.
void read_known_failures(const Keys& file, System& system) {
  read_may_crash(file.one("promises"), system);
  for (const Keys& keys : file.each("blind_spot")) {
    system.blind_spots.push_back(read_blind_spot(keys, system));
  }
  for (const Keys& keys : file.each("accept")) {
    system.accepted.push_back(read_accepted(keys));
  }
}

void check_leader_keys(const Keys& file, const Keys& keys, const LeaderSign& sign) {
  if (keys.has("command") + keys.has("get") + keys.has("printed") != 1) {
    return file.refuse("leader", "needs one of 'command', 'get' and 'printed'");
  }
  if (keys.has("get") && !sign.get.starts_with('/')) keys.refuse("get", "must begin with /");
  if (keys.has("port") && !keys.has("get")) keys.refuse("port", "is only for 'get'");
  if (!keys.has("printed")) return;
  if (sign.printed.empty()) keys.refuse("printed", "must not be empty");
  for (const char* const key : {"expect", "every", "only_one", "term", "overlap"}) {
    if (keys.has(key)) keys.refuse(key, "means nothing with 'printed'");
  }
}

void read_leader_promise(const Keys& keys, const System& system, LeaderSign& sign) {
  const bool is_implied = keys.has("term") || keys.has("overlap");
  sign.only_one = keys.flag("only_one", is_implied);
  sign.term = keys.text("term");
  sign.overlap = keys.time("overlap", sign.overlap);
  if (is_implied && !sign.only_one)
    keys.refuse("only_one", "must be true with 'term' or 'overlap'");
  if (keys.has("term") && sign.term.empty()) keys.refuse("term", "must not be empty");
  if (!sign.only_one) return;
  if (sign.machines.size() == 1) keys.refuse("only_one", "needs two machines that can lead");
  const auto is_taken = [](const Host& host) { return host.name == kLeaderProbeMachine; };
  if (std::ranges::any_of(system.machines, is_taken) ||
      std::ranges::any_of(system.clients, is_taken, &Client::host)) {
    keys.refuse("only_one", std::string("needs the name '") + kLeaderProbeMachine + "' for itself");
  }
  if (keys.has("get")) sign.every = std::chrono::milliseconds(100);
}

// Reads [leader], which says how to tell the machine that leads.
// REQUIRES: the machines have been read.
void read_leader(const Keys& file, System& system) {
  if (!file.has("leader")) return;
  const Keys keys = file.one("leader");
  LeaderSign sign{.machines = read_machine_names(keys, "on", system),
                  .get = keys.text("get"),
                  .expect = keys.text("expect"),
                  .printed = keys.text("printed")};
  sign.port = static_cast<std::uint16_t>(keys.number("port", sign.port));
  read_leader_promise(keys, system, sign);
  sign.every = keys.time("every", sign.every);
  check_leader_keys(file, keys, sign);
  for (Host& host : system.machines) {
    if (!keys.has("command") || std::ranges::count(sign.machines, host.name) == 0) continue;
    sign.command = read_command(keys, "command", host);
    host.commands.push_back(command_on(host, sign.command));
  }
  system.leader = std::move(sign);
}

constexpr std::string_view kFifoSuffix = ".fifo";

bool is_dns_label_text(std::string_view text, std::string_view more = "") {
  return std::ranges::all_of(text, [more](char each) {
    return (each >= 'a' && each <= 'z') || (each >= '0' && each <= '9') || each == '-' ||
           more.contains(each);
  });
}

void check_queue_or_topic_name(const Keys& keys, std::string_view key, std::string_view name) {
  const std::size_t suffix = name.ends_with(kFifoSuffix) ? kFifoSuffix.size() : 0;
  if (name.size() <= 80 && is_name(name.substr(0, name.size() - suffix))) return;
  keys.refuse(key, fmt::format("has '{}': use up to 80 letters, digits, '-' and '_', and end a "
                               "FIFO name in .fifo",
                               name));
}

void read_buckets_and_queues(const Keys& keys, AwsSettings& aws) {
  for (const std::string& name : keys.texts("buckets")) {
    if (name.size() < 3 || name.size() > 63 || !is_dns_label_text(name, ".")) {
      keys.refuse("buckets",
                  fmt::format("has '{}': use 3 to 63 small letters, digits, '-' and '.'", name));
    }
    if (std::ranges::count(aws.buckets, name) == 0) aws.buckets.push_back(name);
  }
  for (const std::string& name : keys.texts("queues")) {
    check_queue_or_topic_name(keys, "queues", name);
    aws.queues.push_back(name);
  }
}

AwsSettings::Key read_table_key(const Keys& keys, std::string_view key) {
  const std::string text = keys.text(key);
  const std::size_t colon = text.rfind(':');
  AwsSettings::Key read{.name = text.substr(0, colon)};
  if (colon != std::string::npos) read.type = text.substr(colon + 1);
  const bool has_type = read.type == "S" || read.type == "N" || read.type == "B";
  if (keys.has(key) && (read.name.empty() || !has_type)) {
    keys.refuse(key,
                R"(must be a name such as "id", or a name and a type: "id:S", "id:N", "id:B")");
  }
  return read;
}

void read_aws_table(const Keys& keys, AwsSettings& aws) {
  AwsSettings::Table table{.name = keys.text("name"),
                           .partition_key = read_table_key(keys, "partition_key"),
                           .sort_key = read_table_key(keys, "sort_key")};
  std::string plain = table.name;
  std::ranges::replace(plain, '.', '-');
  if (plain.size() < 3 || plain.size() > 255 || !is_name(plain)) {
    keys.refuse("name", "must have 3 to 255 letters, digits, '-', '_' and '.'");
  } else if (std::ranges::count(aws.tables, table.name, &AwsSettings::Table::name) > 0) {
    keys.refuse("name", "is that of another table");
  } else if (keys.has("sort_key") && table.sort_key.name == table.partition_key.name) {
    keys.refuse("sort_key", "must differ from 'partition_key'");
  }
  aws.tables.push_back(std::move(table));
}

void read_aws_topic(const Keys& keys, AwsSettings& aws) {
  AwsSettings::Topic topic{.name = keys.text("name"), .queues = keys.texts("queues")};
  check_queue_or_topic_name(keys, "name", topic.name);
  for (const std::string& queue : topic.queues) {
    if (std::ranges::count(aws.queues, queue) == 0) {
      keys.refuse("queues",
                  fmt::format("has '{}', which is not among the 'queues' of [aws]", queue));
    } else if (queue.ends_with(kFifoSuffix) && !topic.name.ends_with(kFifoSuffix)) {
      keys.refuse("queues",
                  fmt::format("has the FIFO queue '{}', which needs a FIFO topic", queue));
    }
  }
  aws.topics.push_back(std::move(topic));
}

std::set<std::uint16_t> read_local_ports(const Keys& keys) {
  std::set<std::uint16_t> ports;
  const toml::array* const list = keys.node("local_ports")->as_array();
  for (std::size_t i = 0; list != nullptr && i < list->size(); ++i) {
    const std::int64_t port = (*list)[i].value_exact<std::int64_t>().value_or(0);
    ports.insert(port > 0 && port <= UINT16_MAX ? static_cast<std::uint16_t>(port) : 0);
  }
  if (list == nullptr || ports.contains(0))
    keys.refuse("local_ports", "must be a list of ports, such as [4566]");
  return ports;
}

void refuse_names_of_aws(const Keys& file, const Host& host) {
  if (host.name != kAwsMachine && host.address != kAwsAddress &&
      std::ranges::count(host.aliases, std::string(kAwsMachine)) == 0) {
    return;
  }
  file.refuse("aws", fmt::format("needs the name '{}' and the address {}, but '{}' has one of them",
                                 kAwsMachine, kAwsAddress, host.name));
}

// Reads [aws]: the resources and faults of the simulated AWS.
// Does nothing if the file has no such table. Call it after the last machine was added.
void read_aws(const Keys& file, System& system) {
  if (!file.has("aws")) return;
  const Keys keys = file.one("aws");
  if (!system.aws) system.aws = AwsSettings{.faults = aws_faults::all_fault_names()};
  AwsSettings& aws = *system.aws;
  aws.region = keys.text("region", aws.region);
  if (std::ranges::count(aws.region, '-') < 2 || !is_dns_label_text(aws.region)) {
    keys.refuse("region", "must be a region such as \"eu-west-1\"");
  }
  read_buckets_and_queues(keys, aws);
  for (const Keys& table : keys.each("table")) read_aws_table(table, aws);
  for (const Keys& topic : keys.each("topic")) read_aws_topic(topic, aws);
  aws.faults = keys.words("faults", aws.faults);
  for (const std::string& name : keys.words("without")) std::erase(aws.faults, name);
  aws.longest_delay = keys.time("longest_delay", aws.longest_delay);
  aws.spares_resources = keys.flag("spare_resources", aws.spares_resources);
  if (keys.has("local_ports")) aws.local_ports = read_local_ports(keys);
  if (!keys.texts("replace").empty() && aws.aliases.empty()) {
    keys.refuse("replace", "names services of a Compose file, but there is none");
  }
  for (const Host& host : system.machines) refuse_names_of_aws(file, host);
  for (const Client& client : system.clients) refuse_names_of_aws(file, client.host);
}

std::string read_test_folder(const Keys& keys, const std::filesystem::path& beside) {
  const std::filesystem::path given = beside / keys.text("folder");
  std::error_code error;
  std::string folder = std::filesystem::canonical(given, error);
  if (error || !std::filesystem::is_directory(folder, error)) {
    keys.refuse("folder", "is not a directory: " + given.lexically_normal().string());
    return "/";
  }
  if (!can_be_shown(folder)) {
    keys.refuse("folder", fmt::format("is {}, which looks empty in the simulator because other "
                                      "programs change it; work in a folder below it",
                                      folder));
  }
  return folder;
}

// The command runs as the caller would run it: in the folder, as the same user, with the same PATH.
packaged::Program read_test_settings(const Keys& keys, const std::filesystem::path& beside,
                                     scenarios::Secrets& secrets) {
  packaged::Program settings{.path = ""};
  settings.working_directory = read_test_folder(keys, beside);
  settings.visible_paths = {settings.working_directory};
  // On one processor, runtimes such as Go's would run nothing in parallel.
  settings.resources.processors = 4;
  settings.user = fmt::format("{}:{}", geteuid(), getegid());
  settings.environment = variables_of_toolchains(variables_of_caller());
  const VariableValues offered = variables_to_inherit();
  for (const std::string& name : keys.texts("inherit")) {
    if (const std::string* value = secrets.take(name, offered)) settings.environment[name] = *value;
  }
  settings.environment["PWD"] = settings.working_directory;
  for (auto& [name, value] : keys.texts_by_name("environment")) {
    settings.environment[name] = value;
    secrets.add_written(name, value);
  }
  return settings;
}

// Finds a program as a shell in the test's folder does.
std::string find_as_shell(const Keys& keys, std::string_view key, const std::string& name,
                          const packaged::Program& settings) {
  const std::filesystem::path folder = settings.working_directory;
  if (name.contains('/')) {
    std::string path = (folder / name).lexically_normal();
    if (::access(path.c_str(), F_OK) == 0) {
      check_executable(keys, key, path, settings);
      return path;
    }
  } else {
    const auto given = settings.environment.find("PATH");
    std::istringstream folders(given == settings.environment.end() ? "/usr/local/bin:/usr/bin:/bin"
                                                                   : given->second);
    for (std::string each; std::getline(folders, each, ':');) {
      std::string path = (folder / each / name).lexically_normal();
      std::error_code ignored;
      if (std::filesystem::is_regular_file(path, ignored) && ::access(path.c_str(), X_OK) == 0) {
        return path;
      }
    }
  }
  std::string hint;
  if (name.contains(' ')) hint = "; give each argument as a word of its own";
  if (!name.empty() && ::access((folder / name).c_str(), F_OK) == 0) hint = "; write ./" + name;
  keys.refuse(key, fmt::format("was not found: {}{}", name, hint));
  return name;
}

packaged::Program read_test_program(const Keys& keys, std::string_view key, Host& host) {
  const toml::node* const node = keys.node(key);
  Texts words = node != nullptr && node->is_array() ? keys.texts(key) : Texts{};
  if (words.empty()) {
    words = read_command(keys, key, host);
  } else {
    words.front() = find_as_shell(keys, key, words.front(), host.program);
  }
  return host.commands.emplace_back(command_on(host, words));
}

// Nothing but the test itself runs, so only faults that every program has to expect are defaults.
void set_defaults_of_lone_test(const TestedCommand& test, System& system) {
  system.faults = {kPreemption, "bad_clocks"};
  system.named_faults = {"bad_clocks"};
  if (test.check) system.faults.emplace_back("bad_disk");
  system.may_crash = true;  // A test may crash a child on purpose. Its exit code is the verdict.
}

// Reads [test]: a command that runs in a private copy of a folder.
// Adds the test's machine, if the file has a test. If that is the only machine, this also sets the
// default faults, so call it before the file's machines and its storm are read.
void read_test(const Keys& file, const std::filesystem::path& beside, System& system) {
  if (!file.has("test")) return;
  const Keys keys = file.one("test");
  const bool is_alone = system.machines.empty() && !file.has("machine");
  if (!system.recorder) system.recorder = std::make_shared<scenarios::Recorder>();
  Host host{.name = keys.text("name", "test"),
            .address = default_address(system.machines.size() + 1),
            .program = read_test_settings(keys, beside, system.recorder->secrets),
            .has_faults = is_alone};
  if (!is_name(host.name)) keys.refuse("name", "must have letters, digits, '-' and '_' alone");
  if (std::ranges::count(system.machines, host.name, &Host::name) > 0) {
    keys.refuse("name", fmt::format("must be set, since a service is called '{}'", host.name));
  }
  TestedCommand test{.machine = host.name, .program = read_test_program(keys, "command", host)};
  if (keys.has("check")) test.check = read_test_program(keys, "check", host);
  test.timeout = keys.time("timeout", test.timeout);
  test.has_own_timeout = keys.has("timeout");
  test.has_other_machines = !is_alone;
  if (is_alone) set_defaults_of_lone_test(test, system);
  // Preemption makes a threaded SDK several times as costly, and AWS's faults need many seeds.
  if (is_alone && file.has("aws")) std::erase(system.faults, kPreemption);
  test.left_out_variables = left_out_variables(variables_of_caller(), host.program.environment);
  add_tested_command(std::move(test), std::move(host), system);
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
