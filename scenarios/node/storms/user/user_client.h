// UserClient: the machine of one function of a test. Random faults strike it at its calls, because
// that is where the bugs of an application are. A script can strike it by its name.
//
// A long pause outlasts real leases and visibility timeouts. It would find nothing if the other
// clients used that time to finish their work. So they stand still too, and their operations and
// the healing are put off. They wake shortly before the paused client, and meet what it has left.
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

// The simplest comes first.
enum class CallFault : std::uint8_t {
  lost_answer,
  pause_after,
  pause_before,
  kill_after,
  kill_before,
  clock_step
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
  Duration stood_still = {};
  sim::TrueTime still_until = {};
  sim::TrueTime healing_not_before = {};  // The storm waits for long pauses and named faults.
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

  // These two ignore the action's targets. The second one's fault lasts until the result is called,
  // or end_open_faults(). REQUIRES: is_busy(), and can_suffer(action.kind).
  void strike(const FaultAction& action);
  End strike_until(const FaultAction& action, const std::string& until);
  void end_open_faults();

 private:
  struct LongPause {
    Duration head_start;  // The other clients wake this long before the paused one.
    Duration still;
  };

  void before_call(std::string_view operation, const std::string& arguments) override;
  void on_answer(const std::string& said) override;
  bool loses_answer() override;
  void after_call(Outcome outcome, const std::string& refusal, const std::string& value) override;
  void before_sleep(Duration span) override;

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

  void record(const char* fault, Duration length, const std::string& remark);
  void pause_here(Duration length, const std::string& remark);
  void pause_long(const LongPause& pause, const std::string& when);
  void put_off_healing(Duration span);
  void kill_here(Duration length, const std::string& remark);
  void announce(const FaultAction& action, const std::string& until);
  End begin_fault(const FaultAction& action);
  End begin_cut(FaultKind kind);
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
  std::vector<End> open_faults_;  // An entry is null once its fault has ended.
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
};

}  // namespace keelson::scenarios
