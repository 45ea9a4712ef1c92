// Tested by tests/scenarios/aws/test_referee.py.
#include "scenarios/aws/referee/table_status.h"

#include <fmt/format.h>

namespace keelson::scenarios::referee {

namespace {

constexpr const char* kTableDefinition = R"("TableName":"things", "BillingMode":"PAY_PER_REQUEST",
  "AttributeDefinitions":[{"AttributeName":"p","AttributeType":"S"},
    {"AttributeName":"s","AttributeType":"N"}, {"AttributeName":"v","AttributeType":"N"}],
  "KeySchema":[{"AttributeName":"p","KeyType":"HASH"}, {"AttributeName":"s","KeyType":"RANGE"}],
  "GlobalSecondaryIndexes":[{"IndexName":"by_v", "Projection":{"ProjectionType":"ALL"}, "KeySchema":
    [{"AttributeName":"p","KeyType":"HASH"}, {"AttributeName":"v","KeyType":"RANGE"}]}])";

}  // namespace

Answer TableStatus::use(std::string_view operation, const std::string& members) {
  Answer answer = client_.dynamodb(operation, members);
  if (client_.allow(answer.says("ResourceNotFound"), "a new table cannot be used yet")) {
    client_.require(may_be("CREATING"), "a table that was active stays usable");
    answer.kind = Answer::Kind::refused;
  }
  if (answer.is_ok() && status_ == "CREATING") status_.clear();
  return answer;
}

void TableStatus::describe() {
  const Answer answer = client_.dynamodb("DescribeTable", kOnTable);
  if (!answer.is_definite()) return;
  const auto shows = [&](const char* status) {
    return answer.says(fmt::format(R"("TableStatus":"{}")", status));
  };
  const bool is_missing = answer.says("ResourceNotFound");
  if (exists_ ? shows("ACTIVE") : is_missing) return status_.clear();
  const bool is_allowed =
      client_.allow(is_missing && may_be("CREATING"), "a new table is not described yet") ||
      client_.allow(shows("CREATING") && may_be("CREATING"), "a table is CREATING") ||
      client_.allow(shows("UPDATING") && may_be("UPDATING"), "a table is UPDATING") ||
      client_.allow(shows("DELETING") && may_be("DELETING"), "a table is DELETING");
  client_.require(is_allowed, "a table's status settles, and does not go back");
}

void TableStatus::update() {
  const Answer answer = client_.dynamodb(
      "UpdateTable", fmt::format(R"({},"DeletionProtectionEnabled":false)", kOnTable));
  if (!is_in_use(answer) && client_.succeeded(answer)) begin("UPDATING");
  describe();
}

bool TableStatus::remove() {
  const Answer answer = client_.dynamodb("DeleteTable", kOnTable);
  if (is_in_use(answer) || answer.kind == Answer::Kind::refused) return false;
  if (!client_.succeeded(answer)) {
    client_.sleep(kLateWithin);
    client_.use_true_address();
    client_.dynamodb("DeleteTable", kOnTable);
  }
  exists_ = false;
  begin("DELETING");
  describe();
  return true;
}

void TableStatus::create() {
  const Answer answer = client_.dynamodb("CreateTable", kTableDefinition);
  if (is_in_use(answer) || !client_.succeeded(answer)) {
    if (answer.kind == Answer::Kind::unknown) client_.sleep(kLateWithin);
    client_.use_true_address();
    client_.dynamodb("CreateTable", kTableDefinition);
  }
  exists_ = true;
  begin("CREATING");
  if (client_.roll(2) == 1) describe();
}

void TableStatus::begin(std::string status) {
  status_ = client_.has_faults() ? std::move(status) : "";
  settled_by_ = client_.now() + kSettledWithin;
}

bool TableStatus::may_be(std::string_view status) const {
  return !status.empty() && status_ == status && client_.step_began() < settled_by_;
}

bool TableStatus::is_in_use(const Answer& answer) {
  if (!client_.allow(answer.says("ResourceInUse"), "a table is in use")) return false;
  client_.require(may_be(status_), "only a table that changes is in use");
  return true;
}

}  // namespace keelson::scenarios::referee
