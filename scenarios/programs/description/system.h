// System: machines with packaged programs, clients, faults and promises. Every format that
// describes a system is read into this. docs/testing/scenario-file.md explains the TOML format.
// What a single run adds to it is in run_settings.h.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/runtime/clock.h"
#include "scenarios/base/assertion_counts.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/faults/fault_plan.h"
#include "scenarios/base/faults/fault_script.h"
#include "scenarios/base/verdict/allowances.h"
#include "scenarios/clients/signing_keys.h"
#include "scenarios/programs/description/aws_settings.h"
#include "sim/disk/file_system_type.h"
#include "sim/kernel/program.h"

namespace keelson::scenarios {
class Recorder;
class Search;
}  // namespace keelson::scenarios

namespace keelson::programs {

// The settings for a harness that follows Antithesis's conventions (docs/testing/antithesis.md).

struct DeclaredAssertion {
  scenarios::AssertionType type = scenarios::AssertionType::always;
  std::string message;
};

struct AntithesisSettings {
  // Programs get the ANTITHESIS_* variables, and test commands run. The library always works.
  bool is_on = false;
  // The storm waits for setup_complete even if there are no test commands.
  bool waits_for_setup = false;
  Duration setup_within = std::chrono::minutes(5);
  // The limit for a first_, eventually_ or finally_ command, and for a singleton after the storm.
  // Running drivers make the storm longer by at most this.
  Duration command_within = std::chrono::minutes(10);
  // The other commands may go on this long after the storm.
  Duration drivers_within = std::chrono::minutes(1);
  // Without test commands and `waits_for_setup`, the storm still waits for a likely setup_complete:
  // if an SDK has announced itself, or `expects_setup` is set. It begins if none comes.
  bool may_wait_for_setup = true;
  bool expects_setup = false;                   // The machines' files show that there is a harness.
  std::vector<DeclaredAssertion> catalog = {};  // Found in the sources, before any run.
};

class Deployment;
class Extension;

// Tells whether a service is ready. The times mean what they mean in a Compose file.
struct HealthCheck {
  // Runs on the service's machine. Exit code 0 means ready.
  packaged::Program command = {};
  // Without a command, the service is ready when this TCP port accepts a connection.
  std::uint16_t port = 0;
  Duration interval = std::chrono::milliseconds(250);  // The pause between two tries.
  Duration timeout = std::chrono::seconds(30);         // A longer try is killed, and has failed.
  // The start fails after this many failed tries that began after `start_period`. With 0, only
  // System::start_within limits the tries.
  std::uint32_t retries = 0;
  Duration start_period = {};
  Duration first_delay = {};  // Before the storm, the first try waits this long after a start.
};

// A service waits for this before its first start. Restarts do not wait.
struct Dependency {
  enum class Condition : std::uint8_t {
    started,
    healthy,    // Its check has passed. Without a check: it has started, or completed if `once`.
    completed,  // It has exited with code 0.
  };
  std::string machine;
  std::string service = {};  // Empty: every service of the machine.
  Condition condition = Condition::healthy;
};

// This applies when a service exits by itself. Unless it is `always`, exit code 0 means that the
// service has completed, and it never runs again. But a server that exits after a fault has failed.
enum class Restart : std::uint8_t {
  always,
  on_failure,
  never,  // A service that failed stays down until its machine restarts or the storm ends.
};

// A supervised program.
struct Service {
  std::string name;  // Unique on its machine. It may be empty if it is the only service there.
  // Start from a copy of Host::program. The callbacks and the host names are set when it starts.
  packaged::Program program = {};
  std::vector<Dependency> after = {};
  std::optional<HealthCheck> check = {};  // It must pass before the storm, and again after it.
  Restart restart = Restart::always;
  bool once = false;  // The storm waits until it has completed. REQUIRES: restart != always.
  // Before the storm, an exit that `restart` answers with a restart does not fail the run.
  bool may_exit_at_start = false;
  std::optional<packaged::Program> upgrade = {};  // The version that the fault `upgrade` installs.
  // The pause after it exits by itself. Empty: 100 ms, which doubles while it keeps exiting.
  std::optional<Duration> restart_delay = {};
  // If it still runs this long after its stop signal, it is killed. Empty: it is never killed.
  std::optional<Duration> stop_grace_period = {};
  bool is_server = false;  // Its description names a TCP port, so the storm waits until it listens.
  bool names_restart =
      false;  // Its description sets `restart`, and does not only take the default.

