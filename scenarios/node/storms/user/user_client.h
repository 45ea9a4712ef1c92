// UserClient: the machine of one script of a test. It records the script's calls, and strikes it at
// them, because that is where the bugs of an application are.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "scenarios/node/clients/cluster_client.h"
#include "scenarios/node/storms/storm.h"
#include "scenarios/stage/own_calls.h"

namespace keelson::scenarios {

// The simplest comes first.
enum class CallFault : std::uint8_t {
  lost_answer,
  pause_after,
  pause_before,
  kill_after,
  kill_before
};

// All clients of a run share this.
struct ClientGround {
  Storm* storm = nullptr;
  std::vector<CallFault> faults = {};
  std::uint32_t faults_per_million = 0;  // This share of the calls gets one.
  Evidence::Counts counts = {};          // scenarios/stage/test_events.h has their names.
  std::shared_ptr<std::vector<OwnCallSite>> sites = std::make_shared<std::vector<OwnCallSite>>();
};

class UserClient : private CallWatcher {
 public:
  using Script = std::function<void(ClusterClient& client)>;

  // Sleeps extend the time limit of a script by at most this. SQS can delay a message for 15
  // minutes.
  static constexpr Duration kLongestSleep = std::chrono::minutes(20);

  // The calls count for `workload`.
  UserClient(ClientGround& ground, sim::Machine& machine, std::string workload, Script script)
      : ground_(ground),
        machine_(machine),
        workload_(std::move(workload)),
        script_(std::move(script)) {}

  // The first call goes to this node.
  void start(std::size_t node);
  bool is_busy() const { return machine_.is_running() || is_killed_; }
  bool is_calling() const { return machine_.world().running() == &machine_; }
  // Notes that its workload has done something to the cluster.
  void note_activity();
  // The faults of the next calls belong to the operation of this time. So they stay with it when
  // shrinking removes others.
  void begin_operation(Duration at) { operation_at_ = at; }
  // Returns how long it has slept on purpose. Short pauses, as between polls, do not count.
  Duration slept() const { return slept_; }

 private:
  void before_call(std::string_view operation, const std::string& arguments) override;
  void on_answer(const std::string& said) override;
  bool loses_answer() override;
  void before_sleep(Duration span) override;
  void after_call(Outcome outcome, const std::string& refusal, const std::string& value) override;
  void draw_fault();
  bool is_due(CallFault fault) const { return fault_ == fault && ground_.storm->is_raging(); }
  void record(const char* fault, std::string_view when);
  void pause(std::string_view when);
  void kill(std::string_view when);

  ClientGround& ground_;
  sim::Machine& machine_;
  sim::World& world_ = machine_.world();
  const std::string workload_;
  const Script script_;
  bool is_killed_ = false;
  Duration operation_at_{};
  Duration slept_{};
  std::map<std::string, std::uint64_t> items_;  // It counts the calls by their stream.

  // These describe the present call.
  std::string operation_;
  std::string call_;
  std::string said_;
  std::optional<std::size_t> site_;  // A position in ClientGround::sites.
  std::optional<CallFault> fault_;
  Duration fault_length_{};
};

}  // namespace keelson::scenarios
