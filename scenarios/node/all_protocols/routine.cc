#include "scenarios/node/all_protocols/routine.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "core/base/number.h"
#include "core/http/json.h"
#include "core/http/xml.h"
#include "core/kv/spread.h"
#include "scenarios/node/clients/dynamodb_client.h"
#include "scenarios/node/clients/sqs_client.h"
#include "scenarios/stage/words.h"

namespace keelson::scenarios {

namespace {

constexpr Duration kRoutinePatience = std::chrono::milliseconds(1500);
constexpr Duration kLookAgainAfter = std::chrono::milliseconds(120);

}  // namespace

JsonText::JsonText(std::string_view text) {
  auto parsed = api::parse_json(text);
  if (parsed) document_ = std::make_shared<const boost::json::value>(*std::move(parsed));
}

const boost::json::value* JsonText::find(const std::string& pointer) const {
  boost::system::error_code error;
  return document_ ? document_->find_pointer(pointer, error) : nullptr;
}

std::string JsonText::text(const std::string& pointer) const {
  const boost::json::value* const found = find(pointer);
  return found != nullptr && found->is_string() ? std::string(found->get_string()) : "";
}

std::vector<std::string> JsonText::elements(const std::string& pointer) const {
  const boost::json::value* const found = find(pointer);
  std::vector<std::string> pointers;
  while (found != nullptr && found->is_array() && pointers.size() < found->get_array().size()) {
    pointers.push_back(fmt::format("{}/{}", pointer, pointers.size()));
  }
  return pointers;
}

kv::KeyRange keys_of(std::string_view name) {
  return {kv::spread(name), kv::end_of(kv::spread(name))};
}

std::string queue_arn(std::string_view queue) {
  return fmt::format("arn:aws:sqs:us-east-1:000000000000:{}", queue);
}

// --- the life of a routine ---

struct Routine::Clients {
  Clients(Env& own, sim::Machine& machine, sim::ChoiceStream& chance, std::size_t nodes)
      : env(own),
        s3{own, machine},
        dynamodb{own, machine, chance, nodes},
        sqs{own, machine, chance, nodes} {}

