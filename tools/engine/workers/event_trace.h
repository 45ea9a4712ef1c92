// What `keelson-sim events` prints of a run, and where two runs part.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/run.h"

namespace keelson::simulate {

struct EventTrace {
  // The harness speaks, and starts and ends machines, also after a failure.
  enum class Role : std::uint8_t { of_system, system_call, of_harness };
  struct Event {
    std::string digest;
    std::string text;  // Empty: it tells none, and no time.
    std::int64_t at_ns = 0;
    Role role = Role::of_system;
    bool operator==(const Event&) const = default;
  };
  struct Drawn {
    std::int64_t at_ns = 0;
    std::string text;  // "stream nth value"
    bool operator==(const Drawn&) const = default;
  };
  std::vector<Event> events;
  std::vector<Drawn> choices;  // By time.
  std::string failure;         // Empty: it held.
};

class EventRecorder {
 public:
  // The run's options refer to this object from now on.
  explicit EventRecorder(scenarios::RunOptions& options);
  std::vector<EventTrace::Event> events() const;

 private:
  std::vector<std::uint64_t> digests_;
  std::map<std::uint64_t, EventTrace::Event> told_;  // By the number of the event, from 1.
};

// These two write and read the format of commands/events_command.cc, in which `bisect` gets a run
// from another build. It has no roles. Unknown lines are skipped.
std::string to_lines(const EventTrace& trace);
EventTrace parse_event_trace(const std::string& text);

struct Parting {
  std::size_t event = 0;            // The number, from 1, of the first that differs.
  std::vector<EventTrace::Event> before;      // The last events of both that tell something,
  std::vector<EventTrace::Event> after_in_a;  // and the next of each: none at the run's end.
  std::vector<EventTrace::Event> after_in_b;
  // Choices made until then.
  std::vector<EventTrace::Drawn> only_a;
  std::vector<EventTrace::Drawn> only_b;
  std::vector<EventTrace::Drawn> both;
};

// Nothing if the runs are the same. Shows so many events of each kind at most.
std::optional<Parting> where_they_part(const EventTrace& a, const EventTrace& b,
                                       std::size_t events_shown);

}  // namespace keelson::simulate
