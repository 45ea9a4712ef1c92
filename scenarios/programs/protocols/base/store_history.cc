// Tested by tests/scenarios/programs/stores_test.py.
#include "scenarios/programs/protocols/base/store_history.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/check.h"
#include "scenarios/base/checker/linearizability/smallest.h"
#include "scenarios/base/client_trace.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/unchecked.h"
#include "scenarios/programs/protocols/base/stale_read.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using checker::Kind;

constexpr std::size_t kKeysOfAStore = 4;
// More operations than this do not fit into a sentence.
constexpr std::size_t kMaxOperationsTold = 5;

// What is asked: "write 7 to".
std::string words_of(const checker::Operation& operation) {
  switch (operation.kind) {
    case Kind::read:
      return "read";
    case Kind::write:
      return fmt::format("write {} to", *operation.value);
    case Kind::remove:
      return "delete";
    case Kind::enqueue:
      return fmt::format("add {} to", *operation.value);
    case Kind::dequeue:
      return "take from";
  }
  check_failed("known kind of operation", __FILE__, __LINE__);
}

scenarios::Outcome outcome_for_trace(checker::Outcome outcome) {
  switch (outcome) {
    case checker::Outcome::ok:
      return scenarios::Outcome::ok;
    case checker::Outcome::fail:
      return scenarios::Outcome::fail;
    case checker::Outcome::unknown:
      return scenarios::Outcome::unknown;
  }
  check_failed("known outcome", __FILE__, __LINE__);
}

// "process writer.2 write 7 (1.201s to 1.203s)".
std::string describe_with_times(const checker::History& history, std::size_t op) {
  const checker::Operation& operation = history.operations[op];
  const auto say = [](std::optional<std::int64_t> time) {
    constexpr std::int64_t kMillisecond = 1'000'000;
    return time ? scenarios::say(sim::TrueTime{*time / kMillisecond * kMillisecond}) : "the end";
  };
  return fmt::format("{} ({} to {})", checker::describe(operation), say(operation.called_at),
                     say(operation.returned_at));
}

// Each dequeue of unknown outcome may have taken a message, so it takes many operations to prove a
// loss. The messages that no dequeue returned, and the reply that came without them, tell it.
std::vector<std::size_t> lost_messages_and_reply(const checker::History& history,
                                                 const checker::SmallestPart& part) {
  const auto was_taken = [&](const checker::Operation& added) {
    return std::ranges::any_of(part.history.operations, [&](const checker::Operation& each) {
      return each.kind == Kind::dequeue && each.value == added.value;
    });
  };
  std::vector<std::size_t> told;
  for (const std::size_t op : part.operations) {
    const checker::Operation& each = history.operations[op];
    const bool was_added = each.kind == Kind::enqueue && each.outcome == checker::Outcome::ok &&
                           each.returned_at <= history.operations[part.found.op].called_at;
    if (was_added && !was_taken(each) && told.size() + 1 < kMaxOperationsTold) told.push_back(op);
  }
  if (told.empty()) return part.operations;
  told.push_back(part.found.op);
  return told;
}

}  // namespace

StoreHistory::StoreHistory(scenarios::RunContext& context, sim::Machine& machine,
                           const Client& client)
    : context_(context),
      machine_(machine),
      client_(client),
      model_(client.store.model == "queue" ? checker::ModelKind::queues
                                           : checker::ModelKind::objects),
      keys_(client.store.model == "kv" ? kKeysOfAStore : 1),
      plan_(client, context.world.now()),
      sessions_(client.store.sessions) {
  // A history is evidence only once a write was read back.
  context.report.evidence().promises.try_emplace(scenarios::promise::kLinearizable,
                                                 client.store.has_former_rules ? 1 : 0);
}

std::string StoreHistory::key(std::size_t number) const {
  return fmt::format("{}-{}", client_.host.name, number + 1);
}

