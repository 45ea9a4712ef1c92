// FreshStarts: lets the slow places begin anew at certain visits of certain places. So any visit of
// hot code can be delayed, although a slow place sees only a few in a row. The choices are:
//
//   places/late/start     says that no thread is delayed before the first fresh start
//   places/starts/FILE    the nth says whether the file's nth KiB has such places
//   places/start/PLACE    the first says whether it is one, and three more bytes say at which visit
//
// The baseline's list (place_survey.h) only sets their probabilities.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "scenarios/programs/run/deployment/threads/place_survey.h"
#include "sim/choices.h"

namespace keelson::programs {

class FreshStarts final : public ScopedWatcher {
 public:
  // `choices` outlives this object.
  FreshStarts(sim::Choices& choices, const PlaceScope& scope, const KnownPlaces& known);

  bool is_late() const { return is_late_; }
  std::uint64_t offset_of_late_start() const { return late_offset_; }
  // It is told of each, with its position in KnownPlaces::starts if it has one.
  std::function<void(int thread, std::optional<std::uint64_t> position)> on_start;

  packaged::Offsets places_in(const packaged::MappedCode& code,
                              const packaged::Offsets& running) override;
  Next on_visit(packaged::Visit& visit) override;
  std::optional<Duration> on_agent(const packaged::WatchedThread& thread,
                                   const packaged::AgentPlace& place) override;
  packaged::AgentOrder take_order() override { return std::exchange(order_, {}); }

 private:
  // Returns true for a late start.
  bool plan(const KnownPlaces& known);
  // Returns 0 unless the search starts afresh at this place.
  std::uint64_t chosen_visit(const std::string& place);
  void start(const std::string& place, int thread);

  struct Planned {
    FreshStart start;
    std::uint64_t position = 0;
  };
  sim::Choices& choices_;
  std::map<std::string, Planned> planned_;  // By place.
  std::uint64_t late_offset_ = 0;
  const bool is_late_;
  std::map<std::string, std::uint64_t> chosen_;
  std::map<std::uint64_t, packaged::Offsets> offsets_;           // By the shape of the file.
  std::map<std::pair<int, std::string>, std::uint64_t> visits_;  // By process and place.
  packaged::AgentOrder order_ = {};
};

}  // namespace keelson::programs
