// Tested by tests/sim/explore/search_test.cc.
#include "sim/explore/search.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/check.h"

namespace keelson::sim {

namespace {

constexpr std::uint64_t kTransitionsBetweenQuestions = 4096;

// A search as a file: its totals, the states that it has met, and the schedule that it is in, with
// what is left to be tried at each step. Integers are little-endian:
//
//   file   = magic:u64 body hash:u64           hash: hash64 of all before it
//   body   = name:bytes depth_max:u32 begun:u32 totals:6*u64 state:u64 states frames
//   states = count:u64 { hash:u64 depth:u32 events }
//   frames = count:u64 { taken:event todo:events next:u32 asleep:events }   taken: if next > 0
//   events = count:u32 { event }               event = kind:u32 machine:u32 detail:u64
//   bytes  = count:u32 { octet }
//
// `state` is the hash that the present schedule leads to, 0 if it has none: a program that leads
// elsewhere cannot go on with this search.

constexpr std::uint64_t kMagic = 0x3165726f6c707865;  // "explore1"
constexpr std::size_t kEventBytes = 16;

void append_event(Bytes& out, const Event& event) {
  append_u32(out, event.kind);
  append_u32(out, event.machine);
  append_u64(out, event.detail);
}

void append_events(Bytes& out, const std::vector<Event>& events) {
  append_u32(out, static_cast<std::uint32_t>(events.size()));
  for (const Event& event : events) append_event(out, event);
}

// Reads past the end are zeros, and told by is_whole().
class Reader {
 public:
  explicit Reader(BytesView bytes) : rest_(bytes) {}

  bool is_whole() const { return is_whole_; }
  bool is_at_end() const { return rest_.empty(); }

  std::uint32_t u32() {
    const BytesView bytes = take(4);
    return bytes.empty() ? 0 : read_u32(bytes);
  }
  std::uint64_t u64() {
    const BytesView bytes = take(8);
    return bytes.empty() ? 0 : read_u64(bytes);
  }
  BytesView bytes() { return take(u32()); }
  Event event() {
    Event event;
    event.kind = u32();
    event.machine = u32();
    event.detail = u64();
    return event;
  }
  std::vector<Event> events() {
    std::vector<Event> events;
    const std::uint32_t count = u32();
    if (count > rest_.size() / kEventBytes) is_whole_ = false;
    while (is_whole_ && events.size() < count) events.push_back(event());
    return events;
  }

