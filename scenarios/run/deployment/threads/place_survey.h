// PlaceSurvey: lists the places that run while their thread has a rival. It changes nothing in the
// run, and each place stops the program only once.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>

#include "scenarios/run/deployment/threads/entered_functions.h"
#include "scenarios/run/deployment/threads/place_scope.h"

namespace keelson::programs {

struct KnownPlaces {
  struct Place {
    std::uint64_t number = 0;  // In the order in which they ran.
    packaged::Author author = packaged::Author::user;
    bool starts_threads = false;  // Its thread went on to start another one.
  };
  // The keys are the shape of a file, and an offset in it.
  std::map<std::uint64_t, std::map<std::uint64_t, Place>> in_files;
  std::map<std::string, Place> of_agents;  // By name_of_place().
  std::uint64_t count = 0;
  std::uint64_t of_user = 0;
  std::set<std::string> unreadable_files;
  bool has_agent = false;          // A process got one.
  bool has_shared_arrays = false;  // Node's threads use Atomics. Plain accesses are no places.
};

// Returns a name like "bank.py:14:return", which is fit for a stream of choices.
std::string name_of_place(const packaged::AgentPlace& place);
std::string say_unreadable(const std::string& path);

class PlaceSurvey final : public ScopedWatcher {
 public:
  // `known` outlives this object, which fills it.
  PlaceSurvey(PlaceScope scope, KnownPlaces& known);

  std::uint64_t round_for(const packaged::WatchedThread& thread) override;
  packaged::Offsets places_in(const packaged::MappedCode& code,
                              const packaged::Offsets& running) override;
  Next on_visit(packaged::Visit& visit) override;
  bool wants_agent(const packaged::WatchedThread& thread) override;
  std::optional<Duration> on_agent(const packaged::WatchedThread& thread,
                                   const packaged::AgentPlace& place) override;

 private:
  void count(KnownPlaces::Place& place, packaged::Author author, int thread);

  KnownPlaces& known_;
  EnteredFunctions functions_;
  std::map<int, std::size_t> threads_;                     // Each process last had so many.
  std::map<int, std::deque<KnownPlaces::Place*>> recent_;  // Each thread's last new places.
};

}  // namespace keelson::programs
