#include "scenarios/node/workloads/dynamodb_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <chrono>
#include <utility>

#include "core/http/json.h"
#include "scenarios/node/clients/json_text.h"
#include "scenarios/node/oracles/store_models.h"

namespace keelson::scenarios {

AwsJsonAnswer DynamoDbWorkload::ask(Client& client, std::string_view operation,
                                    const std::string& body) {
  AwsJsonAnswer answer = client.protocol.ask(
      {.operation = operation, .body = body, .may_repeat = true}, options_.patience);
  if (!answer.violation.empty()) fail("dynamodb protocol", "answer", answer.violation);
  // No fault makes a valid request invalid, or a table disappear.
  const bool has_no_condition = operation.find("Item") != Bytes::npos &&
                                !operation.starts_with("Batch") &&
                                body.find("Condition") == Bytes::npos;
  if (has_no_condition && !answer.error.empty())
    fail("dynamodb protocol", answer.error, answer.body);
  if (answer.sendings > 1 && answer.outcome == Outcome::ok) {
    report_.reached("dynamodb: a request of unknown outcome was answered through another node");
  }
  return answer;
}

bool DynamoDbWorkload::create_table(Client& client, const std::string& name,
                                    const std::string& more) {
  const AwsJsonAnswer answer =
      ask(client, "CreateTable",
          fmt::format(R"({{"TableName":"{}","BillingMode":"PAY_PER_REQUEST","KeySchema":)"
                      R"([{{"AttributeName":"p","KeyType":"HASH"}}],"AttributeDefinitions":)"
                      R"([{{"AttributeName":"p","AttributeType":"S"}}]{}}})",
                      name, more));
  return answer.is_done() || answer.error == "ResourceInUseException";
}

namespace {

constexpr std::size_t kItems = 3;
// These are in the order of Call::Kind.
constexpr const char* kItemActions[] = {"GetItem", "PutItem", "PutItem", "UpdateItem",
                                        "DeleteItem"};

std::string request_for(const std::string& item, const Call& call) {
  const std::string key = fmt::format(R"("p":{{"S":"{}"}})", item);
  const std::string value = fmt::format(R"("v":{{"S":"{}"}})", call.value);
  switch (call.kind) {
    case Call::Kind::get:
      return fmt::format(R"({{"TableName":"items","ConsistentRead":true,"Key":{{{}}}}})", key);
    case Call::Kind::remove:
      return fmt::format(R"({{"TableName":"items","Key":{{{}}}}})", key);
    case Call::Kind::put:
      return fmt::format(R"({{"TableName":"items","Item":{{{},{}}}}})", key, value);
    case Call::Kind::put_if_absent:
      return fmt::format(R"({{"TableName":"items","Item":{{{},{}}},)"
                         R"-("ConditionExpression":"attribute_not_exists(p)"}})-",
                         key, value);
    case Call::Kind::put_if_match:
      break;
  }
  return fmt::format(R"({{"TableName":"items","Key":{{{}}},"UpdateExpression":"SET v = :new",)"
                     R"("ConditionExpression":"v = :old","ExpressionAttributeValues":)"
                     R"({{":new":{{"S":"{}"}},":old":{{"S":"{}"}}}}}})",
                     key, call.value, call.expected);
}

// Returns the value at `attribute`, such as "/v/S", or nothing if the answer has no such item.
std::optional<Bytes> attribute_in(const Bytes& body, const std::string& item,
                                  const char* attribute) {
  const JsonText answer(body);
  return answer.json(item).empty() ? std::nullopt : std::optional(answer.text(item + attribute));
}

}  // namespace

bool DynamoDbItemWorkload::set_up(Client& client) {
  return create_table(client, "items");
}

void DynamoDbItemWorkload::work(Client& client) {
  if (client.chance.chance(250'000)) return count(client);
  perform(client);
}

void DynamoDbItemWorkload::perform(Client& client) {
  const std::string item = fmt::format("item-{}", draw_key_number(client.chance, kItems));
  std::optional<Bytes>& last_read = last_read_[{client.number, item}];
  Call call;
  const std::uint64_t draw = client.chance.choose(8);
  if (draw == 3) call.kind = Call::Kind::put;
  if (draw == 4) call.kind = Call::Kind::put_if_absent;
  if (draw == 5) call.kind = Call::Kind::remove;
  if (draw > 5 && last_read) call = {Call::Kind::put_if_match, {}, *last_read};
  if (call.kind != Call::Kind::get && call.kind != Call::Kind::remove) {
    call.value = fmt::format("v{}", next_value_++);
  }
  const auto id = history_.call(client.number, item, call, "", world_.now());
  const AwsJsonAnswer told =
      ask(client, kItemActions[static_cast<int>(call.kind)], request_for(item, call));
  if (told.outcome == Outcome::unknown) return history_.unknown(id, world_.now());
  if (told.outcome != Outcome::ok) return history_.fail(id, world_.now());
  Answer answer;
  answer.condition_held = told.error.empty();
  if (!told.error.empty() && told.error != "ConditionalCheckFailedException") {
    fail("dynamodb protocol", told.error, told.body);
  }
  if (!answer.condition_held) report_.reached("dynamodb: a condition was refused");
  if (call.kind == Call::Kind::get) {
    answer.value = attribute_in(told.body, "/Item", "/v/S");
    last_read = answer.value;
  }
  history_.ok(id, std::move(answer), world_.now());
}

void DynamoDbItemWorkload::count(Client& client) {
  const std::size_t number = steps_.size();
  steps_.push_back({.called = ++events_});
  const AwsJsonAnswer told =
      ask(client, "UpdateItem",
          R"({"TableName":"items","Key":{"p":{"S":"counter"}},"UpdateExpression":"ADD n :one",)"
          R"("ReturnValues":"UPDATED_NEW","ExpressionAttributeValues":{":one":{"N":"1"}}})");
  if (!told.is_done()) return;
  steps_[number].number = std::stoull(attribute_in(told.body, "/Attributes", "/n/N").value_or("0"));
  steps_[number].returned = ++events_;
}

bool DynamoDbItemWorkload::look_at_all(Client& client) {
  last_look_.called = ++events_;
  const AwsJsonAnswer told = ask(client, "GetItem", request_for("counter", {}));
  if (!told.is_done()) return false;
  last_look_.number = std::stoull(attribute_in(told.body, "/Item", "/n/N").value_or("0"));
  last_look_.returned = ++events_;
  return true;
}

void DynamoDbItemWorkload::check() {
  report_.count("dynamodb operations ok", history_.count(Outcome::ok));
  report_.count("dynamodb operations unknown", history_.count(Outcome::unknown));
  const HistoryVerdict verdict = check_objects(history_);
  report_.count("dynamodb items undecided", verdict.undecided_keys);
  if (verdict.verdict == Verdict::not_linearizable) {
    fail("linearizability", "item", verdict.message);
  }
  check_counter();
}

void DynamoDbItemWorkload::check_counter() {
  std::vector<Step> told;
  std::uint64_t at_least = 0, at_most = 0;
  for (const Step& step : steps_) {
    if (step.number != 0) told.push_back(step);
    if (step.number != 0 && step.returned < last_look_.called) ++at_least;
    if (step.called < last_look_.returned) ++at_most;
  }
  if (last_look_.number < at_least || last_look_.number > at_most) {
    fail("counter", "count",
         fmt::format("of {} steps {} were confirmed, and the counter is at {}", at_most, at_least,
                     last_look_.number));
  }
  std::ranges::sort(told, {}, &Step::number);
  std::uint64_t last_called = 0;
  for (std::size_t i = 0; i < told.size(); ++i) {
    if (i > 0 && told[i].number == told[i - 1].number) {
      fail("counter", "number", fmt::format("{} was given twice", told[i].number));
    }
    if (told[i].returned < last_called) {
      fail("counter", "order",
           fmt::format("{} was given before a client asked who was given less", told[i].number));
    }
    last_called = std::max(last_called, told[i].called);
  }
  report_.count("dynamodb steps counted", told.size());
}

namespace {

constexpr std::size_t kIndexedItems = 12;
constexpr const char* kAddIndex =
    R"({"TableName":"indexed","AttributeDefinitions":[{"AttributeName":"g","AttributeType":"S"}],)"
    R"("GlobalSecondaryIndexUpdates":[{"Create":{"IndexName":"by_g","KeySchema":)"
    R"([{"AttributeName":"g","KeyType":"HASH"}],"Projection":{"ProjectionType":"KEYS_ONLY"}}}]})";
constexpr const char* kDropIndex =
    R"({"TableName":"indexed","GlobalSecondaryIndexUpdates":[{"Delete":{"IndexName":"by_g"}}]})";

std::string key_of(std::size_t item) {
  return fmt::format(R"("TableName":"indexed","Key":{{"p":{{"S":"item-{}"}}}})", item);
}

}  // namespace

bool DynamoDbIndexWorkload::set_up(Client& client) {
  return create_table(client, "indexed");
}

void DynamoDbIndexWorkload::work(Client& client) {
  if (client.number == 1 && client.chance.chance(100'000)) return change_index(client);
  const std::size_t item = draw_key_number(client.chance, kIndexedItems);
  switch (client.chance.choose(5)) {
    case 0:
      (void)ask(client, "DeleteItem", "{" + key_of(item) + "}");
      return;
    case 1:
      (void)ask(client, "UpdateItem",
                "{" + key_of(item) +
                    R"(,"UpdateExpression":"REMOVE g ADD n :n",)"
                    R"("ExpressionAttributeValues":{":n":{"N":"1"}}})");
      return;
    default:
      (void)ask(client, "UpdateItem",
                fmt::format(R"({{{},"UpdateExpression":"SET g = :g","ExpressionAttributeValues":)"
                            R"({{":g":{{"S":"group-{}"}}}}}})",
                            key_of(item), client.chance.choose(3)));
  }
}

void DynamoDbIndexWorkload::change_index(Client& client) {
  const bool is_there = index_status(client) == "ACTIVE";
  const AwsJsonAnswer told = ask(client, "UpdateTable", is_there ? kDropIndex : kAddIndex);
  if (!told.is_done()) return;
  report_.reached(is_there ? "dynamodb: an index was dropped" : "dynamodb: an index was added");
}

std::string DynamoDbIndexWorkload::index_status(Client& client) {
  const AwsJsonAnswer told = ask(client, "DescribeTable", R"({"TableName":"indexed"})");
  return JsonText(told.body).text("/Table/GlobalSecondaryIndexes/0/IndexStatus");
}

bool DynamoDbIndexWorkload::scan(Client& client, const std::string& index,
                                 std::map<std::string, std::string>& found) {
  const AwsJsonAnswer told =
      ask(client, "Scan", fmt::format(R"({{"TableName":"indexed"{}}})", index));
  if (!told.is_done()) return false;
  const auto answer = api::parse_json(told.body);
  for (const auto& item : answer->at("Items").as_array()) {
    const auto* const group = item.as_object().if_contains("g");
    if (group == nullptr) continue;
    // A stale entry beside the right one must show.
    found[std::string(item.at("p").at("S").as_string())] += group->at("S").as_string().c_str();
  }
  return true;
}

// What has an unknown outcome may yet happen between two scans: then the next look decides.
bool DynamoDbIndexWorkload::look_at_all(Client& client) {
  const std::string status = index_status(client);
  if (status.empty()) (void)ask(client, "UpdateTable", kAddIndex);
  if (status != "ACTIVE") return false;
  std::map<std::string, std::string> items, entries;
  if (!scan(client, "", items) || !scan(client, R"(,"IndexName":"by_g")", entries)) return false;
  if (items == entries) report_.reached("dynamodb: an index was compared with its table");
  return items == entries;
}

namespace {

constexpr const char* kLeaseTable =
    R"({"TableName":"leases","BillingMode":"PAY_PER_REQUEST","KeySchema":[)"
    R"({"AttributeName":"p","KeyType":"HASH"},{"AttributeName":"r","KeyType":"RANGE"}],)"
    R"("AttributeDefinitions":[{"AttributeName":"p","AttributeType":"S"},)"
    R"({"AttributeName":"r","AttributeType":"S"},{"AttributeName":"g","AttributeType":"S"}],)"
    R"("GlobalSecondaryIndexes":[{"IndexName":"by_g","KeySchema":)"
    R"([{"AttributeName":"g","KeyType":"HASH"}],"Projection":{"ProjectionType":"KEYS_ONLY"}}]})";
constexpr const char* kEndsAt =
    R"({"TableName":"leases","TimeToLiveSpecification":{"AttributeName":"ends","Enabled":true}})";

// Further from now than clocks are ever apart.
constexpr std::int64_t kOneDay = 86'400;

// "2/17": the client, and which of all leases.
std::string owner_of(const std::string& lease) {
  return lease.substr(0, lease.find('/'));
}

std::string lease_key(const std::string& lease) {
  return fmt::format(R"("p":{{"S":"client-{}"}},"r":{{"S":"{}"}})", owner_of(lease), lease);
}

std::string batch_of(const std::vector<std::string>& puts) {
  return fmt::format(R"({{"RequestItems":{{"leases":[{}]}}}})", fmt::join(puts, ","));
}

// A put of an item that no table with that key and that index takes.
std::string invalid_put(sim::ChoiceStream& chance) {
  constexpr const char* kInvalidItems[] = {R"("p":{"S":"client-0"},"r":{"S":"0/0"},"g":{"N":"1"})",
                                           R"("p":{"S":"client-0"})",
                                           R"("p":{"N":"0"},"r":{"S":"0/0"})"};
  return fmt::format(R"({{"PutRequest":{{"Item":{{{}}}}}}})", kInvalidItems[chance.choose(3)]);
}

std::int64_t wall_s(Env& env) {
  return env.clock.wall_ms() / 1000;
}

}  // namespace

bool DynamoDbLeaseWorkload::set_up(Client& client) {
  const AwsJsonAnswer created = ask(client, "CreateTable", kLeaseTable);
  if (!created.is_done() && created.error != "ResourceInUseException") return false;
  const AwsJsonAnswer told = ask(client, "UpdateTimeToLive", kEndsAt);
  // An earlier attempt may have enabled it.
  return told.is_done() || told.error == "ValidationException";
}

void DynamoDbLeaseWorkload::work(Client& client) {
  const std::size_t kind = client.chance.choose(8);
  if (kind < 2) return take_leases(client);
  if (kind == 6) return take_with_invalid_entry(client);
  if (kind == 7) return look_at_own(client);
  end_and_renew(client);
}

// --- taking leases ---

// A lease that is kept outlasts the run.
std::int64_t DynamoDbLeaseWorkload::lease_s() const {
  return do_days_pass_ ? 2000 * kOneDay : kOneDay;
}

std::vector<std::string> DynamoDbLeaseWorkload::draw_puts(Client& client,
                                                          std::set<std::string>& names) {
  std::vector<std::string> puts;
  for (std::size_t left = 1 + client.chance.choose(3); left > 0; --left) {
    const std::string lease = fmt::format("{}/{}", client.number, next_name_++);
    puts.push_back(
        fmt::format(R"({{"PutRequest":{{"Item":{{{},"g":{{"S":"all"}},"ends":{{"N":"{}"}}}}}}}})",
                    lease_key(lease), wall_s(client.env) + lease_s()));
    names.insert(lease);
  }
  return puts;
}

void DynamoDbLeaseWorkload::take_leases(Client& client) {
  std::set<std::string> names;
  const AwsJsonAnswer told = ask(client, "BatchWriteItem", batch_of(draw_puts(client, names)));
  if (!told.error.empty()) fail("dynamodb protocol", told.error, told.body);
  if (!told.is_done()) return;
  const auto answer = api::parse_json(told.body);
  const boost::json::object& unprocessed = answer->at("UnprocessedItems").as_object();
  if (const auto* const left = unprocessed.if_contains("leases")) {
    for (const auto& write : left->as_array()) {
      const auto& item = write.at("PutRequest").at("Item");
      names.erase(std::string(item.at("r").at("S").as_string()));
    }
  }
  kept_.merge(names);
}

void DynamoDbLeaseWorkload::take_with_invalid_entry(Client& client) {
  std::vector<std::string> puts = draw_puts(client, refused_);
  const std::size_t place = client.chance.choose(puts.size() + 1);
  puts.insert(puts.begin() + static_cast<std::ptrdiff_t>(place), invalid_put(client.chance));
  const AwsJsonAnswer told = ask(client, "BatchWriteItem", batch_of(puts));
  if (told.outcome != Outcome::ok) return;
  if (told.error == "ValidationException") {
    return report_.reached("dynamodb: a batch with an invalid entry was refused");
  }
  fail("dynamodb protocol", "invalid entry", "it was answered: " + told.body);
}

// --- their ends ---

// It is renewed so soon that a sweep may be about to remove it.
void DynamoDbLeaseWorkload::end_and_renew(Client& client) {
  const std::set<std::string> own = kept_by(client.number);
  if (own.empty()) return;
  const std::string lease =
      *std::next(own.begin(), static_cast<std::ptrdiff_t>(client.chance.choose(own.size())));
  kept_.erase(lease);
  const Renewal ending = set_end(client, lease, wall_s(client.env) - kOneDay);
  if (ending == Renewal::gone)
    fail("expiry", "lost", fmt::format("lease {} went before it had ended", lease));
  if (ending != Renewal::done) return;
  ended_.insert(lease);
  if (client.chance.chance(200'000)) return;  // It is given up.
  client.env.scheduler.sleep_for(std::chrono::milliseconds(client.chance.choose(100)));
  ended_.erase(lease);
  const Renewal renewal = set_end(client, lease, wall_s(client.env) + lease_s());
  if (renewal == Renewal::done) {
    kept_.insert(lease);
    ++renewed_;
  }
  if (renewal == Renewal::gone) report_.reached("dynamodb: an item had expired and was removed");
}

DynamoDbLeaseWorkload::Renewal DynamoDbLeaseWorkload::set_end(Client& client,
                                                              const std::string& lease,
                                                              std::int64_t end_s) {
  client.chance.begin_item();
  const AwsJsonAnswer told =
      ask(client, "UpdateItem",
          fmt::format(R"({{"TableName":"leases","Key":{{{}}},"UpdateExpression":"SET ends = :t",)"
                      R"-("ConditionExpression":"attribute_exists(p)",)-"
                      R"("ExpressionAttributeValues":{{":t":{{"N":"{}"}}}}}})",
                      lease_key(lease), end_s));
  if (told.is_done()) return Renewal::done;
  if (told.error == "ConditionalCheckFailedException") return Renewal::gone;
  if (!told.error.empty()) fail("dynamodb protocol", told.error, told.body);
  return Renewal::unknown;
}

// --- looking ---

void DynamoDbLeaseWorkload::look_at_own(Client& client) {
  const std::set<std::string> kept = kept_by(client.number);
  const auto found =
      find_all(client, "Query",
               fmt::format(R"(,"KeyConditionExpression":"p = :p","ExpressionAttributeValues":)"
                           R"({{":p":{{"S":"client-{}"}}}},"Limit":{})",
                           client.number, 1 + client.chance.choose(5)));
  if (!found) return;
  judge(kept, *found);
  report_.reached("dynamodb: a client's leases were queried");
}

std::optional<std::set<std::string>> DynamoDbLeaseWorkload::find_all(Client& client,
                                                                     std::string_view operation,
                                                                     const std::string& members) {
  std::set<std::string> found;
  std::string from;
  while (true) {
    client.chance.begin_item();
    const AwsJsonAnswer told =
        ask(client, operation, fmt::format(R"({{"TableName":"leases"{}{}}})", members, from));
    if (!told.error.empty()) fail("dynamodb protocol", told.error, told.body);
    if (!told.is_done()) return std::nullopt;
    const auto answer = api::parse_json(told.body);
    for (const auto& item : answer->at("Items").as_array()) {
      found.emplace(item.at("r").at("S").as_string());
    }
    const auto* const last = answer->as_object().if_contains("LastEvaluatedKey");
    if (last == nullptr) return found;
    from = R"(,"ExclusiveStartKey":)" + boost::json::serialize(*last);
  }
}

void DynamoDbLeaseWorkload::judge(const std::set<std::string>& kept_before,
                                  const std::set<std::string>& found) {
  for (const std::string& lease : kept_before) {
    if (found.contains(lease) || !kept_.contains(lease)) continue;
    fail("expiry", "lost", fmt::format("lease {} went before it had ended", lease));
  }
  for (const std::string& lease : refused_) {
    if (!found.contains(lease)) continue;
    fail("batches", "done in part",
         fmt::format("lease {} is there, of a batch with an invalid entry", lease));
  }
}

std::set<std::string> DynamoDbLeaseWorkload::kept_by(std::uint32_t client) const {
  std::set<std::string> own = kept_;
  std::erase_if(own, [&](const auto& lease) { return owner_of(lease) != std::to_string(client); });
  return own;
}

// Leases that were given up go at the next sweep, from the index, too.
bool DynamoDbLeaseWorkload::look_at_all(Client& client) {
  const std::set<std::string> kept = kept_;
  const auto items = find_all(client, "Scan", "");
  if (!items) return false;
  judge(kept, *items);
  const bool all_are_gone = std::ranges::find_first_of(ended_, *items) == ended_.end();
  return all_are_gone && find_all(client, "Scan", R"(,"IndexName":"by_g")") == items;
}

void DynamoDbLeaseWorkload::check() {
  report_.count("dynamodb leases renewed", renewed_);
  if (renewed_ > 0) report_.reached("dynamodb: a lease was renewed after it had ended");
}

}  // namespace keelson::scenarios
