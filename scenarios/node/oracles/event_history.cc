// Tested by tests/scenarios/node/oracles/event_history_test.cc.
#include "scenarios/node/oracles/event_history.h"

#include <algorithm>
#include <map>

#include "core/base/result.h"

namespace keelson::scenarios {

namespace {

// One check of a history.
class EventReplay {
 public:
  using Complaint = EventHistory::Complaint;
  using Judgement = Result<void, Complaint>;

  explicit EventReplay(const EventHistory& history) : history_(history), left_(history.changes) {}

  Judgement run() {
    for (const EventHistory::Event& event : history_.events) TRY(match(event));
    for (const EventHistory::Change& change : left_) {
      if (change.outcome != Outcome::ok || change.may_have_expired) continue;
      if (change.name == kDelete && explains({"", change.span})) continue;
      return Complaint{"missing",
                       "the acknowledged " + change.name + " " + change.id + " has no event"};
    }
    TRY(check_order());
    for (const EventHistory::Read& read : history_.reads) {
      if (explains(read)) continue;
      return Complaint{"replay", "the events do not explain a read of \"" + read.etag + "\""};
    }
    return {};
  }

 private:
  static constexpr std::string_view kPut = "ObjectCreated:Put";
  static constexpr std::string_view kDelete = "ObjectRemoved:Delete";

  struct Step {
    EventHistory::Event event;
    EventHistory::Span span;  // The change took effect within it.
  };

  Judgement match(const EventHistory::Event& event) {
    const std::string words = "the event " + event.name + " " + event.id;
    if (steps_.contains(event.sequencer)) {
      return Complaint{"twice", words + " repeats the sequencer of another message"};
    }
    // The older changes without an id stay, because their events may have expired.
    const auto find = [&](const std::string& id) {
      return std::find_if(left_.rbegin(), left_.rend(), [&](const EventHistory::Change& change) {
        return change.name == event.name && change.id == id && change.outcome != Outcome::fail;
      });
    };
    auto change = find(event.id);
    if (change == left_.rend()) change = find("");
    if (change == left_.rend()) return Complaint{"surplus", words + " belongs to no change"};
    EventHistory::Span span{.from = change->id.empty() ? 0 : change->span.from,
                            .to = event.received};
    if (change->outcome == Outcome::ok) span.to = std::min(span.to, change->span.to);
    steps_.emplace(event.sequencer, Step{event, span});
    left_.erase(std::next(change).base());
    return {};
  }

  Judgement check_order() const {
    std::uint64_t latest_call = 0;
    std::string etag;
    for (const auto& [sequencer, step] : steps_) {
      const std::string words = "the event " + step.event.name + " " + sequencer;
      if (step.span.to < latest_call) {
        return Complaint{"order", words + " sorts after a change that began later"};
      }
      const auto has_put_it = [&event = step.event](const EventHistory::Change& change) {
        return change.name == kPut && (event.name == kDelete || change.id == event.etag);
      };
      const bool tags_another =
          step.event.name.starts_with("ObjectTagging") && step.event.etag != etag;
      const bool lacks_object = tags_another || (step.event.name == kDelete && etag.empty());
      if (lacks_object && !may_follow_expired(step.span, has_put_it)) {
        return Complaint{"replay", words + " concerns an object that did not exist"};
      }
      latest_call = std::max(latest_call, step.span.from);
      etag = step.event.etag;
    }
    return {};
  }

  // True if the object had that ETag at some moment of the read.
  bool explains(const EventHistory::Read& read) const {
    bool is_explained = read.etag.empty();
    for (const auto& [sequencer, step] : steps_) {
      if (step.span.from > read.span.to) break;
      if (step.span.to < read.span.from) is_explained = false;
      is_explained = is_explained || step.event.etag == read.etag;
    }
    return is_explained || may_follow_expired(read.span, [&](const EventHistory::Change& change) {
             return read.etag.empty() ? change.name.starts_with(kDelete) : change.id == read.etag;
           });
  }

  // True if a fitting change, whose event has expired, may be the last write before this span.
  template <typename Fits>
  bool may_follow_expired(EventHistory::Span span, const Fits& fits) const {
    return std::ranges::any_of(left_, [&](const EventHistory::Change& change) {
      const auto overwrites = [&](const EventHistory::Change& later) {
        return later.outcome == Outcome::ok && !fits(later) &&
               !later.name.starts_with("ObjectTagging") && later.span.from > change.span.to &&
               later.span.to < span.from;
      };
      if (!change.may_have_expired || change.outcome == Outcome::fail) return false;
      return fits(change) && change.span.from < span.to &&
             (change.outcome != Outcome::ok || std::ranges::none_of(history_.changes, overwrites));
    });
  }

  const EventHistory& history_;
  std::vector<EventHistory::Change> left_;  // The changes without an event so far.
  std::map<std::string, Step> steps_;       // By sequencer.
};

}  // namespace

std::optional<EventHistory::Complaint> EventHistory::check() const {
  const auto judgement = EventReplay(*this).run();
  return judgement ? std::nullopt : std::optional(judgement.error());
}

}  // namespace keelson::scenarios
