// RunNotes: what a forked run tells the test's own process beside its outcome. They are in shared
// memory, because TearDown() may come after the outcome, and a trial may never have one.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>

#include "tools/gtest/simulation.h"

namespace keelson::gtest {

// It holds the texts of the last run that has written any.
class SharedTexts {
 public:
  // Does nothing while another run writes. Texts beyond the capacity are dropped.
  void write(const NamedTexts& texts);
  // REQUIRES: no run is under way.
  NamedTexts read() const;

 private:
  std::atomic_flag is_busy_;
  std::size_t size_ = 0;
  std::array<char, 1 << 20> bytes_;  // A null ends each name, and each text.
};

// A trial is a run that only shows what the fixture needs.
struct TrialNotes {
  enum class Step : std::uint8_t { none, set_up, body, tear_down, done };

  std::atomic<Step> step = Step::none;
  bool has_failed_set_up = false;
  bool has_exceeded_limit = false;  // The watchdog has ended its set-up.
  bool has_drawn_values = false;
  bool has_torn_down_copy = false;  // A copy has passed TearDown() without a body.
  bool has_met_filter = false;      // The tripwire's filter has killed that copy.
};

struct RunNotes {
  using Mapping = std::unique_ptr<RunNotes, void (*)(RunNotes*)>;
  // Later forks share the result with this process.
  static Mapping map();

  TrialNotes trial;
  SharedTexts variables_after_set_up;
  SharedTexts variables_of_body;  // The body has changed these, which is too late.
  SharedTexts properties;
};

}  // namespace keelson::gtest
