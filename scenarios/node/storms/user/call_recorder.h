// CallRecorder: shows the calls of one client of a test in the run's report, and counts them.
#pragma once

#include <string>
#include <string_view>

#include "scenarios/base/report.h"
#include "scenarios/node/clients/cluster_client.h"
#include "sim/world.h"

namespace keelson::scenarios {

// All clients of a run share this.
struct CallTotals {
  Evidence::Counts counts = {};  // scenarios/base/test_events.h has their names.
  LongPolls long_polls = {};
  bool awaits_long_polls = true;  // A stored run of 0.10.0 or before does not.
};

class CallRecorder : public CallWatcher {
 public:
  // The calls count for `workload`. The references outlive this object.
  CallRecorder(sim::World& world, CallTotals& totals, std::string client, std::string workload)
      : world_(world),
        totals_(totals),
        client_(std::move(client)),
        workload_(std::move(workload)) {}

  const std::string& name() const { return client_; }
  // Notes that its workload has done something to the cluster.
  void note_activity();
  // Returns how long it has waited on purpose, in sleeps and long polls. Short pauses, as between
  // polls, do not count.
  Duration waited() const { return waited_; }
  // True while until_done() has not got its answer.
  bool is_repeating() const { return is_repeating_; }
  // Returns a clause with the client's name and its last call, for a client that has not finished.
  std::string say_last_call() const;

 protected:
  void before_call(std::string_view operation, const std::string& arguments) override;
  Duration wait_of(std::string_view operation, const std::string& json) override;
  void on_answer(const std::string& said) override;
  bool loses_answer() override { return false; }
  void after_call(Outcome outcome, const std::string& refusal, const std::string& value) override;
  void before_sleep(Duration span) override;
  void before_repeat(const std::string& last_answer) override;

  // before_call() is these two. A fault may come between them.
  void prepare_call(std::string_view operation, const std::string& arguments);
  void show_call() const;

  void forget_waits() { waited_ = {}; }
  const std::string& operation() const { return operation_; }
  // It guesses by the name of the operation, which is enough to aim a fault or to fold a report.
  bool looks_like_read() const;
  const std::string& call() const { return call_; }
  const std::string& said() const { return said_; }
  // Returns the last call that has ended, with its answer.
  const std::string& last_exchange() const { return last_exchange_; }

 private:
  // Returns how much of the span it has granted.
  Duration grant_wait(Duration span);

  sim::World& world_;
  CallTotals& totals_;
  const std::string client_;
  const std::string workload_;
  Duration waited_{};
  bool is_repeating_ = false;
  std::string last_exchange_;
  std::string cause_;  // It says why the last call of until_done() had no answer.

  // These describe the present call.
  std::string operation_;
  std::string call_;
  std::string said_;
  bool was_refused_ = false;
  sim::TrueTime poll_ends_;
};

}  // namespace keelson::scenarios
