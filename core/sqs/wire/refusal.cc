// Tested by tests/core/sqs/protocols_test.cc.
#include "core/sqs/wire/refusal.h"

#include <algorithm>

#include "core/aws/service_store.h"
#include "core/aws/sigv4.h"
#include "core/base/check.h"

namespace keelson::api::sqs {

namespace {

struct ErrorRow {
  ErrorType type;
  int status;
  std::string_view json_type;
  std::string_view code;  // Many are names in the older service's name space.
};
constexpr ErrorRow kErrors[] = {
    {ErrorType::invalid_action, 400, "UnknownOperationException", "InvalidAction"},
    {ErrorType::malformed_request, 400, "SerializationException", "MalformedInput"},
    {ErrorType::missing_authentication_token, 403, "MissingAuthenticationTokenException",
     "MissingAuthenticationToken"},
    {ErrorType::invalid_client_token, 403, "UnrecognizedClientException", "InvalidClientTokenId"},
    {ErrorType::signature_does_not_match, 403, "InvalidSignatureException",
     "SignatureDoesNotMatch"},
    {ErrorType::expired_token, 400, "ExpiredTokenException", "ExpiredToken"},
    {ErrorType::access_denied, 403, "AccessDeniedException", "AccessDenied"},
    {ErrorType::not_found, 404, "InvalidAddress", "InvalidAddress"},
    {ErrorType::method_not_allowed, 405, "InvalidHttpRequest", "InvalidHttpRequest"},
    {ErrorType::invalid_attribute_name, 400, "InvalidAttributeName", "InvalidAttributeName"},
    {ErrorType::invalid_attribute_value, 400, "InvalidAttributeValue", "InvalidAttributeValue"},
    {ErrorType::invalid_message_contents, 400, "InvalidMessageContents", "InvalidMessageContents"},
    {ErrorType::invalid_parameter_value, 400, "InvalidParameterValueException",
     "InvalidParameterValue"},
    {ErrorType::missing_parameter, 400, "MissingRequiredParameterException", "MissingParameter"},
    {ErrorType::over_limit, 403, "OverLimit", "OverLimit"},
    {ErrorType::purge_in_progress, 403, "PurgeQueueInProgress",
     "AWS.SimpleQueueService.PurgeQueueInProgress"},
    {ErrorType::queue_does_not_exist, 400, "QueueDoesNotExist",
     "AWS.SimpleQueueService.NonExistentQueue"},
    {ErrorType::queue_name_exists, 400, "QueueNameExists", "QueueAlreadyExists"},
    {ErrorType::message_not_in_flight, 400, "MessageNotInflight",
     "AWS.SimpleQueueService.MessageNotInflight"},
    {ErrorType::receipt_handle_is_invalid, 404, "ReceiptHandleIsInvalid", "ReceiptHandleIsInvalid"},
    {ErrorType::resource_not_found, 404, "ResourceNotFoundException", "ResourceNotFoundException"},
    {ErrorType::unsupported_operation, 400, "UnsupportedOperation",
     "AWS.SimpleQueueService.UnsupportedOperation"},
    {ErrorType::batch_entry_ids_not_distinct, 400, "BatchEntryIdsNotDistinct",
     "AWS.SimpleQueueService.BatchEntryIdsNotDistinct"},
    {ErrorType::batch_request_too_long, 400, "BatchRequestTooLong",
     "AWS.SimpleQueueService.BatchRequestTooLong"},
    {ErrorType::empty_batch_request, 400, "EmptyBatchRequest",
     "AWS.SimpleQueueService.EmptyBatchRequest"},
    {ErrorType::invalid_batch_entry_id, 400, "InvalidBatchEntryId",
     "AWS.SimpleQueueService.InvalidBatchEntryId"},
    {ErrorType::too_many_entries_in_batch_request, 400, "TooManyEntriesInBatchRequest",
     "AWS.SimpleQueueService.TooManyEntriesInBatchRequest"},
    {ErrorType::invalid_message_attribute, 400, "", "ParameterValueInvalid"},
    {ErrorType::tag_limit_exceeded, 400, "", "TagLimitExceeded"},
    {ErrorType::validation_error, 400, "", "ValidationError"},
    {ErrorType::service_unavailable, 503, "ServiceUnavailable", "ServiceUnavailable"},
    {ErrorType::internal_failure, 500, "InternalFailure", "InternalFailure"},
};

}  // namespace

Refusal Refusal::of(const StoreFailure& failure) {
  switch (failure.kind) {
    case StoreFailure::Kind::nothing_done:
      return {ErrorType::service_unavailable, failure.message() + "."};
    case StoreFailure::Kind::too_large:
      return invalid_parameter(failure.message() + ".");
    case StoreFailure::Kind::damaged:
    case StoreFailure::Kind::unknown:
      return internal_failure(failure.message());
  }
  CHECK(false);
  return internal_failure({});
}

Refusal Refusal::of(const AuthFailure& failure) {
  switch (failure.error) {
    case AuthError::missing:
      return missing_signature();
    case AuthError::unknown_key:
    case AuthError::wrong_token:
      return {ErrorType::invalid_client_token,
              "The security token included in the request is invalid."};
    case AuthError::ended_session:
      return {ErrorType::expired_token, failure.message};
    case AuthError::store_failed:
      return {ErrorType::service_unavailable, failure.message};
    default:
      return {ErrorType::signature_does_not_match, failure.message};
  }
}

ErrorWords words_of(ErrorType type) {
  const auto row = std::find_if(std::begin(kErrors), std::end(kErrors),
                                [type](const ErrorRow& one) { return one.type == type; });
  CHECK(row != std::end(kErrors));
  return {row->status, row->json_type, std::string(row->code), row->status < 500};
}

}  // namespace keelson::api::sqs
