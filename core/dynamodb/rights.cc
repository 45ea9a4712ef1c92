// Tested by tests/core/dynamodb/rights_test.cc.
#include "core/dynamodb/rights.h"

#include <algorithm>
#include <boost/json.hpp>
#include <string>
#include <utility>

#include "core/dynamodb/operations/streams.h"
#include "core/dynamodb/operations/tables.h"
#include "core/dynamodb/partiql/partiql_statement.h"
#include "core/dynamodb/store/table_definition.h"

namespace keelson::api::dynamodb {

namespace {

std::string_view right_of(PartiqlStatement::Kind kind) {
  if (kind == PartiqlStatement::Kind::insert) return "PartiQLInsert";
  if (kind == PartiqlStatement::Kind::update) return "PartiQLUpdate";
  if (kind == PartiqlStatement::Kind::remove) return "PartiQLDelete";
  return "PartiQLSelect";
}

// Each public function checks one kind of request. It finds the resources with the same parsers as
// the operation, and builds their ARNs itself: another spelling of a name cannot evade a Deny.
class RightsCheck {
 public:
  RightsCheck(const access::Requester& requester, std::string_view operation,
              std::string_view region)
      : requester_(requester), operation_(operation), region_(region) {}

  Outcome<void> service(const Members&) const { return demand(operation_, "*"); }
  Outcome<void> all_tables(const Members&) const { return demand_on_table(operation_, "*"); }

  Outcome<void> table(const Members& request) const {
    TRY(const std::string name, table_name_of(request));
    return demand_on_table(operation_, name);
  }

  Outcome<void> new_table(const Members& request) const {
    TRY(const std::string name, table_name_of(request));
    TRY(const auto tags, request.objects("Tags"));
    TRY(demand_on_table(operation_, name));
    return tags.empty() ? Outcome<void>() : demand_on_table("TagResource", name);
  }

  Outcome<void> table_or_index(const Members& request) const {
    TRY(const std::string name, table_name_of(request));
    TRY(const auto index, request.text("IndexName"));
    return demand_on_table(operation_, name, index.value_or(""));
  }

  Outcome<void> resource(const Members& request) const {
    TRY(const std::string name, table_name_of(request, "ResourceArn"));
    return demand_on_table(operation_, name);
  }

  Outcome<void> batch(const Members& request) const {
    TRY(const auto tables, request.object("RequestItems"));
    if (!tables) return {};  // The operation refuses such a request.
    for (const auto& entry : tables->json()) {
      TRY(const std::string name, parse_table_name(entry.key()));
      TRY(demand_on_table(operation_, name));
    }
    return {};
  }

  // A transaction has no right of its own: "Put" needs PutItem, and so on.
  Outcome<void> transaction(const Members& request) const {
    TRY(const auto elements, request.objects("TransactItems"));
    for (const Members& element : elements) {
      for (const std::string_view kind : {"ConditionCheck", "Delete", "Get", "Put", "Update"}) {
        TRY(const auto action, element.object(kind));
        if (!action) continue;
        TRY(const std::string name, table_name_of(*action));
        TRY(demand_on_table(std::string(kind) + "Item", name));
      }
    }
    return {};
  }

  // A malformed statement never runs. The operation reports it, in a batch as one entry's error.
  Outcome<void> statement(const Members& request) const {
    const auto parsed = read_statement(request);
    if (!parsed) return {};
    return demand_on_table(right_of(parsed->kind), parsed->table, parsed->index);
  }

  Outcome<void> statements(const Members& request) const {
    const bool is_transaction = operation_ == "ExecuteTransaction";
    TRY(const auto all, request.objects(is_transaction ? "TransactStatements" : "Statements"));
    for (const Members& one : all) TRY(statement(one));
    return {};
  }

  Outcome<void> stream(const Members& request) const {
    const bool has_iterator = operation_ == "GetRecords";
    TRY(const StreamName name, has_iterator ? stream_of_iterator(request) : stream_of_arn(request));
    return demand(operation_, arn_of(name, region_));
  }

  Outcome<void> all_streams(const Members& request) const {
    StreamName name{"*", "*"};
    if (request.has("TableName")) {
      TRY(name.table, table_name_of(request));
    }
    return demand(operation_, arn_of(name, region_));
  }

 private:
  Outcome<void> demand_on_table(std::string_view action, std::string_view name,
                                const std::string& index = {}) const {
    return demand(action, table_arn(name, region_) + (index.empty() ? "" : "/index/" + index));
  }

  Outcome<void> demand(std::string_view action, const std::string& arn) const {
    access::Decision decision = requester_.may("dynamodb:" + std::string(action), arn, nullptr);
    if (decision.is_allowed) return {};
    return Refusal{ErrorType::access_denied, std::move(decision.reason)};
  }

  const access::Requester& requester_;
  const std::string_view operation_;
  const std::string_view region_;
};

struct RightsRule {
  std::string_view operation;
  Outcome<void> (RightsCheck::*check)(const Members& request) const;
};

// An operation without a row needs the right of its own name on the resource "*".
constexpr RightsRule kRightsRules[] = {
    {"BatchExecuteStatement", &RightsCheck::statements},
    {"BatchGetItem", &RightsCheck::batch},
    {"BatchWriteItem", &RightsCheck::batch},
    {"CreateTable", &RightsCheck::new_table},
    {"DeleteItem", &RightsCheck::table},
    {"DeleteTable", &RightsCheck::table},
    {"DescribeContinuousBackups", &RightsCheck::table},
    {"DescribeContributorInsights", &RightsCheck::table_or_index},
    {"DescribeKinesisStreamingDestination", &RightsCheck::table},
    {"DescribeStream", &RightsCheck::stream},
    {"DescribeTable", &RightsCheck::table},
    {"DescribeTimeToLive", &RightsCheck::table},
    {"DisableKinesisStreamingDestination", &RightsCheck::table},
    {"ExecuteStatement", &RightsCheck::statement},
    {"ExecuteTransaction", &RightsCheck::statements},
    {"GetItem", &RightsCheck::table},
    {"GetRecords", &RightsCheck::stream},
    {"GetShardIterator", &RightsCheck::stream},
    {"ListStreams", &RightsCheck::all_streams},
    {"ListTables", &RightsCheck::all_tables},
    {"ListTagsOfResource", &RightsCheck::resource},
    {"PutItem", &RightsCheck::table},
    {"Query", &RightsCheck::table_or_index},
    {"Scan", &RightsCheck::table_or_index},
    {"TagResource", &RightsCheck::resource},
    {"TransactGetItems", &RightsCheck::transaction},
    {"TransactWriteItems", &RightsCheck::transaction},
    {"UntagResource", &RightsCheck::resource},
    {"UpdateContinuousBackups", &RightsCheck::table},
    {"UpdateContributorInsights", &RightsCheck::table_or_index},
    {"UpdateItem", &RightsCheck::table},
    {"UpdateTable", &RightsCheck::table},
    {"UpdateTimeToLive", &RightsCheck::table},
};

}  // namespace

Outcome<void> authorize(const access::Requester& requester, std::string_view operation,
                        const Members& request, std::string_view region) {
  // Tables have no policies of their own, so nothing can deny root.
  if (requester.who.is_unlimited()) return {};
  const RightsCheck rights(requester, operation, region);
  const auto* const rule =
      std::find_if(std::begin(kRightsRules), std::end(kRightsRules),
                   [&](const RightsRule& one) { return one.operation == operation; });
  return rule == std::end(kRightsRules) ? rights.service(request) : (rights.*rule->check)(request);
}

}  // namespace keelson::api::dynamodb
