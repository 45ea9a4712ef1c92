// `keelson-sim init`. Tested by tests/tools/test_init.py.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/base/secrets/secrets.h"
#include "scenarios/programs/command/environment.h"
#include "scenarios/programs/readers/compose/project.h"
#include "tools/common/files.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/runs/scenario_flags.h"
#include "tools/engine/specs/scenario_spec.h"
#include "tools/tester/command_keys.h"
#include "tools/tester/commands.h"

namespace keelson::simulate {

namespace {

using compose::quoted_string;

// Writes scenario files for a command, a server or a Compose file. `init` saves them.

constexpr const char* kHeading =
    "# A scenario for keelson-sim. `keelson-sim keys` lists all keys and their defaults.\n";

constexpr const char* kStormOfServers = R"(
[storm]
# length = "10s"
# By default, each seed uses about half of the common faults. To begin with a few:
# faults = ["crash", "kill", "pause"]

[promises]
# Every run checks that no process crashes, and that clients are answered again after the faults.
# answer_within = "10s"
# never_printed = ["panic", "corrupt"]
)";

constexpr const char* kAwsOfCommands = R"(
[aws]
# With AWS, threads are preempted only if 'with' of [storm] has "preemption".
# An outage outlasts the retries of the SDKs, so a correct command would fail in it.
# Fixtures create and delete resources, and their failures would hide those of the tests.
{}# buckets = ["photos"]
)";

// The simulator can generate and check the requests of these images.
constexpr std::pair<std::string_view, std::string_view> kProtocolsOfImages[] = {
    {"redis", "redis"},     {"valkey", "redis"}, {"postgres", "postgres"}, {"mysql", "mysql"},
    {"mariadb", "mariadb"}, {"etcd", "etcd"},    {"minio", "s3"}};

std::string toml_list(std::span<const std::string> words) {
  std::vector<std::string> quoted;
  for (const std::string& word : words) quoted.push_back(quoted_string(word));
  return fmt::format("[{}]", fmt::join(quoted, ", "));
}

std::string toml_value(const toml::node& node) {
  if (const auto* const text = node.as_string()) return quoted_string(text->get());
  std::vector<std::string> parts;
  if (const toml::array* const list = node.as_array()) {
    for (const toml::node& each : *list) parts.push_back(toml_value(each));
    return fmt::format("[{}]", fmt::join(parts, ", "));
  }
  if (!node.is_table()) return node.value_or(false) ? "true" : "false";
  for (const auto& [key, value] : *node.as_table())
    parts.push_back(quoted_string(std::string(key.str())) + " = " + toml_value(value));
  return fmt::format("{{ {} }}", fmt::join(parts, ", "));
}

// Returns a line for each of these keys that the table has.
std::string lines_of_keys(const toml::node& table, std::initializer_list<const char*> keys) {
  std::string text;
  for (const char* const key : keys) {
    if (const toml::node* const value = table.as_table()->get(key))
      text += fmt::format("{} = {}\n", key, toml_value(*value));
  }
  return text;
}

std::string environment_line(const CommandScenario& command) {
  if (command.environment.empty()) return "# environment = { LOG_LEVEL = \"debug\" }\n";
  return lines_of_keys(*keys_of(command).get("test"), {"environment", "inherit"});
}

std::string text_after_storm_heading(const CommandScenario& command, const toml::table& keys) {
  std::string text =
      lines_of_keys(*keys.get("storm"), {"faults", "file_system", "with", "without"});
  if (const toml::node* const aws = keys.get("aws"))
    text +=
        fmt::format(kAwsOfCommands, lines_of_keys(*aws, {"without", "spare_resources", "faults"}));
  if (command.accepted.empty()) return text;
  for (const toml::node& entry : *keys.get_as<toml::array>("accept"))
    text += "\n[[accept]]\n" + lines_of_keys(entry, {"promise", "test", "reason"});
  return text;
}

// An entry is like "8080:80/tcp", or a table with a `target`.
std::optional<std::uint16_t> tcp_port_of(const compose::Node& entry) {
  if (entry["protocol"].text == "udp" || entry.text.ends_with("/udp")) return std::nullopt;
  const std::string& text = entry.is_map() ? entry["target"].text : entry.text;
  std::uint16_t port = 0;
  std::from_chars(text.data() + (text.rfind(':') + 1), text.data() + text.size(), port);
  return port == 0 ? std::nullopt : std::optional(port);
}

