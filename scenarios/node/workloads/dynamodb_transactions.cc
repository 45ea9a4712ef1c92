#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <utility>

#include "core/http/json.h"
#include "scenarios/node/oracles/serializability.h"
#include "scenarios/node/workloads/dynamodb_workload.h"

namespace keelson::scenarios {

namespace {

constexpr std::size_t kAccounts = 6;
constexpr std::int64_t kFirstBalance = 20;

std::string table_of(std::size_t account) {
  return account % 2 == 0 ? "bank-a" : "bank-b";
}

std::string account_key(std::size_t account) {
  return fmt::format(R"("TableName":"{}","Key":{{"p":{{"S":"account-{}"}}}})", table_of(account),
                     account);
}

std::string moves_key(std::uint32_t client) {
  return fmt::format(R"("TableName":"bank-a","Key":{{"p":{{"S":"moves-{}"}}}})", client);
}

std::string change(const std::string& key, std::int64_t amount) {
  return fmt::format(R"({{"Update":{{{},"UpdateExpression":"ADD n :n","ExpressionAttributeValues":)"
                     R"({{":n":{{"N":"{}"}}}}}}}})",
                     key, amount);
}

// The numbers "n" of the items that a TransactGetItems has found; 0 for one that is not there.
std::vector<std::int64_t> numbers_in(const Bytes& body) {
  std::vector<std::int64_t> numbers;
  const auto answer = api::parse_json(body);
  for (const auto& response : answer->at("Responses").as_array()) {
    const auto* const item = response.as_object().if_contains("Item");
    numbers.push_back(item == nullptr ? 0
                                      : std::stoll(std::string(item->at("n").at("N").as_string())));
  }
  return numbers;
}

}  // namespace

DynamoDbBankWorkload::DynamoDbBankWorkload(sim::World& world, const StagedOptions& options,
                                           Report& report)
    : DynamoDbWorkload(world, options, report), moves_(options.clients) {}

bool DynamoDbBankWorkload::set_up(Client& client) {
  if (!create_table(client, "bank-a") || !create_table(client, "bank-b")) return false;
  std::string actions;
  for (std::size_t account = 0; account < kAccounts; ++account) {
    actions += (actions.empty() ? "" : ",") + change(account_key(account), kFirstBalance);
  }
  return ask(client, "TransactWriteItems",
             R"({"ClientRequestToken":"first","TransactItems":[)" + actions + "]}")
      .is_done();
}

void DynamoDbBankWorkload::work(Client& client) {
  if (client.chance.chance(300'000)) {
    (void)look_at_all(client);
  } else {
    move(client);
  }
}

void DynamoDbBankWorkload::move(Client& client) {
  const std::size_t from = draw_key_number(client.chance, kAccounts);
  const std::size_t into = (from + 1 + client.chance.choose(kAccounts - 1)) % kAccounts;
  const auto amount = static_cast<std::int64_t>(1 + client.chance.choose(9));
  Moves& moves = moves_[client.number - 1];
  ++moves.asked;
  const std::string take =
      fmt::format(R"({{"Update":{{{},"UpdateExpression":"SET n = n - :n","ConditionExpression":)"
                  R"("n >= :n","ExpressionAttributeValues":{{":n":{{"N":"{}"}}}}}}}})",
                  account_key(from), amount);
  const AwsJsonAnswer told = ask(
      client, "TransactWriteItems",
      fmt::format(R"({{"ClientRequestToken":"move-{}","TransactItems":[{},{},{}]}})", next_token_++,
                  take, change(account_key(into), amount), change(moves_key(client.number), 1)));
  if (told.is_done()) {
    ++moves.confirmed;
    report_.reached("dynamodb: a transaction over several tables was committed");
  } else if (told.body.find(R"([{"Code":"ConditionalCheckFailed")") != Bytes::npos) {
    --moves.asked;
    report_.reached("dynamodb: a transaction was cancelled by a condition");
  } else if (!told.error.empty()) {
    fail("dynamodb protocol", told.error, told.body);
  }
}

bool DynamoDbBankWorkload::look_at_all(Client& client) {
  std::string gets;
  for (std::size_t account = 0; account < kAccounts; ++account) {
    gets += fmt::format(R"({{"Get":{{{}}}}},)", account_key(account));
  }
  gets += fmt::format(R"({{"Get":{{{}}}}})", moves_key(client.number));
  const AwsJsonAnswer told =
      ask(client, "TransactGetItems", fmt::format(R"({{"TransactItems":[{}]}})", gets));
  if (!told.is_done()) return false;
  const std::vector<std::int64_t> numbers = numbers_in(told.body);
  std::int64_t sum = 0;
  for (std::size_t account = 0; account < kAccounts; ++account) sum += numbers[account];
  if (sum != kFirstBalance * static_cast<std::int64_t>(kAccounts)) {
    fail("serializability", "bank",
         fmt::format("all accounts together have {}: {}", sum, told.body));
  }
  if (std::ranges::min(numbers) < 0) fail("serializability", "overdraft", told.body);
  const Moves& moves = moves_[client.number - 1];
  const auto counted = static_cast<std::uint64_t>(numbers.back());
  if (counted < moves.confirmed || counted > moves.asked) {
    fail("serializability", "token",
         fmt::format("{} transfers of d{} were confirmed and {} asked for, but {} have happened",
                     moves.confirmed, client.number, moves.asked, counted));
  }
  report_.reached("dynamodb: all accounts were read at one moment");
  return true;
}

namespace {

constexpr std::size_t kLists = 6;
constexpr std::uint64_t kAllLists = (1 << kLists) - 1;  // It has a bit for each.
constexpr std::uint32_t kRepeatedPerMillion = 150'000;

std::vector<std::size_t> lists_of(std::uint64_t bits) {
  std::vector<std::size_t> lists;
  for (std::size_t list = 0; list < kLists; ++list) {
    if ((bits >> list & 1) != 0) lists.push_back(list);
  }
  return lists;
}

std::string list_name(std::size_t list) {
  return fmt::format("list-{}", list);
}

std::string list_key(std::size_t list) {
  return fmt::format(R"("TableName":"lists-{}","Key":{{"p":{{"S":"{}"}}}})", list % 2,
                     list_name(list));
}

std::string to_json(const std::vector<std::uint64_t>& values) {
  std::string elements;
  for (const std::uint64_t value : values) {
    elements += fmt::format(R"({}{{"N":"{}"}})", elements.empty() ? "" : ",", value);
  }
  return fmt::format(R"({{"L":[{}]}})", elements);
}

// The list "l" of an item, be there one or not.
std::vector<std::uint64_t> values_in(const boost::json::object& response) {
  const auto* const item = response.if_contains("Item");
  if (item == nullptr) return {};
  std::vector<std::uint64_t> values;
  for (const auto& element : item->at("l").at("L").as_array()) {
    values.push_back(std::stoull(std::string(element.at("N").as_string())));
  }
  return values;
}

}  // namespace

bool DynamoDbAppendWorkload::set_up(Client& client) {
  return create_table(client, "lists-0") && create_table(client, "lists-1") &&
         append_to_all(client);
}

void DynamoDbAppendWorkload::work(Client& client) {
  const bool only_reads = client.chance.chance(300'000);
  std::vector<std::size_t> lists = lists_of(1 + client.chance.choose(kAllLists));
  // Large transactions mostly write a common list, which hides a write skew.
  if (races_.one_in(2)) lists = {0, 1};
  if (only_reads) {
    (void)read(client, lists);
  } else {
    change(client, lists);
  }
}

// Whatever was left behind in the storm: a transaction over all lists must get through.
bool DynamoDbAppendWorkload::look_at_all(Client& client) {
  if (!append_to_all(client)) return false;
  return read(client, lists_of(kAllLists)).has_value();
}

std::optional<std::vector<DynamoDbAppendWorkload::Values>> DynamoDbAppendWorkload::read(
    Client& client, const std::vector<std::size_t>& lists) {
  std::vector<TransactionStep> steps;
  std::string gets;
  for (const std::size_t list : lists) {
    steps.push_back({.kind = TransactionStep::Kind::read, .key = list_name(list), .list = {}});
    gets += fmt::format(R"({}{{"Get":{{{}}}}})", gets.empty() ? "" : ",", list_key(list));
  }
  const auto id = history_.invoke(client.number, std::move(steps),
                                  fmt::format("d{}", client.number), world_.now());
  const AwsJsonAnswer told =
      ask(client, "TransactGetItems", fmt::format(R"({{"TransactItems":[{}]}})", gets));
  if (!told.is_done()) {
    history_.abort(id, world_.now());  // It changes nothing, whatever became of it.
    return std::nullopt;
  }
  std::vector<Values> found;
  const auto answer = api::parse_json(told.body);
  for (const auto& response : answer->at("Responses").as_array()) {
    found.push_back(values_in(response.as_object()));
  }
  history_.ok(id, found, world_.now());
  return found;
}

// Each list is read, appended to, or both.
void DynamoDbAppendWorkload::change(Client& client, const std::vector<std::size_t>& lists) {
  std::vector<ListUse> uses;
  std::vector<std::size_t> to_read;
  for (const std::size_t list : lists) {
    const std::size_t kind = client.chance.choose(4);
    uses.push_back({.list = list, .appended = kind == 3 ? 0 : next_value_++});
    if (kind >= 2) to_read.push_back(list);
  }
  if (!to_read.empty()) {
    const auto found = read(client, to_read);
    if (!found) return;
    for (std::size_t i = 0; i < to_read.size(); ++i)
      std::ranges::find(uses, to_read[i], &ListUse::list)->demanded = (*found)[i];
  }
  if (write(client, uses) && !to_read.empty()) {
    report_.reached("dynamodb: a transaction appended to lists and read others");
  }
}

bool DynamoDbAppendWorkload::append_to_all(Client& client) {
  std::vector<ListUse> uses;
  for (std::size_t list = 0; list < kLists; ++list) {
    uses.push_back({.list = list, .appended = next_value_++});
  }
  return write(client, uses);
}

bool DynamoDbAppendWorkload::write(Client& client, const std::vector<ListUse>& uses) {
  std::vector<TransactionStep> steps;
  std::vector<Values> demanded;
  std::string actions;
  for (const ListUse& use : uses) {
    const std::string name = list_name(use.list);
    std::string values, members;
    if (use.demanded) {
      steps.push_back({.kind = TransactionStep::Kind::read, .key = name, .list = {}});
      demanded.push_back(*use.demanded);
      members = R"(,"ConditionExpression":"l = :l")";
      values = R"(":l":)" + to_json(*use.demanded);
    }
    if (use.appended != 0) {
      steps.push_back(
          {.kind = TransactionStep::Kind::append, .key = name, .value = use.appended, .list = {}});
      members += R"-(,"UpdateExpression":"SET l = list_append(if_not_exists(l, :none), :new)")-";
      values += fmt::format(R"({}":none":{},":new":{})", values.empty() ? "" : ",", to_json({}),
                            to_json({use.appended}));
    }
    actions += fmt::format(
        R"({}{{"{}":{{{}{},"ExpressionAttributeValues":{{{}}}}}}})", actions.empty() ? "" : ",",
        use.appended != 0 ? "Update" : "ConditionCheck", list_key(use.list), members, values);
  }
  const std::string request = fmt::format(
      R"({{"ClientRequestToken":"append-{}","TransactItems":[{}]}})", next_token_++, actions);
  const auto id = history_.invoke(client.number, std::move(steps),
                                  fmt::format("d{}", client.number), world_.now());
  const AwsJsonAnswer told = ask(client, "TransactWriteItems", request);
  if (told.is_done()) {
    history_.ok(id, std::move(demanded), world_.now());
    if (client.chance.chance(kRepeatedPerMillion) && !do_days_pass_) repeat(client, request);
    return true;
  }
  // Lists only grow: a demand that has failed once can never be met by an earlier attempt.
  const bool has_changed = told.body.find("ConditionalCheckFailed") != Bytes::npos;
  if (has_changed) report_.reached("dynamodb: a list had changed since it was read");
  const bool is_aborted = has_changed || told.outcome == Outcome::fail;
  history_.finish(id, is_aborted ? Outcome::fail : Outcome::unknown, world_.now());
  if (!told.error.empty() && !has_changed) fail("dynamodb protocol", told.error, told.body);
  return false;
}

void DynamoDbAppendWorkload::repeat(Client& client, const std::string& request) {
  client.protocol.move_on();
  const AwsJsonAnswer told = ask(client, "TransactWriteItems", request);
  if (!told.error.empty()) fail("dynamodb protocol", "token", told.body);
  if (told.is_done()) report_.reached("dynamodb: a token was known again at another node");
}

void DynamoDbAppendWorkload::check() {
  std::map<Outcome, std::uint64_t> outcomes;
  for (const Transaction& transaction : history_.transactions()) ++outcomes[transaction.outcome];
  const SerializabilityReport found = check_serializability(history_, Readers::list_by_list);
  report_.count("dynamodb transactions committed", outcomes[Outcome::ok]);
  report_.count("dynamodb transactions unknown",
                outcomes[Outcome::unknown] + outcomes[Outcome::pending]);
  report_.count("dynamodb lists read", found.lists_read);
  report_.count("dynamodb dependencies between transactions", found.dependencies);
  if (found.holds()) return;
  const SerializabilityFinding& worst = found.findings.front();
  fail("serializability", std::string(name_of(worst.anomaly)),
       fmt::format("{}: {}", name_of(worst.anomaly), worst.message));
}

}  // namespace keelson::scenarios
