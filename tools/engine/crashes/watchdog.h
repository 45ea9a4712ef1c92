// Watchdog: ends a run that would never end by itself, and names who keeps it.
//
// While a simulated world runs, a fiber that does not wait lets nothing else happen: no event, no
// time. The watchdog looks now and then whether the world has taken another event.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "sim/world.h"

namespace keelson::simulate {

struct RunTimes {
  // The most that the processor may work for one run, and for one event of it. Honest runs take
  // seconds, and their events microseconds. The check of a history counts only toward the run.
  std::int64_t run_ms = 600'000;
  std::int64_t event_ms = 20'000;
  std::int64_t test_ms = 0;  // The most real time for a test that enter_test() names. 0: any.
};

// While a Watchdog exists, a run that takes longer than `times` is reported as a crash of oracle
// "stuck" (crashes.h), and its process ends. So is one that waits for the operating system, in one
// event, three times as long as it may work: for a lock that another fiber holds, say. REQUIRES:
// there is no other one, and CrashReports outlive it.
class Watchdog {
 public:
  explicit Watchdog(const RunTimes& times);
  ~Watchdog();
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;

  // Which world runs; null: none.
  void watch(sim::World* world);
  // Prints the run's virtual time on standard error every few seconds, once the run is a long one.
  void show_progress_of(std::string_view run);
  // Names the test of a command that is now under way, or none, as SearchSetup::on_test does.
  static void enter_test(const std::string& test);
};

}  // namespace keelson::simulate
