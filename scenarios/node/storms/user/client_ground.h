// ClientGround: what the clients and services of one run share.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/own_calls.h"
#include "scenarios/node/storms/user/call_recorder.h"
#include "scenarios/node/storms/user/cluster_options.h"

namespace keelson::scenarios {

class Storm;
class UserClient;
class UserMachine;

enum class CallFault : std::uint8_t {
  lost_answer,
  pause_after,
  pause_before,
  kill_after,
  kill_before,
  clock_step,
  late_request,
  crash_after,
  crash_before
};

// Says which calls of the others may end a fault before its time.
enum class Waking : std::uint8_t {
  never,
  at_any_write,
  // These two wait for a takeover, which comes when a lease has run out.
  near_its_end,
  after_silence
};

// A paused or killed client, or a held request. It matters where that ends among the others' calls.
struct Suspension {
  std::string client;
  std::string_view fault;
  Waking waking;
  sim::TrueTime until;
  std::function<void()> end;
  sim::TrueTime ripe_at;  // A takeover is expected from this time on.
};

struct ClientGround {
  void put_off_healing(sim::TrueTime until) {
    healing_not_before = std::max(healing_not_before, until);
  }

  Storm* storm = nullptr;
  CallTotals totals = {};
  std::shared_ptr<std::vector<OwnCallSite>> sites = std::make_shared<std::vector<OwnCallSite>>();
  std::map<std::string, std::uint64_t> items = {};  // It counts the sites by their stream.
  std::vector<UserClient*> under_faults = {};       // These run while faults strike.
  std::vector<UserMachine*> targets = {};           // A script may name these.
  std::vector<const sim::Machine*> servers = {};    // They are the services and the gateway.

  std::vector<CallFault> faults = {};
  std::vector<CallFault> faults_of_services = {};
  std::vector<FaultKind> timed_faults = {};  // These strike services between their calls.
  std::uint32_t faults_per_million = 0;      // This share of the calls gets one.
  std::uint32_t windows_per_million = 0;     // This share of the writes after a read has a pause.
  std::map<std::string, std::uint32_t> visits = {};  // It counts calls by their kind.
  ClientClocks clocks = {};

  std::vector<Suspension> suspensions = {};
  std::uint64_t changes = 0;  // So many calls may have changed something.
  sim::TrueTime last_change = {};

  // In a search of all placements, only placed faults strike, and a pause lasts at most this long.
  std::optional<Duration> explored_pause = {};
  // The services may have work left when the clients have finished.
  enum class Phase : std::uint8_t { set_up, clients, services_alone, final_scripts };
  Phase phase = Phase::set_up;
  bool has_workloads = false;

  std::uint32_t long_pauses_per_million = 0;  // It is a share of the moments that may get one.
  // A run has at most one long pause anywhere, and one of a client that holds a lease.
  bool awaits_long_pause = false;
  bool awaits_pause_in_lease = false;
  // The long pauses have put off by this long all operations that were due from that time on.
  Duration put_off_by = {};
  sim::TrueTime put_off_from = {};
  sim::TrueTime faults_end = {};          // The random faults of the nodes are planned until then.
  sim::TrueTime healing_not_before = {};  // The storm waits for long pauses and named faults.

  bool has_rules_of_0_11 = false;  // See UserStorm::keep_rules_of_0_11().
  sim::TrueTime still_until = {};  // By those rules, all clients stand still until then.
};

}  // namespace keelson::scenarios
