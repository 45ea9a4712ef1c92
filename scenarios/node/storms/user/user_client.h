// UserClient: one function of a test on its machine, as a client or as a service. Random faults
// strike it at its calls, because that is where the bugs of an application are.
//
// A long pause outlasts real leases and visibility timeouts, and the other clients go on. It would
// find little if they had no work left when the lease ends. So the healing and the later operations
// of the workloads are put off until shortly before the paused client wakes.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "scenarios/node/storms/user/fault_draws.h"
#include "scenarios/node/storms/user/user_machine.h"

namespace keelson::scenarios {

class UserClient : public CallRecorder {
 public:
  using Script = std::function<void(ClusterClient& client)>;
  enum class Role : std::uint8_t { client, service };

  // The calls count for `workload`.
  UserClient(ClientGround& ground, sim::Machine& machine, std::string workload, Script script,
             Role role)
      : CallRecorder(machine.world(), ground.totals, machine.name(), std::move(workload)),
        ground_(ground),
        machine_(machine),
        script_(std::move(script)),
        role_(role),
        draws_(ground, machine, role == Role::service ? ground.faults_of_services : ground.faults) {
  }

  // The first call goes to this node. A service starts again whenever its process ends.
  void start(std::size_t node);
  // The faults begin now.
  void meet_faults();
  bool is_busy() const { return target_.is_busy(); }
  bool is_calling() const { return world_.running() == &machine_; }
  UserMachine& target() { return target_; }
  void add_aim(CallAim aim) { draws_.add_aim(std::move(aim)); }

  // Suspends this client until its operation of the time `at` is due.
  void await_operation(sim::TrueTime faults_began, Duration at);
  // Its time limit counts from now.
  void renew_time_limit();
  sim::TrueTime time_limit_begins() const { return time_limit_begins_; }

 private:
  class StruckCall;
  using LongPause = FaultDraws::LongPause;

  // A fault's report says `when` it struck, and a script would have `aim`.
  struct Moment {
    std::string when;
    std::string aim;
  };

  std::unique_ptr<WatchedCall> begin_call(std::string_view operation, const std::string& arguments,
                                          Duration patience) override;
  void before_sleep(Duration span) override;
  void after_serving(const std::string& request) override;
  void before_write(sim::Pipe& out, const sim::Machine& to);
  void after_call(StruckCall& call, Outcome outcome);
  void on_timer();

  void maybe_begin_late();
  std::optional<LongPause> draw_long_pause(const std::string& when, std::uint32_t rarity);
  void maybe_set_clock_wrong();
  void step_clock(Duration offset);

  // Does nothing unless the fault stops the client on this side of its call.
  void strike_if_due(const std::optional<PlacedFault>& fault, bool is_after, const Moment& moment);
  void record(std::string_view name, const PlacedFault& fault, const Moment& moment);
  // The fault lasts for its length, or until a call of the others ends it.
  void suspend(std::string_view name, const PlacedFault& fault, UserMachine::End end,
               Duration ripe_in = {});
  void wake(std::size_t position, const Moment& moment);
  void pause_here(const PlacedFault& fault, const Moment& moment, Duration ripe_in = {});
  void pause_long(const LongPause& pause, const Moment& moment);
  void stop_all_clients(const LongPause& pause, const Moment& moment);
  void end_here(const PlacedFault& fault, const Moment& moment);

  ClientGround& ground_;
  sim::Machine& machine_;
  sim::World& world_ = machine_.world();
  const Script script_;
  const Role role_;
  UserMachine target_{ground_, machine_};
  FaultDraws draws_;
  sim::TrueTime time_limit_begins_;
  Duration clock_offset_{};
  std::uint64_t probe_number_ = std::uint64_t{machine_.index()} << 32;  // The trace's are lower.

  // Its last call was done, and was no mere repeat of a poll. It may now hold a lock or a message.
  bool has_news_ = false;
  bool has_slept_since_call_ = false;
  Moment after_last_call_;
  std::optional<LongPause> pause_of_next_call_;
};

}  // namespace keelson::scenarios
