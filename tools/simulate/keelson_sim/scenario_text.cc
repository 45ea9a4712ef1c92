// Tested by tests/tools/test_init.py.
#include "tools/simulate/keelson_sim/scenario_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <optional>
#include <span>
#include <sstream>
#include <utility>
#include <vector>

#include "core/aws_faults/fault.h"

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

std::string list_line(std::string_view key, const std::vector<std::string>& words) {
  return words.empty() ? "" : fmt::format("{} = {}\n", key, toml_list(words));
}

std::string environment_line(const CommandScenario& command) {
  if (command.environment.empty()) return "# environment = { LOG_LEVEL = \"debug\" }\n";
  std::map<std::string, std::string> values;  // The last value of a name counts.
  std::vector<std::string> inherited;
  for (const std::string& each : command.environment) {
    const std::size_t equals = each.find('=');
    if (equals == std::string::npos) {
      inherited.push_back(each);
      values.erase(each);
    } else {
      values[each.substr(0, equals)] = each.substr(equals + 1);
    }
  }
  std::vector<std::string> pairs;
  pairs.reserve(values.size());
  for (const auto& [name, value] : values) {
    pairs.push_back(quoted_string(name) + " = " + quoted_string(value));
  }
  return fmt::format("environment = {{ {} }}\n", fmt::join(pairs, ", ")) +
         list_line("inherit", inherited);
}

// Reports call the faults of AWS "aws_late" and so on. [aws] has them without that prefix.
std::vector<std::string> faults_in(const std::vector<std::string>& lists, bool are_of_aws) {
  constexpr std::string_view kPrefix = "aws_";
  std::vector<std::string> names;
  for (std::string list : lists) {
    std::ranges::replace(list, ',', ' ');
    std::istringstream words(list);
    for (std::string name; words >> name;) {
      if (name == "none" || name.starts_with(kPrefix) != are_of_aws) continue;
      names.push_back(name.substr(are_of_aws ? kPrefix.size() : 0));
    }
  }
  return names;
}

std::string storm_lines(const CommandScenario& command) {
  std::string text = command.faults.empty()
                         ? ""
                         : "faults = " + toml_list(faults_in(command.faults, false)) + "\n";
  if (!command.file_system.empty())
    text += "file_system = " + quoted_string(command.file_system) + "\n";
  return text + list_line("with", faults_in(command.with, false)) +
         list_line("without", faults_in(command.without, false));
}

// A fault of AWS implies --aws.
std::string aws_table(const CommandScenario& command) {
  std::vector<std::string> named = faults_in(command.faults, true);
  std::ranges::copy(faults_in(command.with, true), std::back_inserter(named));
  if (!command.has_aws && named.empty()) return "";
  std::vector<std::string> without = faults_in(command.without, true);
  if (std::ranges::count(named, "outage") == 0) without.emplace_back("outage");
  // "aws_resources" is no fault of its own. It lets the others strike more requests.
  bool spares_resources = std::erase(named, "resources") == 0;
  spares_resources |= std::erase(without, "resources") > 0;
  if (spares_resources && std::ranges::count(named, "not_ready") == 0)
    without.emplace_back("not_ready");
  std::string lines =
      list_line("without", without) + fmt::format("spare_resources = {}\n", spares_resources);
  if (!command.faults.empty() || !named.empty()) {
    std::vector<std::string> all = command.faults.empty() ? aws_faults::all_fault_names() : named;
    for (const std::string& name : named) {
      if (std::ranges::count(all, name) == 0) all.push_back(name);  // The reader refuses it.
    }
    lines += "faults = " + toml_list(all) + "\n";
  }
  return fmt::format(kAwsOfCommands, lines);
}

// The quote ends the name, so the end of a long name is enough, and "test_a" is not "test_ab".
std::string accept_tables(const CommandScenario& command) {
  std::string text;
  for (const std::string& test : command.accepted) {
    text += fmt::format("\n[[accept]]\npromise = \"command\"\ntext = {}\nreason = \"--accept\"\n",
                        quoted_string(test + "' failed"));
  }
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
      kHeading,
      quoted_string(command.check.empty() ? "The command always succeeds."
                                          : "The check passes after a power loss."),
      toml_list(command.words),
      command.folder.empty() ? "" : "folder = " + quoted_string(command.folder) + "\n",
      environment_line(command),
      command.check.empty() ? "# check = \"./verify data\"\n"
                            : "check = " + quoted_string(command.check) + "\n",
      command.timeout.empty() ? "# timeout = \"15m\""
                              : "timeout = " + quoted_string(command.timeout),
      storm_lines(command) + aws_table(command) + accept_tables(command));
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
