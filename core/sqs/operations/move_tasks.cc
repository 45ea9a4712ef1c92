// Tested by tests/core/sqs/dead_letters_test.cc.
#include "core/sqs/operations/move_tasks.h"

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <vector>

#include "core/digest/checksums.h"
#include "core/http/json.h"
#include "core/sqs/store/delivery.h"
#include "core/sqs/store/message_moves.h"
#include "core/sqs/store/message_rows.h"
#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/queue_metrics.h"
#include "core/sqs/store/queue_policy.h"
#include "core/sqs/store/visibility.h"

namespace keelson::api::sqs {

namespace {

namespace json = boost::json;

constexpr std::string_view kMissingQueue = "AWS.SimpleQueueService.NonExistentQueue";
constexpr std::int64_t kRateMax = 500;
constexpr std::size_t kTasksListedMax = 10;
constexpr std::size_t kTasksKeptPerScan = 1000;
constexpr std::string_view kStatusNames[] = {"RUNNING", "CANCELLING", "CANCELLED", "COMPLETED",
                                             "FAILED"};

std::string_view status_name(MoveTask::Status status) {
  return kStatusNames[static_cast<std::size_t>(status)];
}

Outcome<std::vector<MoveTask>> tasks_of(const Context& context, std::string_view source,
                                        Deadline deadline) {
  std::vector<MoveTask> tasks;
  kv::KeyRange range = move_task_keys();
  while (range.from < range.to) {
    TRY(const kv::ScanReply reply,
        context.store.scan({.from = range.from, .to = range.to, .rows_limit = kTasksKeptPerScan},
                           deadline));
    for (const kv::ScannedRow& row : reply.rows) {
      auto task = MoveTask::decode(row.key, row.value);
      if (!task) return internal_failure(task.error().message);
      if (task->source == source) tasks.push_back(*std::move(task));
    }
    range.from = reply.covered_to;
  }
  return tasks;
}

// `parameter` is the one that names the queue.
Outcome<Queue> queue_with_arn(const Context& context, const Call& call, std::string_view parameter,
                              const std::string& arn) {
  TRY(const std::string name, queue_of_arn(arn));
  auto queue = read_queue(context, call, name);
  if (queue || queue.error().type != ErrorType::queue_does_not_exist) return queue;
  return Refusal{ErrorType::resource_not_found, "The resource that you specified for the " +
                                                    std::string(parameter) +
                                                    " parameter doesn't exist."};
}

// Returns the queues that send their dead letters to `queue`.
Outcome<std::vector<Queue>> origins_of(const Context& context, const Queue& queue,
                                       Deadline deadline) {
  std::vector<Queue> origins;
  kv::KeyRange range = queue_records();
  while (range.from < range.to) {
    TRY(const kv::ScanReply reply,
        context.store.scan({.from = range.from, .to = range.to, .rows_limit = 256}, deadline));
    for (const kv::ScannedRow& row : reply.rows) {
      const auto source = Queue::decode(row.value.value, row.value.version);
      if (!source) return internal_failure(source.error().message);
      const auto policy = source->redrive_policy();
      if (policy && policy->dead_letter_queue == queue.name) origins.push_back(*source);
    }
    range.from = reply.covered_to;
  }
  return origins;
}

// A task receives, deletes and sends for its caller, who needs those rights.
Outcome<void> check_rights_to_move(const Context& context, const Call& call, const Queue& source,
                                   const std::vector<Queue>& targets) {
  TRY(check_right(context, call, "sqs:ReceiveMessage", source));
  TRY(check_right(context, call, "sqs:DeleteMessage", source));
  for (const Queue& target : targets) TRY(check_right(context, call, "sqs:SendMessage", target));
  return {};
}

// --- carrying it out ---

// The next messages that were there when the task began, in their order. Those in flight stay.
Outcome<std::vector<MovedMessage>> next_messages(const Context& context, const Queue& queue,
                                                 const MoveTask& task, std::size_t most,
                                                 Deadline deadline) {
  std::vector<MovedMessage> found;
  kv::KeyRange range = queue.is_fifo() ? ordered_rows(queue)
                                       : due_rows(queue, kv::timestamp_of(task.started_ms + 1));
  while (range.from < range.to && found.size() < most) {
    TRY(const kv::ScanReply reply,
        context.store.scan({.from = range.from, .to = range.to, .rows_limit = 100}, deadline));
    const std::int64_t now_ms = context.store.now_ms();
    TRY(const OverRules rules, OverRules::for_rows(context, queue, reply.rows, deadline));
    for (const kv::ScannedRow& row : reply.rows) {
      const auto state = MessageState::decode(row.value.value, row.value.version);
      if (!state) return internal_failure(state.error().message);
      const bool is_later = queue.is_fifo() && state->sent_ms > task.started_ms;
      const bool is_hidden = visible_at_ms(context, *state, row.value.version, deadline) > now_ms;
      if (is_later || is_hidden || found.size() == most) continue;
      if (rules.has_expired(*state)) continue;  // No sweep has removed it yet.
      const Bytes place = place_of_state_row(queue, row.key);
      if (context.store.is_lost(queue, place)) {
        TRY(const bool may_pass, may_pass_lost(context.store, queue, place, deadline));
        if (may_pass || !queue.is_fifo()) continue;
        if (found.empty()) return internal_failure(stopped_at_message(place));
        return found;
      }
      found.push_back(
          {.row_key = row.key, .place = place, .state = *state, .version = row.value.version});
    }
    range.from = reply.covered_to;
  }
  return found;
}

// By the queue they are to go to.
Outcome<std::map<std::string, std::vector<MovedMessage>>> by_destination(
    const Context& context, const Queue& queue, const MoveTask& task,
    std::vector<MovedMessage> messages, Deadline deadline) {
  std::map<std::string, std::vector<MovedMessage>> destinations;
  if (!task.destination.empty()) {
    destinations[task.destination] = std::move(messages);
    return destinations;
  }
  std::vector<Bytes> keys;
  for (const MovedMessage& one : messages) keys.push_back(message_key(queue, one.place));
  TRY(const auto rows, read_message_rows(context.store, keys, deadline));
  for (std::size_t i = 0; i < messages.size(); ++i) {
    if (!rows[i]) continue;
    if (rows[i]->version == kVersionOfDamagedRow) break;  // The next step knows that it is lost.
    const auto message = Message::decode(rows[i]->value);
    if (!message) return internal_failure(message.error().message);
    destinations[message->source].push_back(std::move(messages[i]));
  }
  return destinations;
}

void fail(MoveTask& task, std::string_view reason) {
  task.status = MoveTask::Status::failed;
  task.failure = reason;
}

Outcome<void> move_some(const Context& context, MoveTask& task, Deadline deadline) {
  TRY(const auto queue, if_exists(context.store.read(task.source, deadline)));
  if (!queue) {
    fail(task, kMissingQueue);
    return {};
  }
  const std::size_t most = std::min<std::size_t>(
      kMovedAtOnceMax, task.rate == 0 ? kMovedAtOnceMax : static_cast<std::size_t>(task.rate));
  TRY(std::vector<MovedMessage> messages, next_messages(context, *queue, task, most, deadline));
  if (messages.empty()) {
    task.status = MoveTask::Status::completed;
    return {};
  }
  TRY(const auto destinations,
      by_destination(context, *queue, task, std::move(messages), deadline));
  const kv::Condition still_runs = version_is(move_task_key(task.id), task.version);
  for (const auto& [name, its_messages] : destinations) {
    const auto target =
        name.empty() ? Outcome<Queue>(queue_does_not_exist()) : context.store.read(name, deadline);
    if (!target && target.error().type != ErrorType::queue_does_not_exist) return target.error();
    if (!target || target->is_fifo() != queue->is_fifo() || target->name == queue->name) {
      fail(task, target || name.empty() ? "CouldNotDetermineMessageSource" : kMissingQueue);
      return {};
    }
    TRY(const auto moved,
        move_messages(context, *queue, *target, its_messages, still_runs, deadline));
    task.moved += moved.value_or(0);
  }
  return {};
}

}  // namespace

Bytes MoveTask::encode() const {
  return json::serialize(json::object{{"Source", source},
                                      {"Destination", destination},
                                      {"Rate", rate},
                                      {"Status", static_cast<std::int64_t>(status)},
                                      {"Started", started_ms},
                                      {"ToMove", to_move},
                                      {"Moved", moved},
                                      {"Failure", failure}});
}

Result<MoveTask> MoveTask::decode(BytesView key, const kv::VersionedValue& record) {
  const auto read = [&]() -> Outcome<MoveTask> {
    auto parsed = parse_json(record.value);
    if (!parsed) return internal_failure(parsed.error().message);
    TRY(const Members members, Members::of(*parsed, "The record"));
    MoveTask task;
    task.id = key.substr(move_task_key({}).size());
    task.version = record.version;
    TRY(task.source, members.required_text("Source"));
    TRY(task.destination, members.required_text("Destination"));
    TRY(task.failure, members.required_text("Failure"));
    TRY(task.rate, members.number("Rate", 0, kRateMax, 0));
    TRY(const auto its_status, members.number("Status", 0, std::size(kStatusNames) - 1, 0));
    TRY(task.started_ms, members.number("Started", 0, INT64_MAX, 0));
    TRY(const auto its_total, members.number("ToMove", 0, INT64_MAX, 0));
    TRY(const auto its_moved, members.number("Moved", 0, INT64_MAX, 0));
    task.status = static_cast<Status>(its_status);
    task.to_move = static_cast<std::uint64_t>(its_total);
    task.moved = static_cast<std::uint64_t>(its_moved);
    return task;
  };
  auto task = read();
  if (!task) return Error{ErrorCode::corrupt, "a move task's record: " + task.error().message};
  return *std::move(task);
}

Outcome<void> advance_task(const Context& context, MoveTask& task, Deadline deadline) {
  if (task.status == MoveTask::Status::cancelling) {
    task.status = MoveTask::Status::cancelled;
  } else {
    TRY(move_some(context, task, deadline));
  }
  const Bytes key = move_task_key(task.id);
  TRY(const auto outcome, context.store.execute({.conditions = {version_is(key, task.version)},
                                                 .mutations = {{key, task.encode()}}},
                                                deadline));
  if (outcome.applied) {
    task.version = outcome.version;
    return {};
  }
  // It was cancelled meanwhile; what was moved counts.
  TRY(const auto found, context.store.get({key}, deadline));
  if (!found[0]) {
    fail(task, "the task is gone");
    return {};
  }
  auto now = MoveTask::decode(key, *found[0]);
  if (!now) return internal_failure(now.error().message);
  now->moved = std::max(now->moved, task.moved);
  task = *std::move(now);
  return {};
}

// --- actions ---

Answer start_message_move_task(const Context& context, const Call& call) {
  TRY(const std::string source_arn, call.request.required_text("SourceArn"));
  TRY(const auto destination_arn, call.request.text("DestinationArn"));
  TRY(const auto rate, call.request.number("MaxNumberOfMessagesPerSecond", 1, kRateMax, 0));
  TRY(const Queue source, queue_with_arn(context, call, "SourceArn", source_arn));
  TRY(std::vector<Queue> targets, origins_of(context, source, call.deadline));
  if (targets.empty()) {
    return invalid_parameter("Source queue must be configured as a Dead Letter Queue.");
  }
  MoveTask task{.source = source.name, .rate = rate};
  if (destination_arn && !destination_arn->empty()) {
    Call sending = call;
    sending.right = "sqs:SendMessage";
    TRY(const Queue destination,
        queue_with_arn(context, sending, "DestinationArn", *destination_arn));
    if (destination.is_fifo() != source.is_fifo() || destination.name == source.name) {
      return invalid_parameter("The destination must be another queue of the same type.");
    }
    task.destination = destination.name;
    targets = {destination};
  }
  TRY(check_rights_to_move(context, call, source, targets));
  TRY(const auto tasks, tasks_of(context, source.name, call.deadline));
  const auto is_running = [](const MoveTask& one) { return !one.is_over(); };
  if (std::any_of(tasks.begin(), tasks.end(), is_running)) {
    return Refusal{ErrorType::unsupported_operation,
                   "There is already a task running. Only one active task is allowed for a source "
                   "queue arn at a given time."};
  }
  TRY(const QueueCounts counts, count_messages(context, source, call.deadline));
  task.to_move = counts.visible;
  // Only now is this node's time beyond that of every message which it has counted.
  task.started_ms = shown_date_ms(context);
  append_number(task.id, static_cast<std::uint64_t>(task.started_ms));
  task.id += digest_of_name(context.store.new_identifier());
  // Two that begin at once: the condition is on the queue's record, which the first one rewrites.
  kv::Batch batch{.conditions = {version_is(queue_record_key(source.name), source.version)},
                  .mutations = write_queue(source)};
  batch.mutations.push_back({move_task_key(task.id), task.encode()});
  // Only the newest of the source are kept.
  for (std::size_t i = 0; i + kTasksListedMax <= tasks.size(); ++i) {
    batch.mutations.push_back({move_task_key(tasks[i].id), std::nullopt});
  }
  TRY(const auto outcome, context.store.execute(std::move(batch), call.deadline));
  context.store.forget(source.name);
  if (!outcome.applied) {
    return Refusal{ErrorType::service_unavailable, "The queue was changed meanwhile; try again."};
  }
  return json::object{{"TaskHandle", base64_encode(task.id)}};
}

Answer list_message_move_tasks(const Context& context, const Call& call) {
  TRY(const std::string arn, call.request.required_text("SourceArn"));
  TRY(const auto most, call.request.number("MaxResults", 1, kTasksListedMax, 1));
  TRY(const Queue source, queue_with_arn(context, call, "SourceArn", arn));
  TRY(const auto tasks, tasks_of(context, source.name, call.deadline));
  json::array results;
  for (auto task = tasks.rbegin(); task != tasks.rend(); ++task) {
    if (results.size() == static_cast<std::size_t>(most)) break;
    json::object result{{"Status", json::string(status_name(task->status))},
                        {"SourceArn", arn},
                        {"ApproximateNumberOfMessagesMoved", task->moved},
                        {"ApproximateNumberOfMessagesToMove", task->to_move},
                        {"StartedTimestamp", task->started_ms}};
    if (!task->is_over()) result.emplace("TaskHandle", base64_encode(task->id));
    if (task->rate > 0) result.emplace("MaxNumberOfMessagesPerSecond", task->rate);
    if (!task->failure.empty()) result.emplace("FailureReason", task->failure);
    if (!task->destination.empty()) {
      result.emplace("DestinationArn", arn_of(context, task->destination));
    }
    results.emplace_back(std::move(result));
  }
  return json::object{{"Results", std::move(results)}};
}

Answer cancel_message_move_task(const Context& context, const Call& call) {
  TRY(const std::string handle, call.request.required_text("TaskHandle"));
  Refusal none{ErrorType::resource_not_found, "Task does not exist."};
  const auto id = base64_decode(handle);
  if (!id || id->size() != 16) return none;
  const Bytes key = move_task_key(*id);
  while (context.clock.now() < call.deadline.at) {
    TRY(const auto found, context.store.get({key}, call.deadline));
    if (!found[0]) return none;
    auto task = MoveTask::decode(key, *found[0]);
    if (!task) return internal_failure(task.error().message);
    TRY(if_exists(read_queue(context, call, task->source)));
    if (task->status != MoveTask::Status::running) return none;
    task->status = MoveTask::Status::cancelling;
    TRY(const auto outcome, context.store.execute({.conditions = {version_is(key, task->version)},
                                                   .mutations = {{key, task->encode()}}},
                                                  call.deadline));
    if (outcome.applied) return json::object{{"ApproximateNumberOfMessagesMoved", task->moved}};
  }
  return Refusal{ErrorType::service_unavailable, "The task is too busy; try again."};
}

}  // namespace keelson::api::sqs
