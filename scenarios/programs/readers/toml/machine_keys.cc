// Tested by tests/scenarios/programs/test_deployment.py and test_scenario_errors.py.
#include "scenarios/programs/readers/toml/machine_keys.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/programs/description/dependencies.h"
#include "scenarios/programs/readers/toml/host_keys.h"
#include "scenarios/programs/readers/toml/program_keys.h"
#include "scenarios/programs/readers/toml/variables.h"

namespace keelson::programs {

namespace {

std::uint16_t read_port(const Keys& keys, std::string_view key) {
  return static_cast<std::uint16_t>(keys.number(key, 1, UINT16_MAX, 1));
}

// A check runs with the user, environment and working directory of its service.
packaged::Program read_check_command(const Keys& keys, std::string_view key, const Host& host,
                                     const Service& service) {
  const Host like_service{.name = host.name, .address = host.address, .program = service.program};
  return command_on(like_service, read_command(keys, key, host));
}

// `ready` is a port, a command, or a table with one of them.
HealthCheck read_check(const Keys& keys, const Host& host, const Service& service) {
  HealthCheck check;
  if (keys.node("ready")->is_integer()) {
    check.port = read_port(keys, "ready");
  } else if (!keys.node("ready")->is_table()) {
    check.command = read_check_command(keys, "ready", host, service);
  } else {
    const Keys ready = keys.one("ready");
    if (ready.has("port") == ready.has("command")) {
      keys.refuse("ready", "needs either 'port' or 'command'");
    } else if (ready.has("port")) {
      check.port = read_port(ready, "port");
    } else {
      check.command = read_check_command(ready, "command", host, service);
    }
    check.interval = ready.time("every", check.interval);
    check.timeout = ready.time("timeout", check.timeout);
  }
  return check;
}

void read_restart(const Keys& keys, Service& service) {
  service.once = keys.flag("once", false);
  if (keys.has("restart_delay")) service.restart_delay = keys.time("restart_delay", {});
  if (keys.has("stop_grace_period")) service.stop_grace_period = keys.time("stop_grace_period", {});
  const std::string policy = keys.word("restart", service.once ? "never" : "always");
  service.names_restart = keys.has("restart");
  if (policy == "on_failure") {
    service.restart = Restart::on_failure;
    service.may_exit_at_start = true;
  } else if (policy == "never") {
    service.restart = Restart::never;
  } else if (service.once) {
    keys.refuse("restart", "cannot be \"always\" for a program that runs once");
  }
}

Service read_service(const Keys& keys, const Host& host, Service service) {
  read_restart(keys, service);
  if (keys.has("ready")) service.check = read_check(keys, host, service);
  if (keys.has("ready") && service.once) {
    keys.refuse("ready", "means nothing to a program that runs once");
  }
  if (keys.has("upgrade")) {
    const Keys upgrade = keys.one("upgrade");
    if (keys.table("upgrade").empty()) {
      keys.refuse("upgrade", R"(changes nothing; write { program = "/path/of/the/new/version" })");
    }
    service.upgrade = read_program(upgrade, service.program);
    check_program(upgrade, *service.upgrade, host);
  }
  return service;
}

class MachineReader {
 public:
  MachineReader(const std::filesystem::path& beside, System& system)
      : beside_(beside), system_(system) {}

  void add_machine(const Keys& keys) {
    Host& host = system_.machines.emplace_back(read_host(keys, next_position(), beside_));
    host.replica_group = keys.text("replica_group");
    packaged::Program defaults = command_on(host, {""});
    if (keys.has("program")) {
      packaged::Program program = host.program;
      program.files.clear();
      add_service(keys, {.name = "", .program = std::move(program)});
    } else if (keys.has("service")) {
      Texts of_program = key_table("supervision").names();
      of_program.insert(of_program.end(), {"arguments", "input"});
      for (const std::string& key : of_program) {
        if (key == "after" || !keys.has(key)) continue;
        keys.refuse(key, "needs 'program'; or put it into [[machine.service]]");
      }
    } else {
      (void)keys.needed_text("program");
    }
    for (const Keys& own : keys.each("service")) {
      (void)own.needed_text("program");
      Service service{.name = own.text("name"), .program = read_program(own, defaults)};
      check_service_name(own, host, service.name);
      check_program(own, service.program, host);
      add_service(own, std::move(service));
      // The machine's `after` holds for all of its services.
      sources_.push_back({keys, system_.machines.size() - 1, host.services.size() - 1});
    }
  }