std::optional<std::uint16_t> first_port_of(const compose::Node& service) {
  for (const char* const key : {"ports", "expose"}) {
    for (const compose::Node& entry : service[key].items) {
      if (const auto port = tcp_port_of(entry)) return port;
    }
  }
  return std::nullopt;
}

std::string client_for(const compose::Node& service) {
  const std::optional<std::uint16_t> port = first_port_of(service);
  // The machines of a service with replicas have other names than the service.
  const bool has_replicas = !service["scale"].is_null() || !service["deploy"]["replicas"].is_null();
  const char* const mark = port && !has_replicas ? "" : "# ";
  std::string text = fmt::format(
      "\n{0}[[client]]\n{0}name = {1}\n{0}to = {2}\n", mark, quoted_string("to-" + service.key),
      quoted_string(service.key + ":" + (port ? std::to_string(*port) : "PORT")));
  std::string image = service["image"].text.substr(service["image"].text.rfind('/') + 1);
  image = image.substr(0, image.find_first_of(":@"));
  for (const auto& [known, protocol] : kProtocolsOfImages) {
    if (image != known) continue;
    text += fmt::format("# protocol = \"{}\"  # Also checks that no write is lost.\n", protocol);
  }
  return text;
}

// The command's `folder` is taken as a path from the folder of the scenario file.
std::string text_for_command(const CommandScenario& command) {
  const toml::table keys = keys_of(command);
  return fmt::format(
      R"({}about = {}

[test]
# The command must exit with 0. It runs in a private copy of the folder, so it changes nothing.
command = {}
{}
# It inherits PATH, HOME and the variables of toolchains.
{}
# With a check, the power fails during the command or at its exit. The check must then exit with 0.
# It reads the command's output so far on standard input.
{}
# A command that hangs fails after this much simulated time.
{}

[storm]
# Threads are preempted, and the clock drifts and starts at odd times. To add more faults:
# with = ["pause", "slow_disk", "step_wall_clock"]
# To lose what file systems other than ext4 can lose:
# file_system = "posix"
{})",
      kHeading, toml_value(*keys.get("about")), toml_list(command.words),
      command.folder.empty() ? "" : "folder = " + quoted_string(command.folder) + "\n",
      environment_line(command),
      command.check.empty() ? "# check = \"./verify data\"\n"
                            : "check = " + quoted_string(command.check) + "\n",
      command.timeout.empty() ? "# timeout = \"15m\""
                              : "timeout = " + quoted_string(command.timeout),
      text_after_storm_heading(command, keys));
}

// REQUIRES: `server.folder` is absolute.
std::string text_for_server(const CommandScenario& server, std::uint16_t port) {
  return fmt::format(
      R"({0}about = "The server comes back after every fault."

# The machine runs its program each time it starts, on the same simulated disk.
[[machine]]
name = "n1"
# The program must stay in the foreground, and listen on 0.0.0.0.
program = {1}
arguments = {2}
working_directory = {3}
{4}ready = {5}

# This client only connects. It tests more with one of the lines below.
[[client]]
name = "c1"
to = "n1:{5}"
# send = "PING\n"
# expect = "PONG"
# With "redis", "postgres", "etcd", "s3" or "http", it writes and reads, and checks every reply:
# protocol = "http"
{6})",
      kHeading, quoted_string(server.words.front()), toml_list(std::span(server.words).subspan(1)),
      quoted_string(server.folder), environment_line(server), port, kStormOfServers);
}

// `path` leads from the folder of the scenario file to the Compose file.
std::string text_for_compose(const compose::Project& project, const std::string& path) {
  std::string text = fmt::format(
      R"({}about = "The services come back after every fault."

# Each service is a machine. Images come from Docker, Podman, or the folder of --images.
compose = {}

# These clients only connect. A [[workload]] runs a program of your own against the services.
)",
      kHeading, quoted_string(path));
  for (const compose::Node& service : project.document["services"].items) {
    text += client_for(service);
  }
  return text + kStormOfServers;
}

// Docker Compose looks for these, in this order.
constexpr const char* kComposeFiles[] = {"compose.yaml", "compose.yml", "docker-compose.yaml",
                                         "docker-compose.yml"};

