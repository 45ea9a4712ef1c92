// Races: makes the clients of one workload meet, in two runs of three. They then begin their
// operations on a common beat, and mostly use the same key.
#pragma once

#include <map>
#include <string>

#include "core/runtime/clock.h"
#include "scenarios/base/report.h"
#include "sim/choices.h"
#include "sim/world.h"

namespace keelson::scenarios {

class Races {
 public:
  // It has its own stream of choices, so stored runs keep theirs. The references outlive it.
  Races(sim::World& world, Report& report, const std::string& name, Duration interval,
        bool may_race)
      : world_(world),
        report_(report),
        choices_(world.choices().stream("storm/races/" + name)),
        beat_(interval * 5 / 4),
        are_on_(may_race && beat_ > Duration::zero() && choices_.chance(667'000)) {}

  bool are_on() const { return are_on_; }
  bool one_in(std::uint32_t times) { return are_on_ && choices_.chance(1'000'000 / times); }
  // Counts the beats so far. REQUIRES: are_on().
  std::int64_t beat() const { return world_.now().ns / beat_.count(); }

  // Returns the pause before a client's next operation. The jitter is about as long as a request,
  // so that one request can begin at any step of another.
  Duration pause(Duration drawn = {}) {
    if (!are_on_) return drawn;
    const auto jitter = static_cast<std::int64_t>(choices_.rarely(700'000, 24));
    return beat_ - Duration(world_.now().ns) % beat_ +
           std::chrono::microseconds(10) * jitter * jitter;
  }

  // Returns the key, below `keys`, that the client uses until its release(). The `width` hot keys
  // change now and then, because further writes would hide what a race has left.
  std::size_t key(std::size_t client, std::size_t drawn, std::size_t keys, std::size_t width = 1) {
    if (are_on_ && !one_in(4))
      drawn = (static_cast<std::size_t>(beat() / 4) + drawn % width) % keys;
    bool is_shared = false;
    for (const auto& [other, used] : in_use_) is_shared |= other != client && used == drawn;
    report_.count(is_shared ? "keys drawn while another client used them"
                            : "keys drawn while free");
    in_use_.emplace(client, drawn);
    return drawn;
  }
  void release(std::size_t client) { in_use_.erase(client); }

 private:
  sim::World& world_;
  Report& report_;
  sim::ChoiceStream& choices_;
  const Duration beat_;
  const bool are_on_;
  std::multimap<std::size_t, std::size_t> in_use_;  // It has the keys of each client.
};

}  // namespace keelson::scenarios
