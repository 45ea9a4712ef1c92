// SelfTiming: lets a command end that raises its work until a round takes long enough, as programs
// do that tune a password hash. Computing takes no simulated time, so no round ever would.
//
// The baseline finds the call that reads the clock after each round, in up to three tries:
//
// 1. It notices much computing between reads of a clock.
// 2. It counts the reads of each call site, and picks the one that follows that computing.
// 3. Each read there now takes 125 ms, then twice that, and so on. The rule stays for all seeds if
//    the command now passes with fewer reads, which proves that its work depends on the clock.
//
// Other programs time one round, and scale the next from it. That round then never ends. Their read
// takes a second, and the rule stays if the long round is gone.
//
// Real time decides only when a try is given up. An endless loop gives the same site on any host.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "scenarios/base/scenario.h"
#include "scenarios/programs/run/deployment/threads/place_survey.h"

namespace keelson::programs {

// Holds the results of the baseline's tries.
struct TimedSites {
  struct Site {
    std::uint64_t plain_reads = 0;  // The command had not ended after so many ordinary reads.
    std::string where;
    bool scales = false;  // The program scales its next round by this read.
  };
  std::map<std::string, Site> slow;
  std::set<std::string> rejected;
  bool are_counted = false;
  bool needs_another_try = false;
  bool had_long_round = false;  // In the last try.

  // Returns true if the baseline must be repeated.
  bool end_try(bool has_failed);
  std::vector<std::string> warnings() const;
};

class SelfTiming final : public packaged::PlaceWatcher {
 public:
  // The references outlive this object. Only the baseline changes `sites`.
  SelfTiming(scenarios::RunContext& context, PlaceScope::Test is_subject, TimedSites& sites,
             bool is_baseline);

  std::uint64_t round_for(const packaged::WatchedThread& thread) override;
  bool watches_file(const std::string& path) const override;
  packaged::Offsets places_in(const packaged::MappedCode& code,
                              const packaged::Offsets& running) override;
  Next on_visit(packaged::Visit& visit) override;
  void on_computing(const packaged::WatchedThread& thread, Duration used) override;

 private:
  struct Reads {
    std::uint64_t count = 0;
    std::uint64_t after_computing = 0;
    Duration computed = {};
    std::string where = {};
    int process = 0;  // It has made the last read.
  };

  void count_call(int process);
  void on_read(packaged::Visit& visit, const std::string& site);
  Duration computed_since_last_read(const packaged::Visit& visit);
  void give_up_try(const packaged::WatchedThread& thread);

  scenarios::RunContext& context_;
  const PlaceScope::Test is_subject_;
  TimedSites& sites_;
  const bool is_baseline_;
  std::map<std::string, Reads> reads_;       // By site.
  std::map<int, std::string> entered_from_;  // The site of a read that has begun, by thread.
  std::uint64_t all_reads_ = 0;
  std::map<int, std::uint64_t> calls_;      // By process.
  std::map<int, Duration> computed_;        // By process, since its last counted read.
  std::map<int, std::string> last_rounds_;  // The site that has ended its last round, by process.
  // The real and the simulated time of the last read, by process.
  std::map<int, std::pair<Duration, sim::TrueTime>> last_reads_;
};

}  // namespace keelson::programs