  // `after` may name a machine that comes later in the file.
  void read_start_order() {
    for (const Source& source : sources_) {
      for (const std::string& pattern : source.keys.text_or_texts("after")) {
        add_dependencies(source, pattern);
      }
    }
    const std::optional<DependencyError> error = check_dependencies(system_);
    if (!error) return;
    for (const Source& source : sources_) {
      const Host& host = system_.machines[source.machine];
      if (host.name == error->machine && host.services[source.service].name == error->service &&
          source.keys.has("after")) {
        source.keys.refuse("after", "makes a cycle: " + error->message);
      }
    }
  }

  std::size_t next_position() const { return system_.machines.size() + system_.clients.size() + 1; }

 private:
  // A table that may say what a service waits for.
  struct Source {
    Keys keys;
    std::size_t machine;
    std::size_t service;
  };

  static void check_service_name(const Keys& keys, const Host& host, const std::string& name) {
    if (!is_name(name)) keys.refuse("name", "must have letters, digits, '-' and '_' alone");
    for (const Service& other : host.services) {
      if (other.name == name)
        keys.refuse("name", fmt::format("'{}' is taken on this machine", name));
    }
  }

  void add_service(const Keys& keys, Service service) {
    Host& host = system_.machines.back();
    host.services.push_back(read_service(keys, host, std::move(service)));
    sources_.push_back({keys, system_.machines.size() - 1, host.services.size() - 1});
  }

  // A pattern names services of the same machine, or else machines, or else "machine/service".
  void add_dependencies(const Source& source, const std::string& pattern) {
    Host& own = system_.machines[source.machine];
    Service& waiting = own.services[source.service];
    const bool is_local = std::any_of(own.services.begin(), own.services.end(),
                                      [&](const Service& each) { return each.name == pattern; });
    const std::string wanted = is_local ? full_name(own.name, pattern) : pattern;
    Texts known;
    bool is_found = false;
    for (const Host& host : system_.machines) {
      known.push_back(host.name);
      for (const Service& service : host.services) {
        const std::string name = full_name(host.name, service.name);
        if (!service.name.empty()) known.push_back(&host == &own ? service.name : name);
        if (!matches_pattern(wanted, host.name) && !matches_pattern(wanted, name)) continue;
        is_found = true;
        // With `count`, after = "n1" makes the others wait for the first.
        const bool is_of_machine = source.keys.has("service") || waiting.name.empty();
        if (&service == &waiting || (&host == &own && is_of_machine && !is_local)) continue;
        waiting.after.push_back({.machine = host.name, .service = service.name});
      }
    }
    if (!is_found) source.keys.refuse_word("after", pattern, known);
  }

  const std::filesystem::path& beside_;
  System& system_;
  std::vector<Source> sources_;
};

}  // namespace

std::vector<Keys> read_machines(const Keys& file, const std::filesystem::path& beside,
                                System& system) {
  MachineReader reader(beside, system);
  std::vector<Keys> machines;
  for (const Keys& group : file.each("machine")) {
    for (const Keys& keys : expand_count(group, reader.next_position())) {
      if (!has_room_for(keys, reader.next_position())) return machines;
      reader.add_machine(keys);
      machines.push_back(keys);
    }
  }
  reader.read_start_order();
  return machines;
}

}  // namespace keelson::programs
