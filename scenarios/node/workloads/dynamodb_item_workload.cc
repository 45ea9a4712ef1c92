#include "scenarios/node/workloads/dynamodb_item_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

#include "core/http/json.h"
#include "scenarios/node/oracles/store_models.h"

namespace keelson::scenarios {

namespace {

constexpr std::size_t kItems = 3;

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

std::string_view operation_of(Call::Kind kind) {
  switch (kind) {
    case Call::Kind::get:
      return "GetItem";
    case Call::Kind::remove:
      return "DeleteItem";
    case Call::Kind::put_if_match:
      return "UpdateItem";
    case Call::Kind::put:
    case Call::Kind::put_if_absent:
      break;
  }
  return "PutItem";
}

// {"Item":{"v":{"S":"v7"}}} -> "v7", for a member, an attribute and its type.
std::optional<Bytes> attribute_in(const Bytes& body, const char* member, const char* attribute,
                                  const char* type) {
  const auto answer = api::parse_json(body);
  if (!answer || !answer->is_object()) return std::nullopt;
  const auto* const item = answer->get_object().if_contains(member);
  if (item == nullptr) return std::nullopt;
  return Bytes(item->at(attribute).at(type).as_string());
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
  const std::string item = fmt::format("item-{}", client.chance.choose(kItems));
  const auto last = last_read_.find({client.number, item});
  Call call;
  switch (client.chance.choose(8)) {
    case 0:
    case 1:
    case 2:
      break;
    case 3:
      call.kind = Call::Kind::put;
      break;
    case 4:
      call.kind = Call::Kind::put_if_absent;
      break;
    case 5:
      call.kind = Call::Kind::remove;
      break;
    default:
      if (last == last_read_.end()) break;
      call.kind = Call::Kind::put_if_match;
      call.expected = last->second;
  }
  if (call.kind != Call::Kind::get && call.kind != Call::Kind::remove) {
    call.value = fmt::format("v{}", next_value_++);
  }
  const auto id = history_.call(client.number, item, call, "", world_.now());
  const AwsJsonAnswer told = ask(client, operation_of(call.kind), request_for(item, call));
  if (told.outcome == Outcome::unknown) return history_.unknown(id, world_.now());
  if (told.outcome != Outcome::ok) return history_.fail(id, world_.now());
  Answer answer;
  answer.condition_held = told.error.empty();
  if (!told.error.empty() && told.error != "ConditionalCheckFailedException") {
    fail("dynamodb protocol", told.error, told.body);
  }
  if (!answer.condition_held) report_.reached("dynamodb: a condition was refused");
  if (call.kind == Call::Kind::get) {
    answer.value = attribute_in(told.body, "Item", "v", "S");
    if (answer.value) {
      last_read_[{client.number, item}] = *answer.value;
    } else {
      last_read_.erase({client.number, item});
    }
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
  const auto count = attribute_in(told.body, "Attributes", "n", "N");
  steps_[number].number = count ? std::stoull(*count) : 0;
  steps_[number].returned = ++events_;
}

bool DynamoDbItemWorkload::look_at_all(Client& client) {
  last_look_.called = ++events_;
  const AwsJsonAnswer told = ask(client, "GetItem", request_for("counter", {}));
  if (!told.is_done()) return false;
  const auto count = attribute_in(told.body, "Item", "n", "N");
  last_look_.number = count ? std::stoull(*count) : 0;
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
  std::sort(told.begin(), told.end(),
            [](const Step& a, const Step& b) { return a.number < b.number; });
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

}  // namespace keelson::scenarios
