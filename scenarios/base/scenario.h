// Scenario: a story that Keelson must survive, told as set-up, workload under faults, and checks.
//
// A scenario is a function of its choices, like everything in a simulated world. It ends by itself,
// leaves no process running that refers to its own objects (Cluster's destructor and
// stop_machines() see to that), and says what it found in the report.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/report.h"
#include "scenarios/base/watcher.h"
#include "scenarios/base/words.h"
#include "sim/choices.h"
#include "sim/world.h"

namespace keelson::scenarios {

class ConditionTrial;
struct Deck;
struct ScriptedRun;

// Where a run is cut off, whatever becomes of it: choices that were changed may make it go on for
// ever. It fails then, by oracle "limits".
struct RunLimits {
  std::uint64_t events = UINT64_MAX;
  sim::TrueTime time = sim::TrueTime::end();
};

struct RunContext {
  sim::World& world;
  sim::Choices& choices;
  Report& report;
  Watcher* watcher = nullptr;  // Null: nobody looks on.
  RunLimits limits = {};
  ConditionTrial* trial = nullptr;  // For the nodes of the run (batch_holds.h).
  ScriptedRun* script = nullptr;    // Null if the caller neither gives nor wants a script.

  // A promise is broken, now; as Report::fail.
  // The failure is about the machine that runs at this moment, unless `facts` are given.
  void fail(std::string_view oracle, std::string_view kind, std::string message);
  void fail(std::string_view oracle, std::string_view kind, std::string message,
            FailureFacts facts) {
    report.fail(oracle, kind, std::move(message), world.now(), std::move(facts));
  }
  // The same, where what says how is the same for all failures of this kind.
  void fail(std::string_view promise, std::string_view what) {
    fail(promise, what, std::string(what));
  }

  // Lets the world go on until `time`, or until an oracle has fired (then false).
  bool run_until(sim::TrueTime time) {
    return !world.run_until([this] { return has_ended(); }, time);
  }
  bool run_for(sim::Duration span) { return run_until(world.now() + span); }
  // The same, but true as soon as the condition holds; false at `limit` or when an oracle fired.
  template <typename Condition>
  bool run_until(Condition condition, sim::TrueTime limit) {
    return world.run_until([&] { return has_ended() || condition(); }, limit) &&
           !report.failed();
  }
  // The same, and that the condition does not hold within `bound` breaks a promise: `what` is what
  // has not happened ("a healthy cluster made no table"), `kind` as in Report::fail.
  template <typename Condition>
  bool demand(std::string_view kind, std::string_view what, sim::Duration bound,
              Condition condition) {
    if (run_until(condition, world.now() + bound)) return true;
    report.fail("liveness", kind, std::string(what) + " within " + say(bound), world.now());
    return false;
  }

 private:
  bool has_ended() {
    if (world.events().taken() > limits.events || world.now() > limits.time) {
      report.fail("limits", "cut off", "the run was cut off", world.now());
    }
    return report.failed();
  }
};

// As long as it lives, the narrator explains the run to whoever watches it.
class Narration {
 public:
  Narration(const RunContext& context, Narrator& narrator) : watcher_(context.watcher) {
    if (watcher_ != nullptr) watcher_->on_narrator(&narrator);
  }
  ~Narration() {
    if (watcher_ != nullptr) watcher_->on_narrator(nullptr);
  }
  Narration(const Narration&) = delete;
  Narration& operator=(const Narration&) = delete;

 private:
  Watcher* const watcher_;
};

struct Scenario {
  std::string_view name;
  // One sentence that is true of every run.
  std::string_view promise;
  // Paths that some seed of a gate must have reached: SOMETIMES marks of nodes, and the report's.
  std::vector<std::string_view> must_reach;
  std::function<void(RunContext& context)> run;
  // The canary: a share of its seeds breaks the promise, and a gate that does not see it is blind.
  bool fails_by_design = false;
  // If its runs combine parts, this returns them, and a gate deals them out (dealer.h).
  std::function<const Deck&()> deck = {};
};

// Kills the machine's process for the scenario's own reasons. It does not count as a fault.
void end_process(sim::Machine& machine);
// Ends every process of the world, so that no fiber outlives the objects it refers to.
void stop_machines(sim::World& world);

}  // namespace keelson::scenarios
