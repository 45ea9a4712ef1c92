// Refusal: why a request is not carried out, as DynamoDB says it. Its functions are the one list of
// the errors that clients can meet.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "core/base/result.h"

namespace keelson::api {

struct StoreFailure;

}  // namespace keelson::api

namespace keelson::api::dynamodb {

enum class ErrorType {
  // com.amazonaws.dynamodb.v20120810
  conditional_check_failed,
  duplicate_item,
  expired_iterator,
  idempotent_parameter_mismatch,
  internal_server_error,
  item_collection_size_limit_exceeded,
  limit_exceeded,
  resource_in_use,
  resource_not_found,
  table_not_found,
  transaction_canceled,
  transaction_conflict,
  transaction_in_progress,
  trimmed_data_access,
  // com.amazon.coral.…
  access_denied,
  expired_token,
  invalid_signature,
  missing_authentication_token,
  serialization,
  service_unavailable,
  throttling,
  unknown_operation,
  unrecognized_client,
  validation,
};

struct Refusal {
  static Refusal of(const StoreFailure& failure);
  bool says_unknown() const { return type == ErrorType::internal_server_error; }

  ErrorType type;
  std::string message;
  // More members of the answer, as JSON behind a comma: `,"Item":{…}`.
  std::string members = {};
};

template <typename T>
using Outcome = Result<T, Refusal>;

inline Refusal validation(std::string message) {
  return {ErrorType::validation, std::move(message)};
}
// What most rules about several members together begin with.
inline Refusal invalid_values(std::string_view what) {
  return validation("One or more parameter values were invalid: " + std::string(what));
}
inline Refusal nested_too_deeply() {
  return validation("Nesting Levels have exceeded supported limits");
}
inline Refusal serialization(std::string message) {
  return {ErrorType::serialization, std::move(message)};
}
// Clients compare the texts of a table that is not there, and each kind of operation has its own:
// those on items this one,
inline Refusal resource_not_found() {
  return {ErrorType::resource_not_found, "Requested resource not found"};
}
// those on tables, and on their tags, one that names what was asked for: "Table: music",
// "ResourceArn: arn:aws:…",
inline Refusal resource_not_found(std::string_view resource) {
  return {ErrorType::resource_not_found,
          "Requested resource not found: " + std::string(resource) + " not found"};
}
// and those on continuous backups another type.
inline Refusal table_not_found(std::string_view table) {
  return {ErrorType::table_not_found, "Table not found: " + std::string(table)};
}
inline Refusal internal_error(std::string message) {
  return {ErrorType::internal_server_error, std::move(message)};
}
// For what DynamoDB has and this node does not.
inline Refusal not_offered(std::string_view what) {
  return validation(std::string(what) + " is not supported here. Nothing was changed.");
}

// The HTTP status, and the value of __type.
int status_of(ErrorType type);
std::string wire_name_of(ErrorType type);

// The body of the answer.
std::string body_of(const Refusal& refusal);

}  // namespace keelson::api::dynamodb
