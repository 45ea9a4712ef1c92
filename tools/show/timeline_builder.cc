// Tested by tests/tools/show/timeline_builder_test.cc and tests/tools/show/round_durations_test.cc.
#include "tools/show/timeline_builder.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdint>

#include "core/base/check.h"
#include "scenarios/base/client_trace.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/faults/fault_sentences.h"
#include "scenarios/base/faults/fault_table.h"
#include "sim/hosted_system.h"
#include "sim/machine.h"
#include "sim/network/sim_network.h"
#include "sim/trace_events.h"
#include "tools/show/own_calls.h"

namespace keelson::show {

namespace {

using namespace std::chrono_literals;

// Of operations.
constexpr std::string_view kPending = "pending";
constexpr std::string_view kProcessEnded = "its process ended";

// Some faults work through another one, which the scenario does not name: `aimed_kill` through
// `kill`, for example. The page shows the two as one.
bool works_through(const scenarios::FaultEvent& first, const scenarios::FaultEvent& second) {
  const scenarios::FaultRow* const row = scenarios::find_fault(first.name);
  return row != nullptr && row->carried_out_as && name_of(*row->carried_out_as) == second.name &&
         first.at == second.at && first.machines == second.machines;
}

bool has_failed(const sim::TraceEvent& event) {
  const auto* const sync = event.as<sim::SyncEvent>();
  return sync != nullptr && sync->has_failed;
}

// The first line of an HTTP message, or nothing if it does not begin like one.
std::string_view http_line(BytesView bytes) {
  const std::string_view text(bytes.data(), bytes.size());
  constexpr std::string_view kBeginnings[] = {"HTTP/1.", "GET ",    "HEAD ",
                                              "PUT ",    "POST ",   "DELETE "};
  const bool is_http = std::any_of(std::begin(kBeginnings), std::end(kBeginnings),
                                   [&](std::string_view one) { return text.starts_with(one); });
  return is_http ? text.substr(0, text.find('\r')) : std::string_view();
}

// The page gives each source of output a row, so a thread of a race becomes one.
void add_lanes_of_threads(Timeline& timeline) {
  for (const scenarios::Race& race : timeline.races) {
    const auto add = [&](const scenarios::ThreadAtLine& line, const std::string& verb) {
      const std::string text =
          fmt::format("{} {}{}{}", verb, line.place, line.text.empty() ? "" : ": ", line.text);
      const std::string lane = fmt::format("thread {}", line.thread);
      timeline.events.insert(std::ranges::upper_bound(timeline.events, line.at.ns, {}, &Event::at),
                             {.at = line.at.ns,
                              .machine = race.machine,
                              .kind = EventKind::output,
                              .text = timeline.texts.add(text),
                              .program = timeline.texts.add(lane)});
    };
    add(race.stood, fmt::format("is delayed for {} at", round_duration(race.length)));
    if (race.ran) add(*race.ran, "runs");
  }
}

struct TimeUnit {
  std::string_view name;
  std::chrono::nanoseconds size;
};
constexpr TimeUnit kUnits[] = {{"s", 1s}, {"ms", 1ms}, {"us", 1us}, {"ns", 1ns}};

}  // namespace

TimelineBuilder::TimelineBuilder() {
  timeline_.texts.add("");  // Number 0, for what has none.
  timeline_.is_told_in_full = true;
}

void TimelineBuilder::attach(scenarios::RunOptions& options) {
  options.watcher = this;
  options.detail = sim::Trace::Detail::all;
  options.listener = [this](const sim::TraceEvent& event) { on_event(event); };
}

Timeline TimelineBuilder::take() {
  for (std::size_t index = 1; index < timeline_.machines.size(); ++index) {
    timeline_.machines[index].is_node = !clients_.contains(static_cast<std::uint32_t>(index));
  }
  timeline_.own_script = script_.lines();
  leave_out_the_end();
  add_lanes_of_threads(timeline_);
  for (const scenarios::ContradictingOperation& each : contradiction_) label(each);
  return std::move(timeline_);
}

// Workloads and fixed requests leave no operations in the trace, so theirs are added here.
void TimelineBuilder::label(const scenarios::ContradictingOperation& named) {
  const std::uint32_t client = index_of(named.client);
  if (client == 0) return;
  std::vector<Operation>& operations = timeline_.operations;
  const std::uint32_t words = timeline_.texts.add(named.label);
  auto found = std::ranges::find_if(operations, [&](const Operation& each) {
    const std::int64_t returned = each.returned == kNever ? each.called : each.returned;
    return each.client == client && each.label == 0 && each.called == named.called.ns &&
           returned == named.returned.ns;
  });
  if (found == operations.end()) {
    found = operations.insert(
        std::ranges::upper_bound(operations, named.called.ns, {}, &Operation::called),
        Operation{.client = client,
                  .called = named.called.ns,
                  .returned = named.returned.ns,
                  .what = words,
                  .outcome = timeline_.texts.add("ok")});
  }
  found->label = words;
  if (const std::uint32_t server = index_of(named.server)) found->node = server;
}

// Returns 0 if no machine has the name.
std::uint32_t TimelineBuilder::index_of(const std::string& machine) const {
  const std::vector<Timeline::Machine>& machines = timeline_.machines;
  const auto found = std::ranges::find(machines, machine, &Timeline::Machine::name);
  if (machine.empty() || found == machines.end()) return 0;
  return static_cast<std::uint32_t>(found - machines.begin());
}

// The processes that ran to the end were killed with the run, which is no part of its story.
void TimelineBuilder::leave_out_the_end() {
  const std::uint32_t killed = timeline_.texts.add("killed");
  const auto is_of_the_end = [&](const Event& event) {
    const bool is_verdict = event.kind == EventKind::note;
    const bool is_kill = event.kind == EventKind::end && event.text == killed;
    return event.at == timeline_.end && (is_verdict || is_kill);
  };
  std::vector<Event>& events = timeline_.events;
  while (!events.empty() && is_of_the_end(events.back())) events.pop_back();
  std::vector<State>& states = timeline_.states;
  while (!states.empty() && states.back().at == timeline_.end &&
         states.back().role == State::Role::gone) {
    states.pop_back();
  }
  for (Message& message : timeline_.messages) {
    if (message.lost == timeline_.end) message.lost = kNever;
  }
  const std::uint32_t ended = timeline_.texts.add(kProcessEnded);
  const std::uint32_t pending = timeline_.texts.add(kPending);
  for (Operation& operation : timeline_.operations) {
    if (operation.returned != timeline_.end || operation.answer != ended) continue;
    operation.returned = kNever;
    operation.outcome = pending;
    operation.answer = 0;
  }
}

// --- the trace ---

void TimelineBuilder::on_event(const sim::TraceEvent& event) {
  timeline_.end = event.at.ns;
  if (timeline_.machines.size() <= event.machine) timeline_.machines.resize(event.machine + 1);
  timeline_.machines[event.machine].name = event.machine_name;
  look_at_links();
  switch (event.kind) {
    case sim::Kind::log:
      add_event(event, EventKind::log);
      break;
    case sim::Kind::note:
      on_note(event);
      break;
    case sim::Kind::start:
    case sim::Kind::end: return on_machine(event);
    case sim::Kind::pause: return add_event(event, EventKind::pause);
    case sim::Kind::resume: return add_event(event, EventKind::resume);
    case sim::Kind::clock: return add_event(event, EventKind::clock);
    case sim::Kind::net_fault:
      links_may_differ_ = true;
      links_differ_since_ = event.at.ns;
      return add_event(event, EventKind::network_fault);
    case sim::Kind::net_reset: return on_broken(event);
    case sim::Kind::disk_fault:
      // A disk is wiped when it gets its first files, which is no fault.
      if (event.at.ns == 0 && event.as<sim::WipeEvent>() != nullptr) return;
      return add_event(event, EventKind::disk_fault);
    case sim::Kind::disk_sync:
      add_event(event, has_failed(event) ? EventKind::failed_sync : EventKind::sync);
      break;
    case sim::Kind::invoke: on_invoke(event); break;
    case sim::Kind::respond: on_respond(event); break;
    // A node may be in the middle of its end; what it sends is looked at when it was written.
    case sim::Kind::net_send: delays_before_write_ = count_delays(); return;
    case sim::Kind::net_connect:
    case sim::Kind::net_deliver:
    case sim::Kind::net_close:
    case sim::Kind::disk_write:
    case sim::Kind::call:
    case sim::Kind::step: return;
  }
  look_at_nodes();
}

void TimelineBuilder::on_note(const sim::TraceEvent& event) {
  script_.hear(event);
  if (event.as<scenarios::FaultsBeginEvent>() != nullptr) return;
  if (const auto* const piece = event.as<scenarios::OwnLogEvent>())
    return add_own_log(*piece, event.at.ns, timeline_);
  if (const auto* const operation = event.as<scenarios::OwnOperationEvent>()) {
    return timeline_.own_calls.push_back(
        {std::string(operation->client), std::string(event.detail), event.at.ns, event.at.ns});
  }
  if (const auto* const waking = event.as<scenarios::WakingEvent>()) on_waking(*waking);
  if (const auto* const named = event.as<scenarios::ContradictingOperation>()) {
    return contradiction_.push_back(*named);
  }
  if (const auto* const found = event.as<scenarios::RacesEvent>()) {
    timeline_.races = found->races;
    return;
  }
  if (const auto* const fault = event.as<scenarios::FaultEvent>()) return on_fault(*fault);
  if (const auto* const call = event.as<scenarios::OwnCallEvent>()) {
    return add_own_call(*call, event.at.ns, timeline_);
  }
  if (event.as<scenarios::LateRequestEvent>() != nullptr ||
      event.as<scenarios::WakingEvent>() != nullptr)
    timeline_.own_calls.push_back({"", std::string(event.detail), event.at.ns, event.at.ns});
  if (const auto* const parts = event.as<scenarios::PartsEvent>()) timeline_.parts = parts->list;
  add_event(event, EventKind::note);
  timeline_.events.back().heals = event.as<scenarios::HealingEvent>() != nullptr;
}

void TimelineBuilder::on_fault(const scenarios::FaultEvent& fault) {
  if (works_through(last_fault_, fault)) {
    last_fault_.length = fault.length;
  } else {
    last_fault_ = fault;
    event_of_last_fault_ = timeline_.events.size();
    timeline_.events.push_back({.at = fault.at.ns,
                                .kind = EventKind::note,
                                .fault = static_cast<std::uint32_t>(timeline_.faults.size())});
    Fault& added = timeline_.faults.emplace_back();
    for (const std::string& name : fault.machines) {
      added.machines.push_back(world_->machine(name).index());
    }
    added.name = fault.name;
    added.strikes_all = fault.machines.empty() && fault.request.empty();
  }
  timeline_.faults.back().title = phrase_of(last_fault_, round_duration);
  timeline_.faults.back().length = last_fault_.length.value_or(Duration()).count();
  timeline_.events[event_of_last_fault_].text =
      timeline_.texts.add(timeline_line_of(last_fault_, round_duration));
  if (!fault.aim.empty())
    aimed_[{fault.name, fault.machines.front()}] = {fault, event_of_last_fault_};
}

// The fault was announced with the length that it would have had.
void TimelineBuilder::on_waking(const scenarios::WakingEvent& waking) {
  auto& [fault, position] = aimed_.at({std::string(waking.fault), std::string(waking.client)});
  fault.length = Duration(timeline_.end - fault.at.ns);
  Event& event = timeline_.events[position];
  event.text = timeline_.texts.add(timeline_line_of(fault, round_duration));
  timeline_.faults[event.fault.value()].title = phrase_of(fault, round_duration);
  timeline_.faults[event.fault.value()].length = fault.length->count();
}

void TimelineBuilder::add_event(const sim::TraceEvent& event, EventKind kind) {
  const auto program = kind == EventKind::log ? program_in(event.component) : std::nullopt;
  const bool speaks = kind == EventKind::log && !program;
  const auto* const effect = event.as<sim::TimedEffect>();
  const std::string text = speaks ? fmt::format("{}: {}", event.component, event.detail)
                           : effect != nullptr ? with_round_duration(*effect)
                                               : std::string(event.detail);
  timeline_.events.push_back({.at = event.at.ns,
                               .machine = event.machine,
                               .kind = program ? EventKind::output : kind,
                               .text = timeline_.texts.add(text),
                               .program = timeline_.texts.add(program.value_or(""))});
  timeline_.events.back().is_preemption = speaks && event.component == programs::kPreemption;
  if (const auto* const loss = event.as<sim::PowerLossEvent>()) {
    timeline_.events.back().power_loss = timeline_.power_losses.size();
    timeline_.power_losses.push_back(*loss);
  }
}

void TimelineBuilder::on_machine(const sim::TraceEvent& event) {
  const bool starts = event.kind == sim::Kind::start;
  add_event(event, starts ? EventKind::start : EventKind::end);
  running_[event.machine] = starts;
  for (const auto& [whose, state] : states_) {
    if (whose.first != event.machine) continue;
    note_state({.at = event.at.ns,
                .machine = whose.first,
                .group = whose.second,
                .role = starts ? State::Role::starting : State::Role::gone});
  }
  if (starts) return;
  for (auto& [whose, stream] : streams_) {
    if (stream.reader == event.machine) lose(stream);
  }
  forget_calls_of(event.machine);
}

// A client that has lived in the process will never know.
void TimelineBuilder::forget_calls_of(std::uint32_t machine) {
  std::erase_if(pending_, [&](const auto& entry) {
    Operation& operation = timeline_.operations[entry.second];
    if (operation.client != machine) return false;
    operation.returned = now();
    operation.outcome = timeline_.texts.add("unknown");
    operation.answer = timeline_.texts.add(kProcessEnded);
    return true;
  });
}

void TimelineBuilder::on_invoke(const sim::TraceEvent& event) {
  const auto* const call = event.as<scenarios::CallEvent>();
  if (call == nullptr) return add_event(event, EventKind::log);
  Operation operation{.client = event.machine, .called = event.at.ns};
  operation.what = timeline_.texts.add(call->what);
  operation.outcome = timeline_.texts.add(kPending);
  operation.answer = timeline_.texts.add("");
  const sim::Machine* const node = world_->find_machine(call->node);
  if (node != nullptr) operation.node = node->index();
  pending_[event.number] = timeline_.operations.size();
  timeline_.operations.push_back(operation);
}

void TimelineBuilder::on_respond(const sim::TraceEvent& event) {
  const auto* const returned = event.as<scenarios::ReturnEvent>();
  if (returned == nullptr) return add_event(event, EventKind::log);
  const auto pending = pending_.find(returned->call);
  // The simulated AWS reports the calls of other machines, and may answer one that has died.
  if (pending == pending_.end()) return;
  Operation& operation = timeline_.operations[pending->second];
  pending_.erase(pending);
  operation.returned = event.at.ns;
  operation.outcome = timeline_.texts.add(name_of(returned->outcome));
  operation.answer = timeline_.texts.add(returned->answer);
  if (!returned->highlight.empty()) operation.highlight = timeline_.texts.add(returned->highlight);
}

// What is under way to this end, and what it has written, will not arrive.
void TimelineBuilder::on_broken(const sim::TraceEvent& event) {
  const auto* const reset = event.as<sim::ResetEvent>();
  CHECK(reset != nullptr);
  const std::uint64_t connection = reset->connection;
  auto stream = streams_.lower_bound({connection, 0});
  std::string peer;  // Stays empty unless both ends are nodes.
  for (; stream != streams_.end() && stream->first.first == connection; ++stream) {
    const sim::Machine& writer = *world_->machines()[stream->first.second - 1];
    const sim::Machine& reader = *world_->machines()[stream->second.reader - 1];
    if (is_node(writer) && is_node(reader)) {
      peer = (writer.index() == event.machine ? reader : writer).name();
    }
    lose(stream->second);
  }
  if (peer.empty()) return;
  const std::string text = fmt::format("a connection with {} breaks", peer);
  sim::TraceEvent named = event;
  named.detail = text;
  add_event(named, EventKind::connection_broken);
}

// --- the wire ---

void TimelineBuilder::on_narrator(Narrator* narrator) {
  // Which machines are clients is known as long as somebody can tell.
  note_clients();
  given_narrator_ = narrator;
  if (narrator != nullptr && !narrator->tells_everything()) timeline_.is_told_in_full = false;
}

// A run that has named no narrator may host a system that explains itself.
scenarios::Narrator* TimelineBuilder::narrator() const {
  if (given_narrator_ != nullptr || world_ == nullptr) return given_narrator_;
  return dynamic_cast<Narrator*>(world_->system());
}

void TimelineBuilder::note_clients() {
  const Narrator* const present = narrator();
  if (present == nullptr) return;
  timeline_.is_told_in_full = timeline_.is_told_in_full && present->tells_everything();
  if (timeline_.about_rows.empty()) timeline_.about_rows = present->describe_rows();
  for (const auto& machine : world_->machines()) {
    if (!present->is_node(*machine)) clients_.insert(machine->index());
  }
}

bool TimelineBuilder::is_node(const sim::Machine& machine) const {
  const Narrator* const present = narrator();
  return !clients_.contains(machine.index()) && (present == nullptr || present->is_node(machine));
}

void TimelineBuilder::on_write(const sim::Machine& from, const sim::Machine& to,
                        std::uint64_t connection, BytesView bytes) {
  Stream& stream = streams_[{connection, from.index()}];
  // A hosted system does not say when it goes.
  if (stream.written == 0 && given_narrator_ == nullptr) note_clients();
  stream.reader = to.index();
  stream.written += bytes.size();
  note_delay(stream, from, to);
  if (is_node(from) && is_node(to)) {
    Narrator& listening = narrator() != nullptr ? *narrator() : plain_;
    listening.hear(from, to, connection, bytes, stream.written,
                   [&](const scenarios::HeardMessage& heard) {
                     timeline_.groups = std::max(timeline_.groups, heard.group + 1);
                     add_message(stream,
                                 {.kind = heard.kind,
                                  .from = from.index(),
                                  .to = to.index(),
                                  .group = heard.group,
                                  .term = heard.term},
                                 heard.end, heard.text);
                   });
    return look_at_nodes();
  }
  const std::string_view line = http_line(bytes);
  const bool is_http = !line.empty();
  add_message(stream,
              {.kind = is_http ? MessageKind::http : MessageKind::bytes,
               .from = from.index(),
               .to = to.index()},
              stream.written, is_http ? std::string(line) : scenarios::to_readable(bytes));
}

void TimelineBuilder::on_read(const sim::Machine& reader, const sim::Machine& writer,
                       std::uint64_t connection, BytesView bytes) {
  Stream& stream = streams_[{connection, writer.index()}];
  CHECK(stream.reader == reader.index());
  stream.read += bytes.size();
  while (!stream.under_way.empty() && stream.under_way.front().end <= stream.read) {
    Message& message = timeline_.messages[stream.under_way.front().message];
    message.received = now();
    message.lost = kNever;  // What the network has held outlives its connection.
    message.late_by =
        std::clamp<std::int64_t>(now() - stream.under_way.front().due, 0, message.late_by);
    stream.under_way.pop_front();
  }
}

// Counts the writes that a link's conditions have made slower, or have lost and sent again.
std::uint64_t TimelineBuilder::count_delays() const {
  const auto& counts = world_->ledger().counts();
  std::uint64_t delays = 0;
  for (const std::string_view kind : {"net.delay_tail", "net.loss"}) {
    if (const auto found = counts.find(kind); found != counts.end())
      delays += found->second.effective;
  }
  return delays;
}

// The time of the read cannot tell a delay, because the reader may be paused or busy. So the link
// gives a bound, which on_read() may lower.
void TimelineBuilder::note_delay(Stream& stream, const sim::Machine& from,
                                 const sim::Machine& to) const {
  stream.late_by = 0;
  if (count_delays() == delays_before_write_) return;
  const sim::Link* const link = world_->network().find_link(from, to);
  CHECK(link != nullptr);
  stream.due = now() + link->base_delay().count();
  stream.late_by = std::max(link->counters().late_until.ns - stream.due, kLongDelay - 1);
}

void TimelineBuilder::add_message(Stream& stream, Message message, std::uint64_t end,
                           std::string_view text) {
  message.sent = now();
  message.text = timeline_.texts.add(text);
  message.late_by = stream.late_by;
  stream.under_way.push_back({.end = end, .message = timeline_.messages.size(), .due = stream.due});
  timeline_.messages.push_back(message);
}

void TimelineBuilder::lose(Stream& stream) {
  for (const Stream::UnderWay& each : stream.under_way) {
    Message& message = timeline_.messages[each.message];
    if (message.lost == kNever) message.lost = now();
  }
}

// --- nodes and links ---

void TimelineBuilder::look_at_nodes() {
  Narrator* const present = narrator();
  if (present == nullptr) return;
  for (const auto& machine : world_->machines()) {
    if (!running_[machine->index()] || !is_node(*machine)) continue;
    present->look_at(*machine, [&](const scenarios::NodeState& state) {
      note_state({.at = now(),
                  .machine = machine->index(),
                  .group = state.group,
                  .role = state.role,
                  .term = state.term,
                  .leader = state.leader,
                  .vote = state.vote,
                  .commit = state.commit,
                  .applied = state.applied,
                  .last = state.last,
                  .configuration = timeline_.texts.add(state.configuration)});
    });
  }
}

void TimelineBuilder::note_state(const State& state) {
  State& latest = states_[{state.machine, state.group}];
  State now_as_before = state;
  now_as_before.at = latest.at;
  const bool is_first = latest.machine == 0;
  if (!is_first && now_as_before == latest) return;
  latest = state;
  timeline_.groups = std::max(timeline_.groups, state.group + 1);
  timeline_.states.push_back(state);
}

// What a fault has done to the links shows when its verb has returned.
void TimelineBuilder::look_at_links() {
  if (!links_may_differ_) return;
  links_may_differ_ = false;
  for (const auto& from : world_->machines()) {
    for (const auto& to : world_->machines()) {
      if (from == to) continue;
      const bool is_cut = world_->network().is_cut(*from, *to);
      const std::int64_t clogged_by = world_->network().clogged_by(*from, *to).count();
      const bool is_troubled = is_cut || clogged_by > 0;
      const std::pair link(from->index(), to->index());
      const auto last = troubles_.find(link);
      if (last != troubles_.end()) {
        LinkTrouble& trouble = timeline_.links[last->second];
        if (is_troubled && trouble.clogged_by == (is_cut ? 0 : clogged_by)) continue;
        trouble.end = links_differ_since_;
        troubles_.erase(last);
      }
      if (!is_troubled) continue;
      troubles_[link] = timeline_.links.size();
      timeline_.links.push_back({.from = link.first,
                                  .to = link.second,
                                  .begin = links_differ_since_,
                                  .clogged_by = is_cut ? 0 : clogged_by});
    }
  }
}

std::string round_duration(std::chrono::nanoseconds span) {
  for (const auto& [unit, size] : kUnits) {
    if (std::chrono::abs(span) < size) continue;
    const double number = static_cast<double>(span.count()) / static_cast<double>(size.count());
    return std::abs(number) < 100 ? fmt::format("{:.3g} {}", number, unit)
                                  : fmt::format("{:.0f} {}", number, unit);
  }
  return "0 s";
}

std::string with_round_duration(const sim::TimedEffect& effect) {
  const std::chrono::nanoseconds unit = effect.is_in_ms ? 1ms : 1ns;
  // A wall clock can be off by more than nanoseconds can count.
  if (std::abs(effect.amount) > std::chrono::nanoseconds::max() / unit) return sentence_of(effect);
  return effect.words + " " + round_duration(effect.amount * unit);
}

}  // namespace keelson::show