checker::Operation StoreHistory::draw(std::size_t session) {
  sim::ChoiceStream& choices = context_.choices.stream(
      stream_name(sim::StreamKind::client, fmt::format("{}.{}", client_.host.name, session + 1)));
  choices.begin_item();
  checker::Operation operation;
  operation.key = key(choices.choose(keys_));
  constexpr Kind kOfObjects[] = {Kind::read,  Kind::read,  Kind::read,  Kind::read,  Kind::write,
                                 Kind::write, Kind::write, Kind::write, Kind::remove};
  constexpr Kind kOfQueues[] = {Kind::dequeue, Kind::enqueue};
  operation.kind =
      model_ == checker::ModelKind::queues ? pick(choices, kOfQueues) : pick(choices, kOfObjects);
  if (const std::optional<std::uint32_t> reads = client_.store.read_percent) {
    const Kind change = operation.kind == Kind::read ? Kind::write : operation.kind;
    const bool is_change = *reads == 0 || choices.chance((100 - *reads) * 10'000);
    operation.kind = is_change ? change : Kind::read;
  }
  // A register is never empty again.
  if (operation.kind == Kind::remove && client_.store.model == "register") {
    operation.kind = Kind::write;
  }
  return operation;
}

Trouble StoreHistory::ask(std::span<const Link> links, std::size_t session, Env& env) {
  if (is_last_look_) return look_at_all(links, session, env);
  Store& store = *links.front().store;
  checker::Operation operation = draw(session);
  const bool must_read = plan_.must_read(session, context_.world.now());
  if (must_read) operation.kind = Kind::read;
  Progress& progress = sessions_[session];
  if (!must_read && !progress.outage_key.empty()) return write_after_outage(store, session, env);
  Trouble trouble = perform(operation, store, session, env);
  if (!plan_.writes()) return trouble;
  if (!trouble.empty()) {
    const bool is_outage = client_.store.writes_cold_after_outage && progress.was_answered;
    if (is_outage && progress.outage_key.empty()) progress.outage_key = plan_.fresh_key();
    return trouble;
  }
  // The storm waits for the first answer to each session, so this write meets a healthy server.
  if (!std::exchange(progress.was_answered, true)) {
    const std::string name = plan_.fresh_key();
    if (!write(name, store, session, env).empty()) return "";
    plan_.note_first_write(session);
    if (name != key(0)) plan_.note_cold_write(name);
  } else if (operation.kind != Kind::read) {
    const std::optional<std::string> name = plan_.take_cold_key(context_.world.now());
    if (name && write(*name, store, session, env).empty()) plan_.note_cold_write(*name);
  }
  return "";
}

// A new leader's first writes are the likeliest to be lost, and a hot key would soon hide that.
Trouble StoreHistory::write_after_outage(Store& store, std::size_t session, Env& env) {
  std::string& name = sessions_[session].outage_key;
  Trouble trouble = write(name, store, session, env);
  if (trouble.empty()) plan_.note_cold_write(std::exchange(name, ""));
  return trouble;
}

void StoreHistory::read_all(Store& store, std::size_t session, Env& env,
                            const std::function<bool()>& goes_on) {
  for (std::size_t done = 0; goes_on();) {
    const auto name = done < keys_ ? key(done) : plan_.cold_key(session, done - keys_);
    if (!name) return;
    checker::Operation read;
    read.key = *name;
    read.kind = Kind::read;
    if (perform(read, store, session, env).empty()) {
      ++done;
    } else {
      env.scheduler.sleep_for(std::chrono::milliseconds(200));
    }
  }
}

FinalStep StoreHistory::finish(std::span<const Link> links, std::size_t session, Env& env) {
  Progress& progress = sessions_[session];
  if (const auto name = plan_.cold_key(session, progress.cold_keys_read)) {
    Trouble trouble = look_at(*name, links, session, env);
    if (trouble.empty()) ++progress.cold_keys_read;
    return {.trouble = std::move(trouble), .is_last = false};
  }
  // The leader may now be a server that has no session of its own.
  Store& store = *links[progress.refused_writes % links.size()].store;
  if (progress.final_key.empty()) {
    if (!plan_.needs_final_write(session)) return {};
    const std::string name = plan_.fresh_key();
    if (const Trouble trouble = write(name, store, session, env); !trouble.empty()) {
      ++progress.refused_writes;
      return {.trouble = trouble.prefixed("no write succeeds: ")};
    }
    plan_.note_final_write(session);
    progress.final_key = name;
  }
  checker::Operation read;
  read.key = progress.final_key;
  read.kind = model_ == checker::ModelKind::queues ? Kind::dequeue : Kind::read;
  Trouble trouble = perform(read, store, session, env);
  if (trouble.empty()) context_.report.checked(scenarios::promise::kLinearizable);
  return {.trouble = std::move(trouble)};
}

Trouble StoreHistory::write(const std::string& name, Store& store, std::size_t session, Env& env) {
  checker::Operation operation;
  operation.key = name;
  operation.kind = model_ == checker::ModelKind::queues ? Kind::enqueue : Kind::write;
  return perform(operation, store, session, env);
}

Trouble StoreHistory::look_at_all(std::span<const Link> links, std::size_t session, Env& env) {
  for (std::size_t number = 0; number < keys_; ++number) {
    Trouble trouble = look_at(key(number), links, session, env);
    if (!trouble.empty()) return trouble;
  }
  return "";
}

Trouble StoreHistory::look_at(const std::string& name, std::span<const Link> links,
                              std::size_t session, Env& env) {
  const bool is_queue = model_ == checker::ModelKind::queues;
  while (true) {
    checker::Operation look;
    look.key = name;
    look.kind = is_queue ? Kind::dequeue : Kind::read;
    Trouble trouble = perform(look, *links.front().store, session, env);
    if (!trouble.empty()) return trouble;
    // A queue is emptied: no session adds to it now.
    if (is_queue && look.value) continue;
    return as_lag(compare_replicas(is_queue ? links.first(1) : links, look, env));
  }
}

Trouble StoreHistory::compare_replicas(std::span<const Link> links, const checker::Operation& read,
                                       Env& env) {
  for (const Link& link : links) {
    const Deadline deadline = Deadline::in(env.clock, kPatience);
    Trouble trouble;
    if (&link != &links.front()) {
      checker::Operation again = read;
      again.value.reset();
      trouble = link.store->attempt(again, deadline);
      if (trouble.empty()) trouble = difference_at(link.server, read, again.value);
    }
    if (trouble.empty()) trouble = link.store->attempt_at_replicas(read, deadline);
    if (!trouble.empty()) return trouble;
  }
  return "";
}

Trouble StoreHistory::perform(checker::Operation& operation, Store& store, std::size_t session,
                              Env& env) {
  operation.process = fmt::format("{}.{}", client_.host.name, session + 1);
  const bool is_write = operation.kind == Kind::write || operation.kind == Kind::enqueue;
  if (is_write) operation.value = std::to_string(++values_);
  const std::size_t position = history_.operations.size();
  const sim::TrueTime asked_at = context_.world.now();
  operation.called_at = asked_at.ns;
  history_.operations.push_back(operation);
  history_.events.push_back({position, false});
  const std::vector<std::string>& servers = client_.store.servers;
  servers_.push_back(scenarios::host_of(servers[session % servers.size()]));
  const std::uint64_t call = scenarios::trace_call(
      machine_, fmt::format("{} {}", words_of(operation), operation.key), servers_.back());
  context_.report.count("operations judged");
  if (operation.kind != Kind::read) plan_.note_writing(session, context_.world.now());
  Trouble trouble = store.attempt(operation, Deadline::in(env.clock, kPatience));
  plan_.note_writing(session, std::nullopt);
  operation.returned_at = context_.world.now().ns;
  history_.operations[position] = operation;
  if (const std::string last = store.last_server(); !last.empty()) {
    servers_[position] = scenarios::host_of(last);
  }
  if (is_write && trouble.empty() && on_write_) on_write_(servers_[position], asked_at);
  // What was given up on may still happen afterwards.
  if (operation.outcome != checker::Outcome::unknown) history_.events.push_back({position, true});
  scenarios::trace_return(machine_, call, outcome_for_trace(operation.outcome),
                          trouble.empty() ? operation.value.value_or("nothing") : trouble);
  return trouble;
}

void StoreHistory::check() {
  const auto describe = [this](std::size_t op) { return describe_with_times(history_, op); };
  const checker::HistoryResult result =
      checker::check_history(history_, model_, checker::Budget(), describe);
  if (result.verdict == checker::Verdict::undecided) {
    const bool are_all = result.undecided_objects == result.objects;
    if (are_all) context_.report.count(scenarios::kUndecidedHistories);
    note_unchecked(context_.report,
                   fmt::format("{} keys of {}", are_all ? "all" : "some", client_.host.name),
                   "too many of their operations overlap");
  }
  if (result.verdict != checker::Verdict::not_linearizable) return;
  scenarios::Contradiction operations;
  std::string message;
  if (const std::optional<StaleRead> stale = find_stale_read(history_, result.key)) {
    operations = {labelled(*stale->missed), labelled(*stale->read)};
    message = describe_stale_read(history_, result.key,
                                  [this](const auto& operation) { return server_of(operation); }) +
              ", so the history is not linearizable";
  } else {
    operations = smallest_part_of(result);
    message = operations.size() > kMaxOperationsTold
                  ? fmt::format("{} is not linearizable: {}", result.key, result.found.message)
                  : fmt::format(
                        "{}; no order of the operations explains this, so {} is not "
                        "linearizable",
                        scenarios::say_in_order(operations), result.key);
  }
  scenarios::fail_with_contradiction(context_, scenarios::promise::kLinearizable, client_.host.name,
                                     std::move(message), operations);
}

scenarios::Contradiction StoreHistory::smallest_part_of(
    const checker::HistoryResult& result) const {
  scenarios::Contradiction operations;
  for (const checker::ObjectHistory& object : checker::cut_by_key(history_)) {
    if (object.key != result.key) continue;
    const auto describe = [&](std::size_t op) { return describe_with_times(object.history, op); };
    const checker::SmallestPart part =
        checker::smallest_part(object.history, model_, result.found, describe, {});
    const bool is_long_queue =
        model_ == checker::ModelKind::queues && part.operations.size() > kMaxOperationsTold;
    for (const std::size_t op :
         is_long_queue ? lost_messages_and_reply(object.history, part) : part.operations) {
      operations.push_back(labelled(object.history.operations[op]));
    }
  }
  return operations;
}

scenarios::ContradictingOperation StoreHistory::labelled(
    const checker::Operation& operation) const {
  const std::string& server = server_of(operation);
  const std::int64_t called = operation.called_at.value_or(0);
  return {.client = client_.host.name,
          .server = server,
          .called = {called},
          .returned = {operation.returned_at.value_or(called)},
          .label = label_of(operation, server)};
}

const std::string& StoreHistory::server_of(const checker::Operation& operation) const {
  const auto found = std::ranges::find_if(history_.operations, [&](const auto& each) {
    return each.called_at == operation.called_at && each.process == operation.process;
  });
  return servers_.at(static_cast<std::size_t>(found - history_.operations.begin()));
}

}  // namespace keelson::programs
