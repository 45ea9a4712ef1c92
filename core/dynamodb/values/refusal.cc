// Tested by tests/core/dynamodb/dynamodb_adapter_test.cc.
#include "core/dynamodb/values/refusal.h"

#include <algorithm>

#include "core/aws/service_store.h"
#include "core/base/check.h"
#include "core/http/json.h"

namespace keelson::api::dynamodb {

namespace {

constexpr std::string_view kDynamoDb = "com.amazonaws.dynamodb.v20120810#";
constexpr std::string_view kService = "com.amazon.coral.service#";
constexpr std::string_view kAvailability = "com.amazon.coral.availability#";
constexpr std::string_view kValidate = "com.amazon.coral.validate#";

struct ErrorRow {
  ErrorType type;
  std::string_view space;
  std::string_view name;
};
constexpr ErrorRow kErrors[] = {
    {ErrorType::conditional_check_failed, kDynamoDb, "ConditionalCheckFailedException"},
    {ErrorType::duplicate_item, kDynamoDb, "DuplicateItemException"},
    {ErrorType::expired_iterator, kDynamoDb, "ExpiredIteratorException"},
    {ErrorType::idempotent_parameter_mismatch, kDynamoDb, "IdempotentParameterMismatchException"},
    {ErrorType::internal_server_error, kDynamoDb, "InternalServerError"},
    {ErrorType::item_collection_size_limit_exceeded, kDynamoDb,
     "ItemCollectionSizeLimitExceededException"},
    {ErrorType::limit_exceeded, kDynamoDb, "LimitExceededException"},
    {ErrorType::resource_in_use, kDynamoDb, "ResourceInUseException"},
    {ErrorType::resource_not_found, kDynamoDb, "ResourceNotFoundException"},
    {ErrorType::table_not_found, kDynamoDb, "TableNotFoundException"},
    {ErrorType::transaction_canceled, kDynamoDb, "TransactionCanceledException"},
    {ErrorType::transaction_conflict, kDynamoDb, "TransactionConflictException"},
    {ErrorType::transaction_in_progress, kDynamoDb, "TransactionInProgressException"},
    {ErrorType::trimmed_data_access, kDynamoDb, "TrimmedDataAccessException"},
    {ErrorType::access_denied, kService, "AccessDeniedException"},
    {ErrorType::expired_token, kService, "ExpiredTokenException"},
    {ErrorType::invalid_signature, kService, "InvalidSignatureException"},
    {ErrorType::missing_authentication_token, kService, "MissingAuthenticationTokenException"},
    {ErrorType::serialization, kService, "SerializationException"},
    {ErrorType::service_unavailable, kService, "ServiceUnavailableException"},
    {ErrorType::throttling, kAvailability, "ThrottlingException"},
    {ErrorType::unknown_operation, kService, "UnknownOperationException"},
    {ErrorType::unrecognized_client, kService, "UnrecognizedClientException"},
    {ErrorType::validation, kValidate, "ValidationException"},
};

// These have "Message" in DynamoDB's model; every other error has "message".
bool has_capital_message(ErrorType type) {
  return type == ErrorType::transaction_canceled || type == ErrorType::transaction_in_progress ||
         type == ErrorType::idempotent_parameter_mismatch;
}

}  // namespace

Refusal Refusal::of(const StoreFailure& failure) {
  switch (failure.kind) {
    case StoreFailure::Kind::nothing_done:
      return {ErrorType::throttling, failure.message()};
    case StoreFailure::Kind::too_large:
      return validation(failure.message());
    case StoreFailure::Kind::damaged:
    case StoreFailure::Kind::unknown:
      return internal_error(failure.message());
  }
  CHECK(false);
  return internal_error({});
}

int status_of(ErrorType type) {
  if (type == ErrorType::service_unavailable) return 503;
  return type == ErrorType::internal_server_error ? 500 : 400;
}

std::string wire_name_of(ErrorType type) {
  const auto row = std::find_if(std::begin(kErrors), std::end(kErrors),
                                [type](const ErrorRow& one) { return one.type == type; });
  CHECK(row != std::end(kErrors));
  return std::string(row->space) + std::string(row->name);
}

std::string body_of(const Refusal& refusal) {
  const std::string_view member = has_capital_message(refusal.type) ? "Message" : "message";
  return "{\"__type\":" + json_quote(wire_name_of(refusal.type)) + "," + json_quote(member) + ":" +
         json_quote(refusal.message) + refusal.members + "}";
}

}  // namespace keelson::api::dynamodb
