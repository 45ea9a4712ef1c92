// Tested by tests/core/dynamodb/rights_test.cc.
#include "core/dynamodb/accounts.h"

#include <boost/json.hpp>
#include <string>

#include "core/aws/account.h"
#include "core/dynamodb/partiql/partiql_statement.h"

namespace keelson::api::dynamodb {

namespace {

Outcome<void> check_account_of(std::string_view name) {
  if (!other_account_of_arn(name)) return {};
  return Refusal{ErrorType::access_denied,
                 std::string(name) + " belongs to another account. This cluster has only " +
                     std::string(kOwnAccount) + "."};
}

// Checks the request itself, one of its statements, or one action of a transaction.
Outcome<void> check_names_in(const Members& part) {
  for (const auto& member : part.json()) {
    const std::string_view name(member.key().data(), member.key().size());
    const boost::json::string* const string = member.value().if_string();
    if (string == nullptr) continue;
    const std::string_view text(string->data(), string->size());
    if (name.ends_with("TableName") || name.ends_with("Arn") || name == "ShardIterator") {
      TRY(check_account_of(text));
    } else if (name == "Statement" && text.contains("arn:")) {
      if (const auto parsed = read_statement(part)) TRY(check_account_of(parsed->table_as_written));
    }
  }
  return {};
}

Outcome<void> check_transact_item(const Members& item) {
  for (const std::string_view kind : {"ConditionCheck", "Delete", "Get", "Put", "Update"}) {
    if (const auto action = item.object(kind); action && *action) TRY(check_names_in(**action));
  }
  return {};
}

}  // namespace

Outcome<void> refuse_other_accounts(const Members& request) {
  TRY(check_names_in(request));
  if (const auto tables = request.object("RequestItems"); tables && *tables) {
    for (const auto& entry : (*tables)->json()) {
      TRY(check_account_of({entry.key().data(), entry.key().size()}));
    }
  }
  for (const std::string_view list : {"Statements", "TransactStatements", "TransactItems"}) {
    const auto parts = request.objects(list);
    if (!parts) continue;
    for (const Members& part : *parts) {
      TRY(list == "TransactItems" ? check_transact_item(part) : check_names_in(part));
    }
  }
  return {};
}

}  // namespace keelson::api::dynamodb
