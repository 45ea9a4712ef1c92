// Tested by tests/tools/show/unannounced_faults_test.cc.
#include "tools/show/unannounced_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>

#include "sim/machine.h"
#include "tools/show/timeline_builder.h"

namespace keelson::show {

namespace {

class UnannouncedSearch {
 public:
  UnannouncedSearch(const Timeline& timeline, const std::vector<ExplainedFault>& announced)
      : timeline_(timeline), announced_(announced) {}

  std::vector<ExplainedFault> find() {
    add_links();
    add_stops();
    add_late_messages();
    add_preemptions();
    std::ranges::stable_sort(found_, {}, &ExplainedFault::at);
    return std::move(found_);
  }

 private:
  using Source = ExplainedFault::Source;

  // A partition troubles many links at one moment, and is one fault.
  void add_links() {
    std::map<std::pair<std::int64_t, std::int64_t>, std::vector<LinkTrouble>> groups;
    for (const LinkTrouble& link : timeline_.links) {
      if (is_announced(link.from, link.begin) || is_announced(link.to, link.begin)) continue;
      groups[{link.begin, link.clogged_by}].push_back(link);
    }
    for (const auto& [key, links] : groups) {
      const auto [begin, clogged_by] = key;
      std::int64_t end = begin;
      for (const LinkTrouble& link : links) {
        end = std::max(end, link.end == kNever ? timeline_.end : link.end);
      }
      const std::string names = names_of_links(timeline_, links);
      add(Source::scenario, begin, end, {links.front().from, links.front().to},
          clogged_by == 0 ? "cut " + names : fmt::format("clog {} by {}", names, span(clogged_by)));
    }
  }

  // After the storm and after the failure, the harness stops machines. Those stops are no faults.
  void add_stops() {
    const std::int64_t limit = timeline_.violation ? timeline_.violation->at : timeline_.end;
    for (auto event = timeline_.events.begin(); event != timeline_.events.end(); ++event) {
      if (event->heals || event->at >= limit) return;
      const std::string verb = verb_of(*event);
      if (verb.empty() || !timeline_.machines[event->machine].is_node) continue;
      if (is_announced(event->machine, event->at)) continue;
      const auto back = std::find_if(event, timeline_.events.end(), [&](const Event& later) {
        return later.machine == event->machine &&
               (later.kind == EventKind::start || later.kind == EventKind::resume);
      });
      add(Source::scenario, event->at, back == timeline_.events.end() ? timeline_.end : back->at,
          {event->machine}, verb + " " + name(event->machine));
    }
  }

  // Returns an empty text unless the event stops a machine from outside.
  std::string verb_of(const Event& event) const {
    if (event.kind == EventKind::pause) return "pause";
    if (event.kind != EventKind::end) return "";
    if (text(event.text) == name_of(sim::EndReason::crashed)) return "crash";
    return text(event.text) == name_of(sim::EndReason::killed) ? "kill" : "";
  }

  void add_late_messages() {
    const Message* last = nullptr;
    for (const Message& message : timeline_.messages) {
      const std::int64_t delay = notable_delay(timeline_, message);
      if (delay == 0) continue;
      // One write can carry several messages.
      const bool is_of_same_write = last != nullptr && last->sent == message.sent &&
                                    last->from == message.from && last->to == message.to;
      if (!is_of_same_write) {
        add(Source::timing, message.sent, message.sent + delay, {message.from, message.to},
            fmt::format("a message from {} to {} is {} late", name(message.from), name(message.to),
                        span(delay)));
      }
      found_.back().effects.push_back(
          fmt::format("{} > {}: {}", name(message.from), name(message.to), text(message.text)));
      last = &message;
    }
  }

  void add_preemptions() {
    for (const Event& event : timeline_.events) {
      if (!event.is_preemption) continue;
      add(Source::timing, event.at, event.at, {event.machine}, text(event.text));
    }
  }

  // A fault may strike again while it lasts, as a flapping link does.
  bool is_announced(std::uint32_t machine, std::int64_t at) const {
    return std::ranges::any_of(announced_, [&](const ExplainedFault& fault) {
      const bool strikes =
          fault.machines.empty() || std::ranges::count(fault.machines, machine) > 0;
      const bool lasts = fault.at <= at && at <= std::max(fault.until, fault.at + fault.length);
      return fault.at == at || (strikes && lasts);
    });
  }

  void add(Source source, std::int64_t at, std::int64_t until, std::vector<std::uint32_t> machines,
           std::string what) {
    found_.push_back({.at = at,
                      .until = until,
                      .what = std::move(what),
                      .effects = {},
                      .output = {},
                      .machines = std::move(machines),
                      .length = until - at,
                      .source = source});
  }

  static std::string span(std::int64_t ns) { return round_duration(std::chrono::nanoseconds(ns)); }
  const std::string& text(std::uint32_t number) const { return timeline_.texts.all()[number]; }
  const std::string& name(std::uint32_t machine) const { return timeline_.machines[machine].name; }

  const Timeline& timeline_;
  const std::vector<ExplainedFault>& announced_;
  std::vector<ExplainedFault> found_;
};

}  // namespace

std::vector<ExplainedFault> unannounced_faults(const Timeline& timeline,
                                               const std::vector<ExplainedFault>& announced) {
  return UnannouncedSearch(timeline, announced).find();
}

std::int64_t notable_delay(const Timeline& timeline, const Message& message) {
  const bool is_needed = timeline.is_shrunk && message.received != kNever;
  return is_needed || message.late_by >= kLongDelay ? message.late_by : 0;
}

}  // namespace keelson::show