  // True if the user expects that it exits now and then.
  bool has_restart_policy() const {
    return restart != Restart::never && (names_restart || may_exit_at_start);
  }
};

// A machine.
struct Host {
  std::string name;
  std::string address;  // IPv4, by which programs know the machine.
  // The machine's kernel starts from this: its `root`, `files` and so on. The user, environment and
  // working directory are the defaults for commands. A client runs its `path`.
  packaged::Program program = {};
  // A command and its arguments that has made the machine's disk before the run, without faults.
  std::vector<std::string> prepare = {};
  std::vector<Service> services = {};     // Without any, the machine only runs commands.
  std::vector<std::string> aliases = {};  // More names that resolve to `address`.
  // Absolute paths of the directories that `wiped_disk` resets. Empty: the whole disk.
  std::vector<std::string> data = {};
  bool has_faults = true;  // False: the storm treats the machine like a client's.
  // Extensions will run these here. The machine sees the files of this computer that they name.
  std::vector<packaged::Program> commands = {};
  std::string image_digest = {};  // Set for a container.
  // Machines with the same name here count as replicas of each other, whatever they run.
  std::string replica_group = {};
  bool has_processor_count = false;  // The file sets it, so no seed draws it.
};

// An operator's command.
struct Action {
  std::string name;
  std::vector<std::string> command = {};   // The program and its arguments.
  std::vector<std::string> machines = {};  // It runs on one of these.
  Duration timeout = std::chrono::seconds(30);
};

// How long a client waits for a reply.
inline constexpr Duration kPatience = std::chrono::seconds(2);

// What a client without a command asks, again and again.
struct Request {
  std::string to;            // "n1:6379", by the machine's name. Empty: the client does not ask it.
  std::string get = {};      // HTTP: the target, such as "/index.html". Empty: plain TCP.
  std::string send = {};     // TCP: empty if it is enough to connect.
  std::string until = "\n";  // TCP: how the reply ends.
  std::string expect = {};   // The reply contains it.
  bool must_grow = false;    // The first number in a reply is larger than in the one before.
  // Of the clients with the same text here, one at a time is answered as expected: there is one
  // leader. Empty: each client is.
  std::string only_one = {};
  bool is_strict = false;  // A reply without `expect` fails the run, also in the storm.
};

// A client that draws its requests, as a protocol has them (store.h), and remembers the replies:
// together they must follow a model.
struct StoreRequests {
  std::string protocol;                        // "redis". Empty: the client does not do this.
  std::string model;                           // One of the protocol's models, such as "kv".
  std::vector<std::string> servers = {};       // "n1:6379"; sessions take turns in using them.
  std::size_t sessions = 0;                    // How many ask at once.
  std::string path;                            // http: before each key. s3: the bucket.
  std::string user;                            // SQL: who logs in.
  std::optional<scenarios::S3Keys> keys = {};  // s3: without them requests are not signed.
  std::string database = {};                   // SQL.
  // list-append: the SQL isolation level, such as "repeatable-read", and the level to check.
  std::string isolation = {};
  std::string checked_isolation = {};
  std::string sentinel = {};  // redis: the name of the primary, if `servers` are sentinels.
  std::size_t replicas = 0;   // redis: how many replicas must confirm a write.
  // The name of each machine, by its address and its aliases. Servers redirect clients to these.
  std::map<std::string, std::string> machine_names = {};
  bool uses_grpc = false;                          // etcd: and not the JSON gateway.
  std::optional<std::uint32_t> read_percent = {};  // kv and register. Default: four in nine.
  bool has_default_sessions = false;
  std::optional<std::size_t> largest_value = {};  // In bytes, if the file sets it.

