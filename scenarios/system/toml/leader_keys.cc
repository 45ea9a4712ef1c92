// Tested by tests/scenarios/programs/test_roles.py.
#include "scenarios/system/toml/leader_keys.h"

#include <algorithm>

#include "scenarios/system/toml/host_keys.h"

namespace keelson::programs {

namespace {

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

}  // namespace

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

}  // namespace keelson::programs
