// Writes items: alone, in batches and in transactions, by the API and by PartiQL.
#include "scenarios/node/requests/dynamodb.h"

namespace keelson::scenarios::requests {

namespace {

struct Write {
  std::string verb;  // "Put", "Update", "Delete" or "ConditionCheck".
  ItemName name;
  Dialect dialect;
  Value item = {};
  Term condition = {};
  Update update = {};
  bool shows_item_on_failure = false;
};

struct Effect {
  std::string failure;  // The code of a cancellation reason.
  Value before;
  Value after;
};

// A request asks for these, and its answer has them for each table.
struct Totals {
  std::string detail;
  std::string wants_metrics;
  std::map<std::string, HalfUnits> capacities = {};
  std::map<std::string, Texts> metrics = {};
};

Write draw_write(Client& client, const ItemName& name, Text verbs, Dialect dialect) {
  Dice& dice = client.dice();
  const Value known = find_item(client.account(), name);
  Write write{dice.one_of(verbs), name, dialect, name.key};
  if (write.verb == "Put") {
    for (const std::string& each : entries_of(kAttributes)) {
      if (!dice.one_in(3)) write.item.put(each, draw_value(dice, draw_type(dice, each)));
    }
    if (dice.one_in(8))
      write.item.put("pad", {"S", std::string(dice.number("950|1500|4000"), 'x')});
    if (dice.one_in(client.do_jobs_lag() ? 2 : 5))
      write.item.put(
          kEnds, {"N", "", (client.account().now + dice.number("200|1000|-200000000")) * kUnit});
    if (dialect == Dialect::partiql) return write;
  }
  if (write.verb == "Update") write.update = draw_update(dice, dialect, known);
  if (write.verb == "Update" && dice.one_in(40))
    write.update.push_back(call("REMOVE", path_term("k")));
  if (write.verb == "ConditionCheck" || dice.one_in(3))
    write.condition = draw_condition(dice, dialect, known);
  write.shows_item_on_failure = dice.one_in(3);
  return write;
}

Totals draw_totals(Dice& dice, Dialect dialect) {
  return {draw_detail(dice), when(dialect != Dialect::partiql, dice.maybe(4, "SIZE"))};
}

std::string statement_of(Writer& writer, const Write& write) {
  const std::string table = quote(write.name.table);
  if (write.verb == "Put")
    return concat({"INSERT INTO ", table, " VALUE ", writer.text_of(value_term(write.item))});
  const std::string rest =
      concat({table, writer.text_of(write.update), " WHERE ",
              writer.text_of(both(condition_of_key(write.name.key), write.condition))});
  if (write.verb == "ConditionCheck") return concat({"EXISTS(SELECT * FROM ", rest, ")"});
  return (write.verb == "Update" ? "UPDATE " : "DELETE FROM ") + rest;
}

std::string json_of_write(Dice& dice, const Write& write, const std::string& returned = "",
                          const Totals& totals = {}) {
  Writer writer(dice, write.dialect);
  std::string statement;
  if (write.dialect == Dialect::partiql) {
    statement = statement_of(writer, write);
    if (!returned.empty())
      statement += concat(
          {" RETURNING ", replaced(replaced(returned, "UPDATED", "MODIFIED"), "_", " "), " *"});
  } else {
    writer.add_condition("ConditionExpression", "Expected", write.condition);
    writer.add_update(write.update);
  }
  return writer.finish(
      {{"Statement", text_if_any(statement)},
       {"TableName", when(statement.empty(), quote(write.name.table))},
       {write.verb == "Put" ? "Item" : "Key",
        when(statement.empty(), json_of_item(write.item, &dice))},
       {"ReturnValues", when(statement.empty(), text_if_any(returned))},
       {"ReturnValuesOnConditionCheckFailure", when(write.shows_item_on_failure, quote("ALL_OLD"))},
       {"ReturnConsumedCapacity", text_if_any(totals.detail)},
       {"ReturnItemCollectionMetrics", text_if_any(totals.wants_metrics)}});
}

std::string permission_of(const Write& write) {
  if (write.dialect != Dialect::partiql) return write.verb + "Item";
  return "PartiQL" + replaced(replaced(write.verb, "Put", "Insert"), "ConditionCheck", "Select");
}

bool has_valid_index_keys(const Table& table, const Value& item) {
  for (const auto& [name, index] : table.indexes) {
    for (const std::string& key : index.keys) {
      if (item[key].exists() && !entry_of(table, {{key}, ""}, item).exists()) return false;
    }
  }
  return true;
}

Effect effect_of(const Account& account, const Write& write) {
  const Table& table = account.tables.at(write.name.table);
  const Value before = find_item(account, write.name);
  const auto failure = [&](const char* code) { return Effect{code, before, before}; };
  if (!fits(table, write.name.key)) return failure("ValidationError");
  if (write.dialect == Dialect::partiql && before.exists() == (write.verb == "Put")) {
    if (write.verb == "Delete") return {};
    return failure(write.verb == "Put" ? "DuplicateItem" : "ConditionalCheckFailed");
  }
  if (!holds(write.condition, before)) return failure("ConditionalCheckFailed");
  if (write.verb == "ConditionCheck") return {"", before, before};
  if (write.verb == "Delete") return {"", before, {}};
  bool leaves_item = before.exists() || write.verb == "Put";
  for (const Term& action : write.update) {
    if (mentions(action, "k")) return failure("ValidationError");
    leaves_item |= is_among(action.name, "SET|ADD");
  }
  if (!leaves_item) return {};
  const Value after = write.verb == "Put"
                          ? write.item
                          : updated(before.exists() ? before : write.item, write.update);
  return after.exists() && has_valid_index_keys(table, after) ? Effect{"", before, after}
                                                              : failure("ValidationError");
}

std::int64_t halves_to_write(const Value& before, const Value& after) {
  return 2 * (1 + (std::max(bytes_of_item(before), bytes_of_item(after)) - 1) / 1024);
}

// Returns whether a stream has got a record.
bool commit(Account& account, const Write& write, const Effect& effect, Totals& totals) {
  const Table& table = account.tables[write.name.table];
  HalfUnits& halves = totals.capacities[write.name.table];
  halves[""] += halves_to_write(effect.before, effect.after);
  for (const auto& [name, index] : table.indexes) {
    const Value before = entry_of(table, index, effect.before);
    const Value after = entry_of(table, index, effect.after);
    if (json_of_item(before) == json_of_item(after)) continue;
    bool moves = false;
    for (const std::string& key : index.keys)
      moves |= before.exists() && after.exists() && !are_equal(before[key], after[key]);
    halves[name] += moves ? halves_to_write(before, {}) + halves_to_write({}, after)
                          : halves_to_write(before, after);
  }
  if (table.indexes.contains(kLocalIndex) && !totals.wants_metrics.empty()) {
    const std::string key = object({{"k", json_of(write.name.key["k"])}});
    totals.metrics[write.name.table].push_back(
        object({{"ItemCollectionKey", key}, {"SizeEstimateRangeGB", kAnyJson}}));
  }
  return store_item(account, write.name, effect.after);
}

std::string json_of_metrics(const Totals& totals) {
  Fields tables;
  for (const auto& [name, metrics] : totals.metrics) tables[name] = array(metrics);
  return object_of(tables);
}

std::string item_of_failure(const Write& write, const Effect& effect) {
  return when(write.shows_item_on_failure && effect.failure == "ConditionalCheckFailed",
              json_of_item(effect.before));
}

std::string json_of_reason(const Write& write, const Effect& effect) {
  return object({{"Code", quote(either(effect.failure, "None"))},
                 {"Message", when(!effect.failure.empty(), kAnyJson)},
                 {"Item", item_of_failure(write, effect)}});
}

void predict_write(Prediction& must, const Write& write, Text returned, Totals totals) {
  if (open_table(must, write.name.table, permission_of(write)) == nullptr) return;
  const Effect effect = effect_of(must.account, write);
  if (must.refuse_if(!effect.failure.empty(),
                     concat({"400 ", replaced(effect.failure, "Error", ""), "Exception"}))) {
    must.body = object(
        {{"__type", kAnyJson}, {"message", kAnyJson}, {"Item", item_of_failure(write, effect)}});
    return;
  }
  commit(must.account, write, effect, totals);
  std::vector<Texts> paths;
  for (const Term& action : write.update) paths.push_back(action.operands[0].path);
  Value shown = returned.ends_with("OLD") ? effect.before : effect.after;
  if (returned.starts_with("UPDATED")) shown = project(shown, paths);
  const std::string values = when(!returned.empty() && !shown.parts.empty(), json_of_item(shown));
  const bool is_statement = write.dialect == Dialect::partiql;
  must.body =
      object({{is_statement ? "Items" : "Attributes", is_statement ? array({values}) : values},
              {"ConsumedCapacity", join(json_of_capacities(totals.capacities, totals.detail), "")},
              {"ItemCollectionMetrics", join(totals.metrics[write.name.table], "")}});
}

void write_item(Client& client) {
  Dice& dice = client.dice();
  const Dialect dialect = dice.one_in(4) ? Dialect::partiql : draw_dialect(dice);
  const Write write = draw_write(client, draw_items(client, 1)[0],
                                 "Put|Put|Put|Update|Update|Update|Update|Delete", dialect);
  std::string returned = dice.one_of(
      write.verb == "Update" ? "|ALL_OLD|ALL_NEW|ALL_NEW|UPDATED_OLD|UPDATED_NEW" : "|ALL_OLD");
  if (permission_of(write) == "PartiQLInsert") returned.clear();
  const Totals totals = draw_totals(dice, dialect);
  client.write_once(
      dynamodb_request(dialect == Dialect::partiql ? "ExecuteStatement" : write.verb + "Item",
                       json_of_write(dice, write, returned, totals)),
      [&](Prediction& must) { predict_write(must, write, returned, totals); });
}

// Returns false if the whole request must be refused.
bool open_tables(Prediction& must, const std::vector<Write>& writes, Text permission = "") {
  std::vector<ItemName> valid;
  for (const Write& write : writes) {
    const Table* const table =
        open_table(must, write.name.table, either(permission, permission_of(write)));
    if (table != nullptr && fits(*table, write.name.key)) valid.push_back(write.name);
  }
  return !must.refuse_if(has_duplicates(valid), kInvalid);
}

void write_batch(Client& client) {
  Dice& dice = client.dice();
  std::vector<Write> writes;
  std::map<std::string, Texts> entries;
  for (const ItemName& name : draw_items(client, 1 + dice.below(4))) {
    Write& write =
        writes.emplace_back(draw_write(client, name, "Put|Put|Delete", Dialect::expressions));
    write.condition = {};
    entries[name.table].push_back(object(
        {{write.verb + "Request",
          object({{write.verb == "Put" ? "Item" : "Key", json_of_item(write.item, &dice)}})}}));
  }
  Fields tables;
  for (const auto& [name, list] : entries) tables[name] = array(list);
  const Totals asked = draw_totals(dice, Dialect::expressions);
  const std::string body =
      object({{"RequestItems", object_of(tables)},
              {"ReturnConsumedCapacity", text_if_any(asked.detail)},
              {"ReturnItemCollectionMetrics", text_if_any(asked.wants_metrics)}});
  client.write_once(dynamodb_request("BatchWriteItem", body), [&](Prediction& must) {
    Account& account = must.account;
    must.has_steps();
    if (!open_tables(must, writes, "BatchWriteItem")) return;
    for (const Write& write : writes) {
      if (must.refuse_if(!effect_of(account, write).failure.empty(), kInvalid)) return;
    }
    Totals totals = asked;
    std::map<std::string, std::int64_t> records;
    for (const Write& write : writes) {
      const std::string& stream = account.tables[write.name.table].stream;
      if (commit(account, write, effect_of(account, write), totals) && ++records[stream] > 1)
        forget_last_order(account.streams[stream]);
    }
    must.body = object(
        {{"UnprocessedItems", "{}"},
         {"ConsumedCapacity", array_if_any(json_of_capacities(totals.capacities, totals.detail))},
         {"ItemCollectionMetrics", when(!totals.metrics.empty(), json_of_metrics(totals))}});
  });
}

void write_statements(Client& client) {
  std::vector<Write> writes;
  Texts statements;
  for (const ItemName& name : draw_items(client, 3)) {
    if (!client.account().tables.contains(name.table)) return;
    statements.push_back(json_of_write(
        client.dice(),
        writes.emplace_back(draw_write(client, name, "Put|Update|Delete", Dialect::partiql))));
  }
  Totals totals = draw_totals(client.dice(), Dialect::partiql);
  const std::string body = object(
      {{"Statements", array(statements)}, {"ReturnConsumedCapacity", text_if_any(totals.detail)}});
  client.write(dynamodb_request("BatchExecuteStatement", body), [&](Prediction& must) {
    must.has_steps();
    if (!open_tables(must, writes)) return;
    Texts answers;
    for (const Write& write : writes) {
      const Effect effect = effect_of(must.account, write);
      if (effect.failure.empty()) commit(must.account, write, effect, totals);
      answers.push_back(
          object({{"TableName", quote(write.name.table)},
                  {"Error", when(!effect.failure.empty(), json_of_reason(write, effect))}}));
    }
    must.body = object(
        {{"Responses", array(answers)},
         {"ConsumedCapacity", when(!totals.detail.empty(),
                                   array(json_of_capacities(totals.capacities, totals.detail)))}});
  });
}

void predict_transaction(Prediction& must, const std::vector<Write>& writes,
                         const std::string& token, Totals totals) {
  constexpr std::int64_t kTokenLife = 600;
  Account& account = must.account;
  if (!open_tables(must, writes)) return;
  const Token earlier = account.tokens[token];
  const bool is_repeated = !token.empty() && earlier.end > account.now;
  if (must.refuse_if(is_repeated && earlier.request != must.request.body,
                     "400 IdempotentParameterMismatchException"))
    return;
  Texts reasons;
  for (const Write& write : writes) {
    const Effect effect = effect_of(account, write);
    reasons.push_back(json_of_reason(write, effect));
    must.refuse_if(!is_repeated && !effect.failure.empty(), "400 TransactionCanceledException");
  }
  if (must.is_refused()) {
    must.body = object(
        {{"__type", kAnyJson}, {"Message", kAnyJson}, {"CancellationReasons", array(reasons)}});
    return;
  }
  for (const Write& write : writes) {
    if (is_repeated) {
      totals.capacities[write.name.table][""] +=
          halves_to_read(bytes_of_item(find_item(account, write.name)), true);
    } else {
      commit(account, write, effect_of(account, write), totals);
      account.tokens[token] = {must.request.body, account.now + kTokenLife};
    }
  }
  must.body = object(
      {{"Responses", when(writes[0].dialect == Dialect::partiql, "[]")},
       {"ConsumedCapacity", array_if_any(json_of_capacities(totals.capacities, totals.detail,
                                                            is_repeated ? "Read" : "Write"))},
       {"ItemCollectionMetrics",
        when(!totals.wants_metrics.empty(), is_repeated ? kAnyJson : json_of_metrics(totals))}});
}

void write_transaction(Client& client) {
  Dice& dice = client.dice();
  const bool has_statements = dice.one_in(3);
  std::vector<Write> writes;
  Texts actions;
  for (const ItemName& name : draw_items(client, 1 + dice.below(3))) {
    Write& write =
        writes.emplace_back(draw_write(client, name, "Put|Put|Update|Delete|ConditionCheck",
                                       has_statements ? Dialect::partiql : Dialect::expressions));
    // This makes the request differ from all others that had its token.
    if (write.verb == "Put") write.item.put("mark", {"S", client.unique_text()});
    const std::string action = json_of_write(dice, write);
    actions.push_back(has_statements ? action : object({{write.verb, action}}));
  }
  const std::string token = when(writes[0].verb == "Put", client.name(dice.one_of("x|y|z")));
  const Totals totals = draw_totals(dice, writes[0].dialect);
  const Request request = dynamodb_request(
      has_statements ? "ExecuteTransaction" : "TransactWriteItems",
      object({{has_statements ? "TransactStatements" : "TransactItems", array(actions)},
              {"ClientRequestToken", text_if_any(token)},
              {"ReturnConsumedCapacity", text_if_any(totals.detail)},
              {"ReturnItemCollectionMetrics", text_if_any(totals.wants_metrics)}}));
  do {
    client.write(request,
                 [&](Prediction& must) { predict_transaction(must, writes, token, totals); });
  } while (dice.one_in(4));
}

constexpr Operation kWriteOperations[] = {
    {write_item, 80}, {write_batch, 3}, {write_statements, 4}, {write_transaction, 14}};

}  // namespace

Operations write_operations() {
  return kWriteOperations;
}

}  // namespace keelson::scenarios::requests
