// Tested by tests/tools/test_init.py.
#include "tools/simulate/keelson_sim/scenario_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "tools/simulate/keelson_sim/command_keys.h"

namespace keelson::simulate {

namespace {

using compose::quoted_string;

constexpr const char* kHeading =
    "# A scenario for keelson-sim. `keelson-sim keys` lists all keys and their defaults.\n";

constexpr const char* kStormOfServers = R"(
[storm]
# length = "10s"
# By default, each seed uses about half of the common faults. To begin with a few:
# faults = ["crash", "kill", "pause"]

[promises]
# Every run checks that no process crashes, and that clients are answered again after the storm.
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

}  // namespace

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

}  // namespace keelson::simulate
