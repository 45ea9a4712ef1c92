// Tested by tests/real/aws_faults/test_faults.py.
#include "core/aws_faults/dynamodb_faults.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/aws_faults/old_reads.h"
#include "core/aws_faults/replies.h"
#include "core/base/check.h"

namespace keelson::aws_faults {

namespace {

// Tested by the scenario aws_referee.

bool is_conditional_put(const Call& call) {
  return call.is_conditional && (call.is("PutObject") || call.is("CompleteMultipartUpload"));
}

// Returns an empty text if the call is no transaction, or has no token.
std::string transaction_token_of(const Call& call) {
  if (!call.is_transaction()) return "";
  return text_in(object_of(call.document), "ClientRequestToken");
}

std::vector<std::string> objects_written_by(const Call& call) {
  if (call.is("PutObject") || call.is("CopyObject") || call.is("DeleteObject") ||
      call.is("CompleteMultipartUpload")) {
    return {call.resource};
  }
  std::vector<std::string> objects;
  if (!call.is("DeleteObjects")) return objects;
  for (const std::string& key : keys_to_delete(call)) objects.push_back(call.resource + "/" + key);
  return objects;
}

bool can_collide(const Call& call, const Call& other) {
  if (other.service != call.service || other.only_selects) return false;
  if (call.service == Service::s3) return is_conditional_put(call);
  return !call.operation.starts_with("Batch") && (call.is_transaction() || other.is_transaction());
}

}  // namespace

namespace json = boost::json;

namespace {

// --- batches ---

// BatchWriteItem has a list for each table, and BatchGetItem an object with the list "Keys".
const json::array& entries_of_table(const json::value& table) {
  return table.is_array() ? table.get_array() : array_in(table, "Keys");
}

void add_batch_entry(json::object& tables, const json::key_value_pair& table,
                     const json::value& entry) {
  const bool is_new = !tables.contains(table.key());
  json::value& added = tables[table.key()];
  if (is_new) added = table.value();
  json::array& entries = added.is_array() ? added.get_array() : added.at("Keys").as_array();
  if (is_new) entries.clear();
  entries.push_back(entry);
}

// Returns 0 for a batch that the node must refuse as a whole. A part of it might be valid.
std::size_t count_valid_batch(const Call& call, const json::object& tables, ItemHistory& history) {
  std::vector<ItemHistory::ItemName> names = history.items_named_by(call);
  if (std::ranges::any_of(names, [](const auto& name) { return name.key.empty(); })) return 0;
  for (const auto& table : tables) {
    if (entries_of_table(table.value()).empty()) return 0;
    if (table.value().is_array() != call.is_write) return 0;
  }
  std::ranges::sort(names);
  const bool has_duplicates = std::ranges::adjacent_find(names) != names.end();
  return has_duplicates || names.size() > (call.is_write ? 25U : 100U) ? 0 : names.size();
}

void reverse_responses(json::object& result) {
  for (auto& table : result["Responses"].as_object()) {
    json::array& items = table.value().as_array();
    std::reverse(items.begin(), items.end());
  }
}

// Returns true if it has changed the order of the items of a BatchGetItem.
bool reorder_responses(Exchange& exchange, json::object& result) {
  if (!exchange.call.is("BatchGetItem")) return false;
  const json::object& tables = result["Responses"].as_object();
  const auto has_several = [](const auto& table) { return table.value().as_array().size() > 1; };
  if (std::none_of(tables.begin(), tables.end(), has_several) || !exchange.draw(Fault::reorder))
    return false;
  reverse_responses(result);
  exchange.strike(Fault::reorder, "its items are in reverse order");
  return true;
}

std::optional<api::HttpResponse> do_part_of_batch(Exchange& exchange, const Upstream& node,
                                                  ItemHistory& history) {
  const Call& call = exchange.call;
  if (!exchange.may_meet(Fault::partial_batch)) return std::nullopt;
  json::object request = object_of(call.document);
  const json::object tables = object_in(request, "RequestItems");
  const std::size_t count = count_valid_batch(call, tables, history);
  // DynamoDB always does at least one entry.
  auto dice = count > 1 ? exchange.draw(Fault::partial_batch) : std::nullopt;
  if (!dice) return std::nullopt;
  const std::vector<bool> is_left = dice->pick(count, count - 1, /*only_last=*/false);
  json::object done;
  std::vector<std::pair<const json::key_value_pair*, const json::value*>> left;
  std::size_t position = 0;
  for (const auto& table : tables) {
    for (const json::value& entry : entries_of_table(table.value())) {
      CHECK(position < count);
      if (is_left[position++]) {
        left.emplace_back(&table, &entry);
      } else {
        add_batch_entry(done, table, entry);
      }
    }
  }
  request["RequestItems"] = std::move(done);
  api::HttpResponse reply = node.ask(call, call.operation, request);
  if (reply.status != 200) return reply;
  json::object result = object_of(reply.body);
  const std::string member = call.is_write ? "UnprocessedItems" : "UnprocessedKeys";
  for (const auto& [table, entry] : left)
    add_batch_entry(result[member].as_object(), *table, *entry);
  if (!call.is_write) reverse_responses(result);
  exchange.strike(Fault::partial_batch, say_share(left.size(), count) +
                                            " entries were not done; the reply is a 200 that has " +
                                            member);
  return result_reply(call, result);
}

std::optional<api::HttpResponse> do_part_of_statements(Exchange& exchange, const Upstream& node,
                                                       ItemHistory& history) {
  constexpr const char* kCodes[] = {"ThrottlingError", "InternalServerError",
                                    "ProvisionedThroughputExceeded", "RequestLimitExceeded"};
  const Call& call = exchange.call;
  if (!exchange.may_meet(Fault::partial_batch)) return std::nullopt;
  json::object request = object_of(call.document);
  const json::array statements = array_in(request, "Statements");
  const std::size_t count = statements.size();
  const std::size_t reads = std::count_if(statements.begin(), statements.end(), is_select);
  const bool is_valid =
      count > 0 && count_valid_batch(call, {}, history) == count && reads % count == 0;
  auto dice = is_valid ? exchange.draw(Fault::partial_batch) : std::nullopt;
  if (!dice) return std::nullopt;
  const std::vector<bool> fails = dice->pick(count, count, /*only_last=*/false);
  const std::vector<ItemHistory::ItemName> names = history.items_named_by(call);
  json::array& rest = request["Statements"].emplace_array();
  for (std::size_t i = 0; i < count; ++i) {
    if (!fails[i]) rest.push_back(statements[i]);
  }
  api::HttpResponse reply{.body = R"({"Responses": []})"};
  if (!rest.empty()) reply = node.ask(call, call.operation, request);
  if (reply.status != 200) return reply;
  json::object result = object_of(reply.body);
  json::array& responses = result["Responses"].as_array();
  const std::string code = kCodes[dice->roll(std::size(kCodes))];
  const json::object error{{"Code", code}, {"Message", "Please try again."}};
  for (std::size_t i = 0; i < count; ++i) {
    if (fails[i])
      responses.emplace(responses.begin() + i,
                        json::object{{"Error", error}, {"TableName", names[i].table}});
  }
  exchange.strike(
      Fault::partial_batch,
      say_share(count - rest.size(), count) +
          " statements were not done; the reply is a 200 in which they have the error " + code);
  return result_reply(call, result);
}

// --- pages ---

struct PagedRead {
  std::string_view operation;
  const char* entries;
  const char* continuation;
  const char* within = nullptr;  // The member of the result that has those two.

