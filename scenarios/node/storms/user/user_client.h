// UserClient: the machine of one function of a test. Random faults strike it at its calls, because
// that is where the bugs of an application are. A script can strike it by its name.
//
// A long pause outlasts real leases and visibility timeouts, and the other clients go on. It would
// find little if they had no work left when the lease ends. So the healing and the later operations
// of the workloads are put off until shortly before the paused client wakes.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/own_calls.h"
#include "scenarios/node/oracles/probe_claim.h"
#include "scenarios/node/storms/user/call_recorder.h"
#include "scenarios/node/storms/user/cluster_options.h"

namespace keelson::sim {
class Pipe;
}  // namespace keelson::sim

namespace keelson::scenarios {

class Storm;
class UserClient;

// The simplest comes first.
enum class CallFault : std::uint8_t {
  lost_answer,
  pause_after,
  pause_before,
  kill_after,
  kill_before,
  clock_step,
  late_request
};

// All clients of a run share this.
struct ClientGround {
  Storm* storm = nullptr;
  CallTotals totals = {};
  std::shared_ptr<std::vector<OwnCallSite>> sites = std::make_shared<std::vector<OwnCallSite>>();
  std::vector<UserClient*> under_faults = {};  // These clients run while faults strike.

  std::vector<CallFault> faults = {};
  std::uint32_t faults_per_million = 0;  // This share of the calls gets one.
  ClientClocks clocks = {};

  std::uint32_t long_pauses_per_million = 0;  // It is a share of the moments that may get one.
  bool awaits_long_pause = false;             // A run has at most one.
  // The long pause has put off by this long all operations that were due from that time on.
  Duration put_off_by = {};
  sim::TrueTime put_off_from = {};
  sim::TrueTime faults_end = {};          // The random faults of the nodes are planned until then.
  sim::TrueTime healing_not_before = {};  // The storm waits for long pauses and named faults.

  bool has_rules_of_0_11 = false;  // See UserStorm::keep_rules_of_0_11().
  sim::TrueTime still_until = {};  // By those rules, all clients stand still until then.
};

class UserClient : public CallRecorder {
 public:
  using Script = std::function<void(ClusterClient& client)>;
  using End = std::function<void()>;

  // True if strike() takes this kind.
  static bool can_suffer(FaultKind kind);

  // The calls count for `workload`.
  UserClient(ClientGround& ground, sim::Machine& machine, std::string workload, Script script)
      : CallRecorder(machine.world(), ground.totals, machine.name(), std::move(workload)),
        ground_(ground),
        machine_(machine),
        script_(std::move(script)) {}

  // The first call goes to this node.
  void start(std::size_t node);
  bool is_busy() const { return machine_.is_running() || is_killed_; }
  bool is_calling() const { return world_.running() == &machine_; }

  // Suspends this client until its operation of the time `at` is due. The faults of the next calls
  // belong to that operation, so they stay with it when shrinking removes others.
  void await_operation(sim::TrueTime faults_began, Duration at);
  // Its time limit counts from now.
  void renew_time_limit();
  sim::TrueTime time_limit_begins() const { return time_limit_begins_; }

  // The action's first target is ignored. A hold with a second one waits for a request to that
  // node. The fault of strike_until() lasts until the result is called, or end_open_faults().
  // REQUIRES: is_busy(), and can_suffer(action.kind).
  void strike(const FaultAction& action);
  End strike_until(const FaultAction& action, const std::string& until);
  void end_open_faults();
  // Also ends those that have a length, apart from a frozen clock.
  void end_all_faults();

 private:
  struct LongPause {
    Duration head_start;  // The operations that were put off go on this long before it ends.
    Duration still;
  };
  // A named hold_and_release, which waits for the client's next request.
  struct Hold {
    const sim::Machine* node = nullptr;  // Null means any node.
    End release = {};                    // It is set once a request is held.
  };

  void before_call(std::string_view operation, const std::string& arguments) override;
  void on_answer(const std::string& said) override;
  bool loses_answer() override;
  void after_call(Outcome outcome, const std::string& refusal, const std::string& value) override;
  void before_sleep(Duration span) override;
  void before_probe(std::size_t node, const std::string& target, int port) override;
  void after_probe(int status) override;
  void before_write(sim::Pipe& out, const sim::Machine& node);

  bool is_raging() const;
  bool is_due(CallFault fault) const { return fault_ == fault && is_raging(); }
  std::string stream_of_operation() const;
  sim::ChoiceStream& add_site(const std::string& stream, const std::string& operation,
                              const std::string& details);
  void draw_fault();
  void maybe_begin_late();
  // The moment is `rarity` times less likely to get it than one before a write.
  std::optional<LongPause> draw_long_pause(const std::string& when, std::uint32_t rarity);
  void maybe_set_clock_wrong();
  void step_clock(Duration offset);

  void record(std::string_view fault, Duration length, const std::string& remark);
  void pause_here(Duration length, const std::string& remark);
  void pause_long(const LongPause& pause, const std::string& when);
  void stop_all_clients(const LongPause& pause, const std::string& when);
  void put_off_healing(Duration span);
  End hold_request(sim::Pipe& out, const sim::Machine& node);
  void end_after(Duration length, End end);
  void kill_here(Duration length, const std::string& remark);
  void announce(const FaultAction& action, const std::string& until);
  End begin_fault(const FaultAction& action);
  End begin_cut(FaultKind kind);
  End begin_hold(const FaultAction& action);
  End begin_pause();
  End keep_down();
  void restart_if_free();

  ClientGround& ground_;
  sim::Machine& machine_;
  sim::World& world_ = machine_.world();
  const Script script_;
  Duration operation_at_{};
  sim::TrueTime time_limit_begins_;
  std::map<std::string, std::uint64_t> items_;  // It counts the sites by their stream.

  // These describe the faults that are under way.
  bool is_killed_ = false;
  int kills_ = 0;
  int pauses_ = 0;
  std::vector<End> open_faults_;   // An entry is null once its fault has ended.
  std::vector<End> timed_faults_;  // These end by themselves.
  std::list<Hold> holds_;
  Duration clock_offset_{};

  // Its last call was done, and was no mere repeat of a poll. It may now hold a lock or a message.
  bool has_news_ = false;
  bool has_slept_since_call_ = false;
  std::optional<LongPause> pause_of_next_call_;

  // These describe the present call.
  std::optional<std::size_t> site_;  // A position in ClientGround::sites.
  std::optional<CallFault> fault_;
  Duration fault_length_{};
  Duration next_clock_offset_{};
  ProbeObservation probe_;
  std::uint64_t probe_number_ = std::uint64_t{machine_.index()} << 32;  // The trace's are lower.
};

}  // namespace keelson::scenarios