  Env& env;
  S3Session s3;
  DynamoDbClient dynamodb;
  SqsClient sqs;
};

Routine::Routine(const RoutineGround& ground, const std::string& name, Duration pause)
    : ground_(ground),
      machine_(ground.world.add_machine(name)),
      chance_(ground.world.choices().stream(name + "/op")),
      pause_(pause) {}

Routine::~Routine() = default;

void Routine::start() {
  machine_.start([this](Env& env) { run(env); });
}

// At least one whole round follows each set-up, so every job is tried again after a recovery.
void Routine::run(Env& env) {
  Clients clients(env, machine_, chance_, ground_.nodes);
  clients_ = &clients;
  for (bool has_worked = false; true; sleep_for(pause_)) {
    chance_.begin_item();
    round_began_in_ = ground_.loss.phase();
    if (is_undisturbed() && set_up_in_ != round_began_in_) {
      if (set_up()) set_up_in_ = round_began_in_;
      has_worked = false;
      continue;
    }
    if (healed_at_ && has_worked) break;
    if (chance_.chance(300'000)) {
      clients.s3.node = 1 + choose(ground_.nodes);
      clients.dynamodb.move_on();
      clients.sqs.move_on();
    }
    round();
    has_worked = is_undisturbed();
  }
  has_finished_ = audit();
}

bool Routine::is_undisturbed() const {
  using Phase = DataLoss::Phase;
  const Phase phase = ground_.loss.phase();
  return phase == round_began_in_ && (phase == Phase::none || phase == Phase::repaired);
}

bool Routine::await(std::string_view what, const std::function<bool()>& is_done, Duration bound) {
  const sim::TrueTime begun = now();
  while (is_undisturbed() && !ground_.report.failed()) {
    detail_.clear();
    if (is_done()) return is_undisturbed();
    // The first set-up has a healthy cluster, too.
    const std::optional<sim::TrueTime> healthy_since = is_set_up() ? healed_at_ : begun;
    if (healthy_since && now() > std::max(begun, *healthy_since) + bound) {
      ground_.report.fail("unfinished", what,
                          fmt::format("{} within {} in a healthy cluster: {}", what, say(bound),
                                      detail_.empty() ? last_answer_ : detail_),
                          now());
    }
    sleep_for(kLookAgainAfter);
  }
  return false;
}

void Routine::fail(std::string_view kind, const std::string& message) {
  ground_.report.fail("agreement", kind, message, now());
}

void Routine::sleep_for(Duration span) const {
  clients_->env.scheduler.sleep_for(span);
}

// --- requests ---

S3Told Routine::s3(const HttpRequest& request) {
  chance_.begin_item();
  S3Told told = ask_s3({ground_.world, ground_.report, ground_.nodes, kRoutinePatience},
                       clients_->s3, request);
  last_answer_ =
      fmt::format("{} {} got {} {}", request.method, request.target,
                  told.status == 0 ? "no whole answer" : std::to_string(told.status), told.error);
  return told;
}

JsonReply Routine::ask_json(bool is_sqs, std::string_view operation, const std::string& body,
                            bool may_repeat) {
  chance_.begin_item();
  const sim::TrueTime begun = now();
  AwsJsonClient& client = is_sqs ? static_cast<AwsJsonClient&>(clients_->sqs) : clients_->dynamodb;
  const AwsJsonAnswer answer = client.ask({operation, body, may_repeat}, kRoutinePatience);
  if (!answer.violation.empty()) fail("protocol", answer.violation);
  last_answer_ = fmt::format("{} {} got {}", operation, body.substr(0, 100),
                             answer.body.empty() ? "no answer" : answer.body.substr(0, 400));
  Outcome outcome = answer.outcome;
  if (!answer.error.empty()) outcome = answer.sendings == 1 ? Outcome::fail : Outcome::unknown;
  return {JsonText(answer.body), outcome, answer.error, {begun, now()}};
}

JsonReply Routine::dynamodb(std::string_view operation, const std::string& body) {
  return ask_json(false, operation, body, true);
}

JsonReply Routine::sqs(std::string_view operation, const std::string& queue,
                       const std::string& members) {
  const std::string url = queue.empty() ? "" : fmt::format(R"("QueueUrl":"{}")", queue);
  const char* const comma = url.empty() || members.empty() ? "" : ",";
  return ask_json(true, operation, "{" + url + comma + members + "}",
                  !operation.starts_with("Send"));
}

Outcome Routine::sns(const std::string& form) {
  chance_.begin_item();
  Env& env = clients_->env;
  HttpClient http(env.network, env.scheduler,
                  Cluster::address(1 + choose(ground_.nodes), kSqsPort));
  const CallResult result =
      http.call({.method = "POST",
                 .headers = {{"Content-Type", "application/x-www-form-urlencoded"}},
                 .body = "Version=2010-03-31&Action=" + form},
                Deadline::in(env.clock, kRoutinePatience));
  last_answer_ = fmt::format("{} got {}{}", form, result.response.body.substr(0, 400), result.why);
  if (result.end == CallResult::End::never_sent) return Outcome::fail;
  if (result.end != CallResult::End::answered || result.response.status == 500) {
    return Outcome::unknown;
  }
  return result.response.status == 200 ? Outcome::ok : Outcome::fail;
}

// --- buckets and queues ---

// A bucket that exists is left alone, because CreateBucket could hide that it is not listed.
bool Routine::create_bucket(const std::string& bucket) {
  return await("no bucket was created", [&] {
    const int status = s3({"HEAD", "/" + bucket}).status;
    return status == 200 || (status == 404 && s3({"PUT", "/" + bucket}).status == 200);
  });
}

std::optional<std::vector<std::string>> Routine::list_objects(const std::string& bucket,
                                                              const std::string& prefix) {
  const S3Told told = s3({"GET", fmt::format("/{}?list-type=2&prefix={}", bucket, prefix)});
  const auto page = api::parse_xml(told.response.body);
  if (told.status != 200 || !page) return std::nullopt;
  std::vector<std::string> keys;
  for (const api::XmlElement& entry : page->children) {
    if (entry.name == "Contents") keys.emplace_back(entry.get("Key"));
  }
  return keys;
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

bool Routine::drain(const std::string& queue, DeliveryLedger& ledger, std::string_view what,
                    const std::function<std::string(const std::string&)>& name_of, Duration bound) {
  const auto is_drained = [&] {
    consume(queue, ledger, name_of);
    if (count_messages(queue) != 0) return false;
    const auto missing = ledger.missing();
    if (missing) note_detail(fmt::format("{} never got {}", queue, *missing));
    return !missing;
  };
  if (!await(what, is_drained, bound)) return false;
  const auto surplus = ledger.surplus();
  if (surplus) fail("surplus message", queue + ": " + *surplus);
  return !surplus;
}

}  // namespace keelson::scenarios