 private:
  BytesView take(std::size_t size) {
    if (size > rest_.size()) is_whole_ = false;
    if (!is_whole_) return {};
    const BytesView taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  BytesView rest_;
  bool is_whole_ = true;
};

}  // namespace

Search::Search(MakeSystem make, std::uint32_t depth_max)
    : make_(std::move(make)), depth_max_(depth_max) {
  CHECK(depth_max_ > 0);
}

Search::End Search::run(const GoOn& go_on) {
  CHECK(!violation_);
  if (!std::exchange(has_begun_, true)) enter(make_(), {});
  for (std::uint64_t steps = 1; !frames_.empty(); ++steps) {
    if (steps % kTransitionsBetweenQuestions == 0 && !go_on(totals_)) return End::stopped;
    schedule_.resize(frames_.size() - 1);
    if (frames_.back().next == frames_.back().todo.size()) {
      frames_.pop_back();
      continue;
    }
    take_next();
    if (violation_) return End::violated;
  }
  return End::exhausted;
}

void Search::take_next() {
  std::unique_ptr<System> system = system_of_top();
  Frame& top = frames_.back();
  const Event event = top.todo[top.next++];
  SleepSet asleep;
  std::copy_if(top.asleep.begin(), top.asleep.end(), std::back_inserter(asleep),
               [&](const Event& other) { return system->are_independent(event, other); });
  top.asleep.insert(std::upper_bound(top.asleep.begin(), top.asleep.end(), event), event);

  schedule_.push_back(event);
  ++totals_.transitions;
  totals_.deepest = std::max<std::uint64_t>(totals_.deepest, schedule_.size());
  violation_ = system->take(event);
  if (!violation_) enter(std::move(system), std::move(asleep));
}

// The last event gets the state itself; without copies, the first.
std::unique_ptr<System> Search::system_of_top() {
  Frame& top = frames_.back();
  CHECK(top.next < top.todo.size());
  if (!top.system) return execute(schedule_.size());
  if (top.next + 1 == top.todo.size()) return std::move(top.system);
  std::unique_ptr<System> copy = top.system->copy();
  return copy ? std::move(copy) : std::move(top.system);
}

std::unique_ptr<System> Search::execute(std::size_t events) const {
  std::unique_ptr<System> system = make_();
  for (std::size_t i = 0; i < events; ++i) {
    const auto broken = system->take(schedule_[i]);
    CHECK(!broken);  // It was not when this was taken first.
  }
  return system;
}

// Begins with what can be tried from a state, if there is anything.
void Search::enter(std::unique_ptr<System> system, SleepSet asleep) {
  std::vector<Event> todo = events_to_try(*system, asleep);
  if (!todo.empty() && schedule_.size() == depth_max_) {
    ++totals_.cut;
    todo.clear();
  }
  if (todo.empty()) {
    ++totals_.schedules;
    return;
  }
  frames_.push_back({.system = std::move(system),
                     .todo = std::move(todo),
                     .next = 0,
                     .asleep = std::move(asleep)});
}

// Leaves in `asleep` what is not to be tried from here either.
std::vector<Event> Search::events_to_try(const System& system, SleepSet& asleep) {
  const std::optional<std::uint64_t> hash = system.hash();
  const auto depth = static_cast<std::uint32_t>(schedule_.size());
  if (!hash) {
    ++totals_.states;
    return events_not_tried(system, asleep);
  }
  VisitedStates::State* const known = visited_.find(*hash);
  if (known == nullptr) {
    ++totals_.states;
    visited_.add({.hash = *hash, .depth = depth, .asleep = asleep});
    return events_not_tried(system, asleep);
  }
  // From a lower depth a cut search sees further.
  if (depth_max_ != kUnbounded && depth < known->depth) {
    known->depth = depth;
    known->asleep = asleep;
    return events_not_tried(system, asleep);
  }
  // What slept whenever it was here and does not now is what is left. It alone: had the rest not
  // been tried, it would be asleep.
  std::vector<Event> todo;
  std::set_difference(known->asleep.begin(), known->asleep.end(), asleep.begin(), asleep.end(),
                      std::back_inserter(todo));
  SleepSet both;
  std::set_intersection(known->asleep.begin(), known->asleep.end(), asleep.begin(), asleep.end(),
                        std::back_inserter(both));
  known->asleep = both;
  asleep = std::move(both);
  return todo;
}

std::vector<Event> Search::events_not_tried(const System& system, SleepSet& asleep) {
  std::vector<Event> events = system.events();
  if (events.empty()) ++totals_.complete;
  // What sleeps has not happened and depends on nothing that has: it can happen still.
  const std::size_t enabled = events.size();
  std::erase_if(events,
                [&](const Event& event) { return std::ranges::binary_search(asleep, event); });
  CHECK(events.size() + asleep.size() == enabled);
  return events;
}

Bytes Search::save(const std::string& name) const {
  CHECK(!violation_);
  Bytes out;
  append_u64(out, kMagic);
  append_u32(out, static_cast<std::uint32_t>(name.size()));
  out += name;
  append_u32(out, depth_max_);
  append_u32(out, has_begun_ ? 1 : 0);
  for (const std::uint64_t total : {totals_.schedules, totals_.complete, totals_.states,
                                    totals_.transitions, totals_.deepest, totals_.cut}) {
    append_u64(out, total);
  }
  const std::size_t events = frames_.empty() ? 0 : frames_.size() - 1;
  append_u64(out, execute(events)->hash().value_or(0));
  append_u64(out, visited_.size());
  for (const VisitedStates::State& state : visited_.all()) {
    append_u64(out, state.hash);
    append_u32(out, state.depth);
    append_events(out, state.asleep);
  }
  append_u64(out, frames_.size());
  for (std::size_t i = 0; i < frames_.size(); ++i) {
    append_event(out, i < events ? schedule_[i] : Event());
    append_events(out, frames_[i].todo);
    append_u32(out, static_cast<std::uint32_t>(frames_[i].next));
    append_events(out, frames_[i].asleep);
  }
  append_u64(out, hash64(out));
  return out;
}

Result<void> Search::load(BytesView saved, const std::string& name) {
  const Error corrupt{ErrorCode::corrupt, "not a saved search, or a truncated one"};
  if (saved.size() < 16 || read_u64(saved) != kMagic) return corrupt;
  const BytesView hashed = saved.substr(0, saved.size() - 8);
  if (read_u64(saved.substr(hashed.size())) != hash64(hashed)) return corrupt;

  Reader in(hashed.substr(8));
  const BytesView of = in.bytes();
  const std::uint32_t depth_max = in.u32();
  if (of != name || depth_max != depth_max_) {
    return Error{ErrorCode::invalid_argument, "saved by a search of another bound: " + Bytes(of)};
  }
  has_begun_ = in.u32() != 0;
  for (std::uint64_t* const total : {&totals_.schedules, &totals_.complete, &totals_.states,
                                     &totals_.transitions, &totals_.deepest, &totals_.cut}) {
    *total = in.u64();
  }
  const std::uint64_t state = in.u64();
  visited_ = VisitedStates();
  for (std::uint64_t count = in.u64(); in.is_whole() && count > 0; --count) {
    VisitedStates::State visited;
    visited.hash = in.u64();
    visited.depth = in.u32();
    visited.asleep = in.events();
    if (in.is_whole()) visited_.add(std::move(visited));
  }
  frames_.clear();
  schedule_.clear();
  violation_.reset();
  for (std::uint64_t count = in.u64(); in.is_whole() && count > 0; --count) {
    schedule_.push_back(in.event());
    Frame frame;
    frame.todo = in.events();
    frame.next = in.u32();
    frame.asleep = in.events();
    if (frame.next > frame.todo.size()) return corrupt;
    frames_.push_back(std::move(frame));
  }
  if (!in.is_whole() || !in.is_at_end()) return corrupt;
  if (!schedule_.empty()) schedule_.pop_back();
  return check_is_same_system(state);
}

// REQUIRES: the schedule is that of the frames.
Result<void> Search::check_is_same_system(std::uint64_t state) const {
  const Error other{ErrorCode::invalid_argument, "saved by a program that behaved otherwise"};
  std::unique_ptr<System> system = make_();
  for (const Event& event : schedule_) {
    const std::vector<Event> events = system->events();
    if (std::find(events.begin(), events.end(), event) == events.end()) return other;
    if (system->take(event)) return other;
  }
  if (system->hash().value_or(0) != state) return other;
  return {};
}

}  // namespace keelson::sim
