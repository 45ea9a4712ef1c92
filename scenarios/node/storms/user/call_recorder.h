// CallRecorder: shows the calls of one client of a test in the run's report, and counts them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/report.h"
#include "scenarios/node/clients/cluster_client.h"
#include "sim/world.h"

namespace keelson::scenarios {

class CallRecorder;

// All clients of a run share this.
struct CallTotals {
  Evidence::Counts counts = {};  // scenarios/base/test_events.h has their names.
  LongPolls long_polls = {};
  bool awaits_long_polls = true;  // A stored run of 0.10.0 or before does not.
  Destinations destinations = {};
  std::uint64_t calls = 0;
  std::vector<const CallRecorder*> by_machine = {};  // An entry is null if it never had a client.
};

class CallRecorder : public CallWatcher {
 public:
  // The calls count for `workload`. The references outlive this object.
  CallRecorder(sim::World& world, CallTotals& totals, std::string client, std::string workload)
      : world_(world), totals_(totals), name_(std::move(client)), workload_(std::move(workload)) {}

  const std::string& name() const { return name_; }
  // Returns the client of its machine's present process, or null. Also returns null within a call.
  // REQUIRES: a fiber of that machine runs.
  ClusterClient* client_outside_call() const;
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
  class Call : public WatchedCall {
   public:
    Call(CallRecorder& recorder, std::string_view its_operation, const std::string& arguments);
    ~Call() override;

    // The report has the call from now on. A fault may come before that.
    void show() const;
    Duration wait_of(std::string_view sqs_operation, const std::string& json) override;
    void on_answer(const std::string& said) override;
    void end(Outcome outcome, const std::string& refusal, const std::string& value) override;

    // It guesses by the name of the operation, which is enough to aim a fault or to fold a report.
    bool looks_like_read() const;

    const std::string operation;
    const std::string text;  // It has the arguments, too.
    const Fiber* const fiber = Fiber::current();

   protected:
    std::string said_;

   private:
    CallRecorder& recorder_;
    const std::uint64_t number_;
    sim::TrueTime poll_ends_;
  };

  const Destinations& destinations() const override { return totals_.destinations; }
  void on_client(ClusterClient* client) override;
  std::unique_ptr<WatchedCall> begin_call(std::string_view operation, const std::string& arguments,
                                          Duration patience) override;
  void before_sleep(Duration span) override;
  void before_repeat(const std::string& last_answer) override;

  // Returns the call of the running fiber, or null.
  Call* present_call() const;
  void forget_waits() { waited_ = {}; }
  // Returns the last call that has ended, with its answer.
  const std::string& last_exchange() const { return last_exchange_; }

 private:
  // Returns how much of the span it has granted.
  Duration grant_wait(Duration span);

  sim::World& world_;
  CallTotals& totals_;
  const std::string name_;
  const std::string workload_;
  // A process may end without its destructors, so these two count only for this incarnation.
  std::uint64_t incarnation_ = 0;
  ClusterClient* client_ = nullptr;
  std::vector<Call*> open_calls_;
  Duration waited_{};
  bool is_repeating_ = false;
  bool was_refused_ = false;
  std::string last_exchange_;
  std::string cause_;  // It says why the last call of until_done() had no answer.
};

}  // namespace keelson::scenarios