struct InitFlags {
  std::string what;
  std::uint16_t port = 0;
  std::string out_file = "scenario.toml";
};

// Returns the path as the new file has to name it.
std::string seen_from_file(const InitFlags& flags, const std::filesystem::path& path) {
  std::error_code ignored;
  const auto folder = std::filesystem::absolute(flags.out_file, ignored).parent_path();
  const auto whole = std::filesystem::absolute(path, ignored);
  return whole.lexically_normal().lexically_proximate(folder.lexically_normal());
}

Result<std::string> describe_command(const InitFlags& flags, CommandScenario command) {
  // This reports a program or a folder that does not exist.
  TRY(const programs::System system, system_of(command));
  const std::filesystem::path folder = system.machines.front().program.working_directory;
  if (flags.port == 0) {
    command.folder = seen_from_file(flags, folder);
    if (command.folder == ".") command.folder.clear();
    return text_for_command(command);
  }
  if (!command.check.empty()) return bad_input("--check is for a command, and not with --port");
  const CommandScenario plain{.words = command.words,
                              .environment = command.environment,
                              .folder = command.folder,
                              .has_aws = command.has_aws};
  const auto has_value = [](const std::string& each) { return each.contains('='); };
  if (plain != command || !std::ranges::all_of(plain.environment, has_value)) {
    return bad_input("with --port, a command takes only --folder and --env NAME=VALUE");
  }
  std::string& program = command.words.front();
  if (program.contains('/') && !program.starts_with('/')) {
    program = seen_from_file(flags, folder / program);
  }
  command.folder = folder;
  return text_for_server(command, flags.port);
}

Result<std::string> describe_compose_file(const InitFlags& flags) {
  std::string file = flags.what;
  for (const char* const usual : kComposeFiles) {
    std::error_code ignored;
    if (file.empty() && std::filesystem::exists(usual, ignored)) file = usual;
  }
  if (!file.ends_with(".yaml") && !file.ends_with(".yml")) {
    return bad_input(fmt::format(
        "name a Compose file, or a command after \"--\": {} init -- ./run-tests", program_name()));
  }
  if (flags.port != 0) return bad_input("--port is for a command after \"--\"");
  scenarios::Secrets unused;
  TRY(const compose::Project project,
      compose::read_project({file}, programs::variables_of_caller(), unused));
  return text_for_compose(project, seen_from_file(flags, file));
}

Result<int> run_init(const InitFlags& flags, const ScenarioFlags& shared) {
  const bool is_printed = flags.out_file == "-";
  if (!is_printed && !flags.out_file.ends_with(".toml")) return usage("--out must end with .toml");
  const CommandScenario& command = shared.command;
  if (!command.words.empty() && !flags.what.empty())
    return usage("name a Compose file or a command, and not both");
  if (command.words.empty() && shared.has_faults())
    return usage("--faults, --with and --without are for a command after \"--\"");
  TRY(const std::string text,
      command.words.empty() ? describe_compose_file(flags) : describe_command(flags, command));
  if (is_printed) {
    fmt::print("{}", text);
    return 0;
  }
  std::error_code ignored;
  if (std::filesystem::exists(std::filesystem::symlink_status(flags.out_file, ignored))) {
    return usage(flags.out_file + " exists already; remove it, or name another file with --out");
  }
  TRY(files::write(flags.out_file, text));
  fmt::print("Wrote {}. Read it, and then run:\n  {} run {} --seeds 10\n", flags.out_file,
             shell_word(this_program().called_as), shell_path(flags.out_file));
  return 0;
}

}  // namespace

void add_init(cli::Command& app, Command& chosen, ScenarioFlags& shared) {
  const auto flags = std::make_shared<InitFlags>();
  cli::Command command =
      app.add_command("init", "Write a scenario file for a command, a server or a Compose file");
  command.add("file FILE", flags->what, "A Compose file; or put a command after \"--\"")
      .by_default("the Compose file of this folder");
  command.add("--port N", flags->port, "The command is a server that listens on this TCP port")
      .range(1, UINT16_MAX)
      .by_default("it is a test");
  command.add("--out FILE", flags->out_file, "The file to write; - is standard output");
  add_command_flags(command, shared.command);
  command.on_chosen([&, flags] { chosen = [&, flags] { return run_init(*flags, shared); }; });
}

}  // namespace keelson::simulate