  json::value page_in(const json::object& result) const {
    if (within == nullptr) return result;
    return object_in(result, within);
  }
};
constexpr PagedRead kPagedReads[] = {
    {"Query", "Items", "LastEvaluatedKey"},
    {"Scan", "Items", "LastEvaluatedKey"},
    {"ExecuteStatement", "Items", "NextToken"},
    {"ListTables", "TableNames", "LastEvaluatedTableName"},
    {"ListStreams", "Streams", "LastEvaluatedStreamArn"},
    {"DescribeStream", "Shards", "LastEvaluatedShardId", "StreamDescription"},
    {"GetRecords", "Records", "NextShardIterator"}};

// Returns true if it has replaced the result with a shorter one.
bool shorten_page(Exchange& exchange, const Upstream& node, json::object& result) {
  const Call& call = exchange.call;
  const auto* const read = std::ranges::find(kPagedReads, call.operation, &PagedRead::operation);
  if (read == std::end(kPagedReads) || !exchange.may_meet(Fault::short_page)) return false;
  const json::value whole = read->page_in(result);
  const std::size_t entries = array_in(whole, read->entries).size();
  // The limit counts the items before the filter, so a page may have none.
  const auto count = static_cast<std::size_t>(
      number_in(whole, "ScannedCount", static_cast<std::int64_t>(entries)));
  const std::size_t least = call.is("GetRecords") ? 0 : 1;
  // A last page may have a key to go on from. The next page is then empty.
  const bool may_keep_all =
      count > 0 && (call.is("Query") || call.is("Scan")) && !has_member(whole, read->continuation);
  auto dice = count > least || may_keep_all ? exchange.draw(Fault::short_page) : std::nullopt;
  if (!dice) return false;
  const bool keeps_all = may_keep_all && (count == least || dice->roll(5) == 1);
  const std::size_t limit = keeps_all ? count : dice->fewer(least, count);
  json::object request = object_of(call.document);
  request["Limit"] = limit;
  json::object page{{"Records", json::array()},
                    {"NextShardIterator", text_in(request, "ShardIterator")}};
  if (limit > 0) page = object_of(node.ask(call, call.operation, request).body);
  if (!has_member(read->page_in(page), read->continuation)) return false;
  result = std::move(page);
  exchange.strike(Fault::short_page, "the page ends after " + say_share(limit, count) +
                                         " entries, and has a " + read->continuation);
  return true;
}

}  // namespace

api::HttpResponse perform_dynamodb(Exchange& exchange, const Upstream& node, ItemHistory& history) {
  const Call& call = exchange.call;
  if (call.is("BatchWriteItem") || call.is("BatchGetItem")) {
    if (auto reply = do_part_of_batch(exchange, node, history)) return *std::move(reply);
  } else if (call.is("BatchExecuteStatement")) {
    if (auto reply = do_part_of_statements(exchange, node, history)) return *std::move(reply);
  }
  api::HttpResponse reply = node.send(call.http);
  if (reply.status != 200 || (call.is_write && !call.only_selects)) return reply;
  json::object result = object_of(reply.body);
  const bool is_changed = shorten_page(exchange, node, result) ||
                          make_older(exchange, node, history, result) ||
                          reorder_responses(exchange, result);
  if (is_changed) return result_reply(call, result);
  return reply;
}

api::HttpResponse transaction_conflict_reply(const Call& call, const std::vector<bool>& is_busy) {
  constexpr const char* kOngoing = "Transaction is ongoing for the item";
  if (!call.is_transaction()) {
    return error_reply(call, 400, "TransactionConflictException", kOngoing);
  }
  json::array reasons;
  std::string codes;
  for (const bool busy : is_busy) {
    json::object reason{{"Code", busy ? "TransactionConflict" : "None"}};
    if (busy) reason["Message"] = kOngoing;
    codes += (codes.empty() ? "" : ", ") + text_in(reason, "Code");
    reasons.push_back(std::move(reason));
  }
  return result_reply(
      call,
      {{"__type", "com.amazonaws.dynamodb.v20120810#TransactionCanceledException"},
       {"Message",
        "Transaction cancelled, please refer cancellation reasons for specific reasons [" + codes +
            "]"},
       {"CancellationReasons", std::move(reasons)}},
      400);
}

std::vector<std::string> targets_of(const Call& call, Region& region) {
  if (call.service == Service::s3) return objects_written_by(call);
  std::vector<std::string> targets;
  if (call.service != Service::dynamodb) return targets;
  for (const auto& item : region.items().items_named_by(call))
    targets.push_back(item.table + item.key);
  return targets;
}

Conflicts::Write::Write(Conflicts& owner, const Call& its_call, Region& its_region,
                        std::vector<std::string> its_targets)
    : call(its_call), region(its_region), targets(std::move(its_targets)), owner_(owner) {
  owner_.writes_.push_back(this);
}

Conflicts::Write::~Write() {
  owner_.writes_.remove(this);
}

std::optional<api::HttpResponse> Conflicts::refuse(Exchange& exchange, const Region& region,
                                                   const std::vector<std::string>& targets) {
  // A retry of a transaction that may have been done must be answered by its token.
  const std::string token = transaction_token_of(exchange.call);
  if (tokens_.contains(token)) return refuse_for_token(exchange, token);
  auto refusal = refuse_for_targets(exchange, region, targets);
  if (!refusal && !token.empty()) tokens_.insert(token);
  return refusal;
}

std::optional<api::HttpResponse> Conflicts::refuse_for_token(Exchange& exchange,
                                                             const std::string& token) const {
  const auto has_token = [&](const Write* write) {
    return transaction_token_of(write->call) == token;
  };
  if (std::ranges::none_of(writes_, has_token) || !exchange.draw(Fault::conflict, "-token"))
    return std::nullopt;
  exchange.strike(
      Fault::conflict,
      "an earlier try is still under way; the client got TransactionInProgressException");
  return error_reply(exchange.call, 400, "TransactionInProgressException",
                     "The transaction with the given request token is already in progress.");
}

std::optional<api::HttpResponse> Conflicts::refuse_for_targets(
    Exchange& exchange, const Region& region, const std::vector<std::string>& targets) const {
  const Call& call = exchange.call;
  std::vector<bool> is_busy(targets.size());
  bool has_rival = false;
  bool are_all_partiql = true;
  for (const Write* const write : writes_) {
    if (&write->region != &region || !can_collide(call, write->call)) continue;
    for (std::size_t i = 0; i < targets.size(); ++i) {
      if (std::ranges::count(write->targets, targets[i]) == 0) continue;
      is_busy[i] = has_rival = true;
      are_all_partiql &= write->call.is_partiql();
    }
  }
  if (!has_rival || !exchange.draw(Fault::conflict, are_all_partiql ? "-partiql" : ""))
    return std::nullopt;
  exchange.strike(Fault::conflict,
                  "another write of the key is under way; nothing was done, and the client got a "
                  "conflict");
  if (call.service == Service::dynamodb) return transaction_conflict_reply(call, is_busy);
  return error_reply(call, 409, "ConditionalRequestConflict",
                     "A conflicting operation occurred. Please try again.");
}

}  // namespace keelson::aws_faults