  // Each run sets these in its own copy, since a protocol sees nothing else of the run.
  bool has_former_rules = false;  // See FormerRules::of_0_5.
  std::size_t value_bytes = 0;    // Some values are padded, up to this size.
  bool pads_all_values = false;   // All are, to just that size.
  bool followers_refuse = false;
  bool writes_cold_after_outage = false;
};

// It asks in one of three ways: by its command (the program of `host`), `request` or `store`.
struct Client {
  Host host;
  Request request = {};
  StoreRequests store = {};
  int exit_code = 0;  // The one that the command must end with after the storm.
  Duration every = std::chrono::milliseconds(100);  // The pause between two requests.
};

// The scenario is not meant to notice these controls (variants.h).
struct BlindSpot {
  std::vector<std::string> controls;
  std::vector<std::string> machines;  // This limits a control that strikes a single machine.
  std::string reason;
};

// Tells which machine leads. It has one of `command`, `get` and `printed`.
struct LeaderSign {
  std::vector<std::string> machines = {};  // These can lead.
  std::vector<std::string> command = {};   // It succeeds on the leader.
  std::string get = {};                    // The leader answers this HTTP target with status 200.
  std::uint16_t port = 80;
  std::string expect = {};   // The output of `command`, or the reply to `get`, contains it.
  std::string printed = {};  // A program prints this when its machine becomes the leader.
  Duration every = std::chrono::milliseconds(500);  // The pause between two probes.
  bool only_one = false;                            // The probes check the promise "one leader".
  std::string term = {};  // In a leader's reply, this name comes before its term.
  Duration overlap = {};  // Two leaders may overlap for this long.
};

// This machine sends the HTTP probes of that promise.
inline constexpr const char* kLeaderProbeMachine = "keelson-probe";

// The limits of [tolerates] that do more than leave faults out.
struct Tolerance {
  std::optional<std::size_t> power_losses = {};  // So many machines at a time.
  bool stops_at_disk_error = false;
  bool rules_out_disk_errors = false;
};

struct System {
  std::string about;
  std::vector<Host> machines;
  std::vector<Client> clients;
  // These run in order when all services are ready, each on its first machine until it succeeds.
  std::vector<Action> setup;
  std::vector<Action> actions;  // The storm runs these like faults.
  // Each makes a part of a run that is defined elsewhere (deployment/extension.h).
  std::vector<std::function<std::unique_ptr<Extension>(Deployment&)>> extensions;
  AntithesisSettings antithesis;
  Duration start_within = std::chrono::seconds(30);  // For services, then for clients.
  Duration storm = std::chrono::seconds(10);
  std::vector<std::string> faults = default_faults();
  Duration shortest_fault = {};
  Duration longest_fault = std::chrono::seconds(3);
  Duration longest_clock_jump = std::chrono::hours(24 * 90);
  bool lose_names = true;  // A loss of power may take names of files that were not synced.
  bool may_crash = false;  // A process may end by a fault or by abort().
  std::vector<std::string> never_printed;
  std::vector<std::string> log_files;                 // Paths of files that count as printed, too.
  Duration answer_within = std::chrono::seconds(10);  // After the storm, for each client.
  sim::FileSystemType file_system = sim::FileSystemType::ext4;
  // The file has asked for these by name. Those among `faults` strike in nearly every run.
  std::vector<std::string> named_faults = {};
  // The services run this long before the setup, if some cannot tell when they are ready.
  Duration settle_for = {};
  // A service without a health check has come back when it has run this long after a restart.
  Duration stay_up_for = std::chrono::seconds(1);
  std::vector<AllowedCrash> allowed_crashes = {};
  std::vector<AcceptedFailure> accepted = {};
  std::optional<LeaderSign> leader = {};
  std::optional<Duration> fault_every = {};  // The mean time between two random faults.
  // Aimed faults that are not among `faults`, and strike in a share of the runs. Each needs its
  // plain form to be on.
  std::vector<std::string> occasional_faults = {};
  // With a script, no faults are drawn, except for the conditions. `faults` lists those it has.
  std::vector<ScriptStep> script = {};
  std::optional<AwsSettings> aws = {};
  std::vector<BlindSpot> blind_spots = {};
  bool has_storm_length = false;  // The file sets `storm`, so a script does not prolong it.
  bool has_fault_length = false;  // The file sets `shortest_fault` or `longest_fault`.
  bool has_answer_limit = false;  // The file sets `answer_within`.
  bool has_own_history = false;   // A workload records its operations.
  Tolerance tolerates = {};
  // The default faults of 0.5.0 that the file does not leave out (former_rules.h).
  std::vector<std::string> former_faults = {};

  // All runs of the scenario share these.
  std::shared_ptr<scenarios::Search> search = {};      // Set if the system has a tested command.
  std::shared_ptr<scenarios::Recorder> recorder = {};  // It is set before the first run.
  // Owns the names of counts that runs make up, since a Report keeps only views of them.
  std::shared_ptr<std::set<std::string>> count_names = std::make_shared<std::set<std::string>>();

  bool has_fault(std::string_view name) const;
  bool has_named_fault(std::string_view name) const;
  // True if `rot`, `misdirected_write` or `wiped_disk` is on.
  bool damages_durable_data() const;
  // REQUIRES: a machine or a client has this name.
  const Host& host(std::string_view name) const;
};

// Returns the program that runs `words` (a path and its arguments) with the root, user, environment
// and working directory of `host`. REQUIRES: !words.empty().
packaged::Program command_on(const Host& host, const std::vector<std::string>& words);

}  // namespace keelson::programs
