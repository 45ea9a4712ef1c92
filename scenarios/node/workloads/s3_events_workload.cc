#include "scenarios/node/workloads/s3_events_workload.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <set>

#include "scenarios/node/clients/json_text.h"

namespace keelson::scenarios {

namespace {

constexpr const char* kEventsOracle = "bucket events";
constexpr const char* kPutEvent = "ObjectCreated:Put";
// A healed cluster must deliver what is left within this time.
constexpr Duration kDeliveryBound = std::chrono::seconds(10);

}  // namespace

S3EventsWorkload::S3EventsWorkload(sim::World& world, Report& report)
    : StagedWorkload(world,
                     {.clients = 4,
                      .interval = std::chrono::milliseconds(80),
                      .patience = std::chrono::seconds(2)},
                     report, "events", "e") {}

S3Told S3EventsWorkload::ask(Client& client, const HttpRequest& request) {
  return ask_s3({world_, report_, options_.nodes, options_.patience}, client.protocol.s3, request);
}

AwsJsonAnswer S3EventsWorkload::ask(Client& client, std::string_view action,
                                    const std::string& queue, const std::string& members) {
  const std::string body = fmt::format(
      R"({{"{}":"{}",{}}})", action == "CreateQueue" ? "QueueName" : "QueueUrl", queue, members);
  return client.protocol.sqs.ask({.operation = action, .body = body, .may_repeat = true},
                                 options_.patience);
}

bool S3EventsWorkload::set_up(Client& client) {
  client.env.scheduler.sleep_for(options_.interval);
  for (const std::string queue : kQueues) {
    const std::string attributes = R"("Attributes":{"VisibilityTimeout":"1"})";
    if (!ask(client, "CreateQueue", queue, attributes).is_done()) return false;
  }
  for (const std::string bucket : kBuckets) {
    if (ask(client, {"PUT", "/" + bucket}).status != 200 || !put_rules(client, bucket))
      return false;
  }
  return ask(client, set_versioning("versioned")).status == 200;
}

bool S3EventsWorkload::put_rules(Client& client, const std::string& bucket) {
  const std::string id = fmt::format("images-{}", ++moments_);
  const Bytes rules = fmt::format(
      "<NotificationConfiguration><QueueConfiguration><Queue>{0}changes</Queue>"
      "<Event>s3:ObjectCreated:*</Event><Event>s3:ObjectRemoved:*</Event>"
      "<Event>s3:ObjectTagging:*</Event></QueueConfiguration>"
      "<QueueConfiguration><Id>{1}</Id><Queue>{0}images</Queue><Event>s3:ObjectCreated:Put</Event>"
      "<Filter><S3Key><FilterRule><Name>prefix</Name><Value>in/</Value></FilterRule>"
      "<FilterRule><Name>suffix</Name><Value>.jpg</Value></FilterRule></S3Key></Filter>"
      "</QueueConfiguration></NotificationConfiguration>",
      "arn:aws:sqs:us-east-1:000000000000:", id);
  if (ask(client, {"PUT", "/" + bucket + "?notification", {}, rules}).status != 200) return false;
  replaced_at_[std::exchange(acknowledged_rule_[bucket], id)] = ++moments_;
  return true;
}

void S3EventsWorkload::work(Client& client) {
  const std::string bucket = kBuckets[draw_key_number(client.chance, std::size(kBuckets))];
  const std::string path = "/" + bucket + "/" + kKeys[client.chance.choose(std::size(kKeys))];
  if (client.chance.chance(200'000)) {
    client.protocol.s3.node = 1 + client.chance.choose(options_.nodes);
  }
  const std::uint64_t draw = client.chance.choose(20);
  if (draw < 8) {
    HttpRequest put{"PUT", path, {}, fmt::format("body {}", ++moments_)};
    if (draw == 7) put.headers.push_back({"If-None-Match", "*"});
    change(client, path, kPutEvent, put);
  } else if (draw < 11) {
    change(client, path,
           bucket == "plain" ? "ObjectRemoved:Delete" : "ObjectRemoved:DeleteMarkerCreated",
           {"DELETE", path});
  } else if (draw < 12) {
    change(client, path, "ObjectTagging:Delete", {"DELETE", path + "?tagging"});
  } else if (draw < 15) {
    read(client, path);
  } else if (draw < 18) {
    consume(client, kQueues[draw == 17 ? 1 : 0]);
  } else if (client.number == 1) {
    if (put_rules(client, bucket)) report_.reached("s3 events: the rules were replaced");
  } else if (client.number == 2) {
    // This outdates the queue that the mover has cached.
    ask(client, "TagQueue", kQueues[draw % 2], R"("Tags":{"a":"b"})");
  }
}

void S3EventsWorkload::change(Client& client, const std::string& path, const std::string& name,
                              const HttpRequest& request) {
  auto& changes = histories_[path].changes;
  const std::size_t index = changes.size();
  changes.push_back({.name = name,
                     .id = name == kPutEvent ? bare_etag(request.body) : "",
                     .span = {.from = ++moments_}});
  changes_begun_[moments_] = world_.now();
  const S3Told told = ask(client, request);
  EventHistory::Change& noted = changes[index];
  noted.span.to = ++moments_;
  noted.outcome = told.status / 100 == 4 ? Outcome::fail : told.outcome;
  const std::string* const id = told.response.header("x-amz-request-id");
  if (noted.id.empty() && id != nullptr) noted.id = *id;
  if (told.status == 412) report_.reached("s3 events: a conditional put was refused");
}

bool S3EventsWorkload::read(Client& client, const std::string& path) {
  const std::uint64_t called = ++moments_;
  const S3Told told = ask(client, {"GET", path});
  if (told.status != 200 && !told.is_refusal(404, "NoSuchKey")) return false;
  histories_[path].reads.push_back(
      {told.status == 200 ? bare_etag(told.response.body) : "", {called, ++moments_}});
  return true;
}

bool S3EventsWorkload::consume(Client& client, const std::string& queue) {
  const JsonText answer(ask(client, "ReceiveMessage", queue, R"("MaxNumberOfMessages":10)").body);
  boost::json::array receipts;
  for (const std::string& message : answer.elements("/Messages")) {
    const std::string id = answer.text(message + "/MessageId");
    if (id.empty()) break;
    const std::string body = answer.text(message + "/Body");
    if (std::exchange(bodies_[id], body) != body) note_message(queue, body);
    receipts.push_back({{"Id", std::to_string(receipts.size())},
                        {"ReceiptHandle", answer.text(message + "/ReceiptHandle")}});
  }
  if (receipts.empty()) return false;
  ask(client, "DeleteMessageBatch", queue, "\"Entries\":" + boost::json::serialize(receipts));
  return true;
}

void S3EventsWorkload::note_message(const std::string& queue, const std::string& body) {
  const JsonText message(body);
  if (message.text("/Event") == "s3:TestEvent") return;
  const auto field = [&](const std::string& name) { return message.text("/Records/0/" + name); };
  const std::string path = "/" + field("s3/bucket/name") + "/" + field("s3/object/key");
  const std::string name = field("eventName");
  const std::string etag = field("s3/object/eTag");
  report_.count("s3 events received");
  if (queue == "images") return images_.push_back({path, etag, field("s3/configurationId")});
  histories_[path].events.push_back(
      {.name = name,
       .id = name == kPutEvent ? etag : field("responseElements/x-amz-request-id"),
       .etag = etag,
       .sequencer = field("s3/object/sequencer"),
       .received = ++moments_});
}

// Returns true if both queues are empty, hidden messages included.
bool S3EventsWorkload::drain(Client& client) {
  bool is_empty = true;
  for (const std::string queue : kQueues) {
    while (consume(client, queue)) client.chance.begin_item();
    const JsonText answer(
        ask(client, "GetQueueAttributes", queue, R"("AttributeNames":["All"])").body);
    for (const std::string kind : {"", "NotVisible", "Delayed"}) {
      is_empty &= answer.text("/Attributes/ApproximateNumberOfMessages" + kind) == "0";
    }
  }
  return is_empty;
}

void S3EventsWorkload::note_expiry(std::int64_t today_ms) {
  for (auto& [path, history] : histories_) {
    for (EventHistory::Change& each : history.changes)
      each.may_have_expired = ages_->may_have_expired(changes_begun_.at(each.span.from), today_ms);
  }
}

// The objects are read after the queues are drained, which exposes an event without a change. The
// queues are then drained again, until every change that was read has its event.
bool S3EventsWorkload::look_at_all(Client& client) {
  client.env.scheduler.sleep_for(std::chrono::milliseconds(200));
  if (!drain(client)) return false;
  if (ages_ != nullptr) note_expiry(client.env.clock.wall_ms());
  if (drained_at_) return !complaint() || world_.now() > *drained_at_ + kDeliveryBound;
  for (const auto& [path, history] : histories_) {
    if (!read(client, path)) return false;
  }
  drained_at_ = world_.now();
  return false;
}

std::optional<EventHistory::Complaint> S3EventsWorkload::complaint() const {
  for (const auto& [path, history] : histories_) {
    if (const auto found = history.check()) return {{found->kind, path + ": " + found->message}};
  }
  return complaint_about_images();
}

// The second queue must get exactly those puts of the first that pass the filter.
std::optional<EventHistory::Complaint> S3EventsWorkload::complaint_about_images() const {
  std::set<std::string> expected;
  std::set<std::string> expired;  // Either queue may have deleted these.
  for (const auto& [path, history] : histories_) {
    for (const EventHistory::Event& event : history.events) {
      if (event.name == kPutEvent && path.ends_with(kKeys[0])) expected.insert(path + event.etag);
    }
    for (const EventHistory::Change& put : history.changes) {
      if (!put.may_have_expired || put.outcome == Outcome::fail || !path.ends_with(kKeys[0]))
        continue;
      expected.erase(path + put.id);
      expired.insert(path + put.id);
    }
  }
  for (const ImageEvent& image : images_) {
    if (expected.erase(image.path + image.etag) + expired.erase(image.path + image.etag) == 0) {
      return {{"surplus", image.path + ": the filtered queue got one event too many"}};
    }
    const auto replaced = replaced_at_.find(image.rule);
    if (replaced == replaced_at_.end()) continue;
    for (const EventHistory::Change& put : histories_.at(image.path).changes) {
      if (put.id != image.etag || put.span.from < replaced->second) continue;
      return {{"old rule", image.path + ": a put followed the replaced rule " + image.rule}};
    }
  }
  if (expected.empty()) return std::nullopt;
  return {{"missing", "the filtered queue lacks the event of " + *expected.begin()}};
}

void S3EventsWorkload::check() {
  if (const auto found = complaint()) return fail(kEventsOracle, found->kind, found->message);
  report_.reached("s3 events: one change reached two queues", images_.size());
  for (const auto& [path, history] : histories_) {
    std::set<std::string> ids;
    for (const EventHistory::Event& event : history.events) ids.insert(event.id);
    for (const EventHistory::Change& each : history.changes) {
      if (each.may_have_expired) continue;
      if (each.outcome == Outcome::ok && !ids.contains(each.id)) {
        report_.reached("s3 events: deleting nothing had no event");
      } else if (each.outcome == Outcome::unknown && each.name == kPutEvent) {
        report_.reached(ids.contains(each.id) ? "s3 events: a put of unknown outcome had an event"
                                              : "s3 events: a put of unknown outcome had none");
      }
    }
  }
}

}  // namespace keelson::scenarios
