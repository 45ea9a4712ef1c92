// HotCode: learns from the baseline's counts of visits where the search should start afresh.
//
// A slow place sees only a few dozen visits in a row. So these visits matter:
//
// * The first visit of new code, after other code has run hot. It often begins a new test.
// * The last visit of a burst, which ends with a system call, new code or another thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/kernel/places.h"

namespace keelson::programs {

struct FreshStart {
  std::string place;         // "bank+0x11c9", or as from name_of_place().
  std::uint64_t offset = 0;  // Only machine code has one.
  std::uint64_t visit = 1;   // It counts from 1, within one process.
};

class HotCode {
 public:
  // `starts` outlives this object, which appends to it.
  explicit HotCode(std::vector<FreshStart>& starts) : starts_(starts) {}

  // Call it at the place's first visit. Returns its label.
  std::uint64_t add_place(const FreshStart& place, bool is_always_start);
  // The place has had so many visits in all.
  void on_visits(const packaged::WatchedThread& thread, std::uint64_t label, std::uint64_t visits);
  void end_bursts();

 private:
  struct Burst {
    std::uint64_t after = 0;  // It has the visits after this one, up to `last`.
    std::uint64_t last = 0;
    int thread = 0;
    int newest_thread = 0;
  };
  using Key = std::pair<int, std::uint64_t>;  // A process and a label.
  void end_burst(Key key);

  std::vector<FreshStart>& starts_;
  std::vector<FreshStart> places_;  // By label.
  std::map<Key, Burst> bursts_;
  std::set<Key> long_bursts_;
  std::set<std::uint64_t> lengths_;  // Those of the bursts that have ended at `lengths_at_`.
  Instant lengths_at_;
  bool has_run_hot_ = false;  // A burst has ended since the last new place.
};

}  // namespace keelson::programs
