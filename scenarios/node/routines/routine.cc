#include "scenarios/node/routines/routine.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "core/base/number.h"
#include "core/kv/spread.h"
#include "scenarios/base/words.h"
#include "scenarios/node/cluster/catch_up_wait.h"

namespace keelson::scenarios {

namespace {

constexpr Duration kLookAgainAfter = std::chrono::milliseconds(120);

}  // namespace

kv::KeyRange keys_of(std::string_view name) {
  return {kv::spread(name), kv::end_of(kv::spread(name))};
}

std::string queue_arn(std::string_view queue) {
  return fmt::format("arn:aws:sqs:us-east-1:000000000000:{}", queue);
}

// --- the life of a routine ---

Routine::Routine(const RoutineGround& ground, const std::string& name, Duration pause)
    : ground_(ground),
      machine_(ground.world.add_machine(name)),
      chance_(ground.world.choices().stream(name + "/op")),
      pause_(pause) {}

void Routine::start() {
  machine_.start([this](Env& env) { run(env); });
}

// At least one whole round follows each set-up, so every job is tried again after a recovery.
void Routine::run(Env& env) {
  ClusterClient own(env, machine_, ground_.report, ground_.nodes);
  client_ = &own;
  for (bool has_worked = false; true; sleep_for(pause_)) {
    if (is_resting_ || (is_stopping_ && !healed_at_)) continue;
    round_began_in_ = ground_.loss.phase();
    if (is_undisturbed() && set_up_in_ != round_began_in_) {
      if (set_up()) set_up_in_ = round_began_in_;
      is_set_up_ = set_up_in_.has_value();
      has_worked = false;
      continue;
    }
    if (healed_at_ && has_worked) break;
    if (choose(3) == 2) own.use_node(1 + choose(ground_.nodes));
    round();
    has_worked = is_undisturbed();
  }
  is_settled_ = audit();
}

bool Routine::is_undisturbed() const {
  using Phase = DataLoss::Phase;
  const Phase phase = ground_.loss.phase();
  return phase == round_began_in_ && (phase == Phase::none || phase == Phase::repaired);
}

bool Routine::await(std::string_view what, const std::function<bool()>& is_done, Duration bound) {
  std::optional<CatchUpLimit> limit;
  while (is_undisturbed() && !ground_.report.failed()) {
    detail_.clear();
    if (is_done()) return is_undisturbed();
    // The first set-up has a healthy cluster, too.
    if (!limit && (healed_at_ || !is_set_up())) limit.emplace(ground_.world, ground_.report, bound);
    if (limit && limit->is_over()) {
      ground_.report.fail(
          "unfinished", what,
          fmt::format("{} within {} in a healthy cluster: {}", what, say(limit->waited()),
                      detail_.empty() ? client_->last_answer() : detail_),
          now());
    }
    sleep_for(kLookAgainAfter);
  }
  return false;
}

void Routine::fail(std::string_view kind, const std::string& message) {
  ground_.report.fail("agreement", kind, message, now());
}

std::size_t Routine::choose(std::size_t bound) {
  chance_.begin_item();
  return chance_.choose(bound);
}

JsonReply Routine::sqs(std::string_view operation, const std::string& queue,
                       const std::string& members) {
  const std::string url = queue.empty() ? "" : fmt::format(R"("QueueUrl":"{}")", queue);
  const char* const comma = url.empty() || members.empty() ? "" : ",";
  return client_->sqs(operation, "{" + url + comma + members + "}");
}

// --- buckets and queues ---

// A bucket that exists is left alone, because CreateBucket could hide that it is not listed.
bool Routine::create_bucket(const std::string& bucket) {
  return await("no bucket was created", [&] {
    const int status = s3({"HEAD", "/" + bucket}).status;
    return status == 200 || (status == 404 && s3({"PUT", "/" + bucket}).status == 200);
  });
}

bool Routine::create_queue(const std::string& queue, const std::string& attributes) {
  const std::string members = fmt::format(
      R"("QueueName":"{}","Attributes":{{"VisibilityTimeout":"0"{}}})", queue, attributes);
  return await("no queue was created", [&] { return sqs("CreateQueue", "", members).is_done(); });
}

void Routine::consume(const std::string& queue, DeliveryLedger& ledger,
                      const std::function<std::string(const std::string&)>& name_of) {
  const JsonReply reply = sqs("ReceiveMessage", queue, R"("MaxNumberOfMessages":10)");
  boost::json::array receipts;
  for (const std::string& message : reply.elements("/Messages")) {
    const std::string name = name_of(reply.text(message + "/Body"));
    if (!name.empty()) ledger.note_message(name, reply.text(message + "/MessageId"));
    receipts.push_back({{"Id", std::to_string(receipts.size())},
                        {"ReceiptHandle", reply.text(message + "/ReceiptHandle")}});
  }
  if (receipts.empty()) return;
  ground_.report.count("messages received", receipts.size());
  sqs("DeleteMessageBatch", queue, "\"Entries\":" + boost::json::serialize(receipts));
}

std::optional<std::size_t> Routine::count_messages(const std::string& queue) {
  const JsonReply reply = sqs("GetQueueAttributes", queue, R"("AttributeNames":["All"])");
  const std::string name = "/Attributes/ApproximateNumberOfMessages";
  const auto visible = parse_number<std::size_t>(reply.text(name));
  const auto hidden = parse_number<std::size_t>(reply.text(name + "NotVisible"));
  if (!visible || !hidden) return std::nullopt;
  return *visible + *hidden;
}

bool Routine::may_have_expired(sim::TrueTime sent) const {
  return ground_.ages != nullptr &&
         ground_.ages->may_have_expired(sent, machine_.clock().wall_ms());
}

bool Routine::drain(const std::string& queue, DeliveryLedger& ledger, std::string_view what,
                    const std::function<std::string(const std::string&)>& name_of, Duration bound) {
  const auto is_drained = [&] {
    consume(queue, ledger, name_of);
    if (count_messages(queue) != 0) return false;
    DeliveryLedger owed = ledger;  // Even an old message must not arrive twice.
    owed.excuse([this](TimeSpan send) { return may_have_expired(send.begin); });
    const auto missing = owed.missing();
    if (missing) note_detail(fmt::format("{} never got {}", queue, *missing));
    return !missing;
  };
  if (!await(what, is_drained, bound)) return false;
  const auto surplus = ledger.surplus();
  if (surplus) fail("surplus message", queue + ": " + *surplus);
  return !surplus;
}

}  // namespace keelson::scenarios
