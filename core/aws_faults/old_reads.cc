// Tested by the scenario aws_referee.
#include "core/aws_faults/old_reads.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/aws_faults/table_read.h"
#include "core/base/check.h"

namespace keelson::aws_faults {

namespace json = boost::json;
namespace dynamodb = api::dynamodb;

namespace {

// A batch has one of these for each table or statement.
struct PartOfRead {
  std::string table;
  json::value request;
  json::value* response = nullptr;  // Its place in the result of a batch.
  std::optional<TableRead> read = {};
};

// One way to make a result older.
struct OlderItems {
  PartOfRead* part;
  std::map<std::string, const dynamodb::Item*> by_key;  // Null: the index lacks the item.
};

// The two lists have sites of their own (Exchange::draw).
struct WaysToAge {
  std::vector<OlderItems> in_place;  // One item of the reply changes, and the page ends as before.
  std::vector<OlderItems> others;
};

std::string table_of_statement(const json::value& request) {
  const auto statement = statement_in(request);
  return statement ? statement->table : "";
}

std::vector<PartOfRead> parts_of_read(const Call& call, json::object& result) {
  const json::value request = object_of(call.document);
  if (call.is("GetItem") || call.is("Query") || call.is("Scan")) return {{call.resource, request}};
  if (call.is("ExecuteStatement")) return {{table_of_statement(request), request}};
  std::vector<PartOfRead> parts;
  if (call.is("BatchGetItem") && object_in(result, "UnprocessedKeys").empty()) {
    for (auto& table : result["Responses"].as_object()) {
      parts.push_back({table_name(table.key_c_str()), request.at("RequestItems").at(table.key()),
                       &table.value()});
    }
  } else if (call.is("BatchExecuteStatement")) {
    json::array& responses = result["Responses"].as_array();
    for (std::size_t i = 0; i < responses.size(); ++i) {
      const json::value& statement = request.at("Statements").at(i);
      if (!has_member(responses[i], "Error"))
        parts.push_back({table_of_statement(statement), statement, &responses[i]});
    }
  }
  return parts;
}

void add_ways(const Call& call, const std::deque<ItemHistory::State>& states, PartOfRead& part,
              WaysToAge& ways) {
  if (!part.read) return;
  const TableRead& read = *part.read;
  const bool shows_keys = call.is("GetItem") || read.shows_keys();
  const bool is_whole_range =
      !has_member(part.request, "ExclusiveStartKey") && !has_member(part.request, "Segment");
  OlderItems all{&part, {}};
  for (auto state = states.rbegin(); state != states.rend(); ++state) {
    if (state->name.table != part.table) continue;
    const std::string& key = state->name.key;
    const dynamodb::Item row = read.row_of(key);
    const auto shown = read.view(row);
    const auto older = read.would_read(state->item) ? read.view(state->item) : std::nullopt;
    if (shown == older) continue;
    const bool is_plain = shows_keys && !state->is_from_partiql && (shown || is_whole_range);
    const bool has_moved =
        shown && older && (read.is_before(row, state->item) || read.is_before(state->item, row));
    // A global index removes the old entry and adds the new one in two steps.
    if (has_moved && read.index()->is_global) {
      (is_plain && !read.is_cut() ? ways.in_place : ways.others)
          .push_back({&part, {{key, nullptr}}});
    }
    const bool is_in_place = is_plain && !has_moved && (!read.is_cut() || (shown && older));
    (is_in_place ? ways.in_place : ways.others).push_back({&part, {{key, &state->item}}});
    all.by_key[key] = &state->item;
  }
  if (all.by_key.size() > 1) ways.others.push_back(std::move(all));
}

void put_page(const Call& call, json::object page, json::value* response, json::object& result) {
  if (call.is("Query") || call.is("Scan")) {
    result.erase("LastEvaluatedKey");
    for (const auto& member : page) result[member.key()] = member.value();
  } else if (call.is("BatchGetItem") || call.is("ExecuteStatement")) {
    (response != nullptr ? *response : result["Items"]) = page["Items"];
  } else {
    json::object& owner = response != nullptr ? response->as_object() : result;
    owner.erase("Item");
    for (const json::value& item : page["Items"].as_array()) owner["Item"] = item;
  }
}

std::string say_older(const OlderItems& older, const TableRead& read) {
  if (older.by_key.size() > 1) {
    return std::to_string(older.by_key.size()) + " items are as they were before recent writes";
  }
  const std::string& key = older.by_key.begin()->first;
  return "the item " + key + (read.view(read.row_of(key)) ? " is shown" : " is missing") +
         ", as it was before a recent write";
}

}  // namespace

bool make_older(Exchange& exchange, const Upstream& node, ItemHistory& history,
                json::object& result) {
  const Call& call = exchange.call;
  if (history.recent_states().empty() || !exchange.may_meet(Fault::old_read)) return false;
  std::vector<PartOfRead> parts = parts_of_read(call, result);
  for (PartOfRead& part : parts) {
    const std::size_t changes = std::ranges::count_if(
        history.recent_states(), [&](const auto& state) { return state.name.table == part.table; });
    auto table = changes > 0 ? history.schema_of(call, part.table) : std::nullopt;
    if (table) part.read = TableRead::fetch(node, call, part.request, *std::move(table), changes);
  }
  // Nothing suspends from here on, so the states stay where they are.
  const std::deque<ItemHistory::State>& states = history.recent_states();
  WaysToAge ways;
  for (PartOfRead& part : parts) add_ways(call, states, part, ways);
  for (const auto& [list, variant] :
       {std::pair(&ways.in_place, ""), std::pair(&ways.others, "-page")}) {
    auto dice = list->empty() ? std::nullopt : exchange.draw(Fault::old_read, variant);
    if (!dice) continue;
    const OlderItems& older = (*list)[dice->roll(list->size())];
    std::optional<TableRead>& read = older.part->read;
    CHECK(read.has_value());
    for (const auto& [key, item] : older.by_key)
      read->replace(key, item != nullptr ? *item : dynamodb::Item());
    put_page(call, read->page(), older.part->response, result);
    exchange.strike(Fault::old_read, say_older(older, *read));
    return true;
  }
  return false;
}

}  // namespace keelson::aws_faults
