// TimelineBuilder: looks on while a scenario runs and makes a Timeline of it. It hears the trace
// and the wire, and looks at nodes and links in between; nothing it does is seen by the run, whose
// digest stays the same.
//
//   TimelineBuilder builder;
//   scenarios::RunOptions options;
//   builder.attach(options);
//   run_scenario(scenario, choices, options);
//   Timeline timeline = builder.take();
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "scenarios/base/contradiction.h"
#include "scenarios/base/faults/fault_event.h"
#include "scenarios/base/narrator.h"
#include "scenarios/base/run.h"
#include "scenarios/base/test_events.h"
#include "scenarios/base/watcher.h"
#include "sim/trace_events.h"
#include "tools/show/own_script.h"
#include "tools/show/timeline.h"

namespace keelson::show {

class TimelineBuilder : public scenarios::Watcher {
 public:
  TimelineBuilder();

  // The run's options refer to this object from now on.
  void attach(scenarios::RunOptions& options);

  // All of it. What the outcome says (seed, digest, violation) is the caller's to fill in.
  Timeline take();

  void on_world(sim::World& world) override { world_ = &world; }
  void on_narrator(scenarios::Narrator* narrator) override;
  void on_write(const sim::Machine& from, const sim::Machine& to, std::uint64_t connection,
                BytesView bytes) override;
  void on_read(const sim::Machine& reader, const sim::Machine& writer, std::uint64_t connection,
               BytesView bytes) override;

 private:
  using Narrator = scenarios::Narrator;

  // One direction of a connection: what was written and not read yet.
  struct Stream {
    std::uint32_t reader = 0;
    std::uint64_t written = 0;
    std::uint64_t read = 0;
    // These two describe the latest write: when it would arrive without delay, and the most that
    // it is late.
    std::int64_t due = 0;
    std::int64_t late_by = 0;
    struct UnderWay {
      std::uint64_t end;  // The position behind its last octet.
      std::size_t message;
      std::int64_t due;
    };
    std::deque<UnderWay> under_way;
  };
  using NodeInGroup = std::pair<std::uint32_t, std::int32_t>;

  void leave_out_the_end();
  void label(const scenarios::ContradictingOperation& named);
  std::uint32_t index_of(const std::string& machine) const;
  void on_event(const sim::TraceEvent& event);
  void on_note(const sim::TraceEvent& event);
  void on_fault(const scenarios::FaultEvent& fault);
  void on_waking(const scenarios::WakingEvent& waking);
  void on_machine(const sim::TraceEvent& event);
  void on_invoke(const sim::TraceEvent& event);
  void on_respond(const sim::TraceEvent& event);
  void forget_calls_of(std::uint32_t machine);
  void on_broken(const sim::TraceEvent& event);
  void add_event(const sim::TraceEvent& event, EventKind kind);

  Narrator* narrator() const;  // May be null.
  void note_clients();
  bool is_node(const sim::Machine& machine) const;
  std::uint64_t count_delays() const;
  void note_delay(Stream& stream, const sim::Machine& from, const sim::Machine& to) const;
  void add_message(Stream& stream, Message message, std::uint64_t end, std::string_view text);
  void lose(Stream& stream);

  void look_at_nodes();
  void note_state(const State& state);
  void look_at_links();

  std::int64_t now() const { return world_->now().ns; }

  sim::World* world_ = nullptr;
  Narrator plain_;  // In force while there is no other.
  Narrator* given_narrator_ = nullptr;
  std::set<std::uint32_t> clients_;  // Machines that a narrator called none of the system's.
  Timeline timeline_;
  OwnScript script_;
  // It has the last fault of each name and machine, with the position of its event.
  std::map<std::pair<std::string, std::string>, std::pair<scenarios::FaultEvent, std::size_t>>
      aimed_;
  // By connection and the writer's index.
  std::map<std::pair<std::uint64_t, std::uint32_t>, Stream> streams_;
  std::map<NodeInGroup, State> states_;            // The latest.
  std::map<std::uint32_t, bool> running_;
  std::map<std::uint64_t, std::size_t> pending_;   // Operations by the number of their event.
  std::map<std::pair<std::uint32_t, std::uint32_t>, std::size_t> troubles_;  // That last.
  scenarios::Contradiction contradiction_;
  scenarios::FaultEvent last_fault_;
  std::size_t event_of_last_fault_ = 0;
  std::uint64_t delays_before_write_ = 0;
  bool links_may_differ_ = false;
  std::int64_t links_differ_since_ = 0;
};

// Rounds durations for pages and timelines. Traces keep them exact.

// Returns "12.5 ms".
std::string round_duration(std::chrono::nanoseconds span);

// Returns "slower by 110 ms".
std::string with_round_duration(const sim::TimedEffect& effect);

}  // namespace keelson::show
