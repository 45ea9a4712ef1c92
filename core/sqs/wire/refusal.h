// Refusal: why a request is not carried out, as SQS says it. Its functions are the one list of the
// errors that clients can meet.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "core/base/result.h"

namespace keelson::api {

struct AuthFailure;
struct StoreFailure;

}  // namespace keelson::api

namespace keelson::api::sqs {

enum class ErrorType {
  // The protocols', as nothing of a queue was asked yet.
  invalid_action,
  malformed_request,
  missing_authentication_token,
  invalid_client_token,
  signature_does_not_match,
  expired_token,
  access_denied,
  not_found,
  method_not_allowed,
  // Of requests.
  invalid_attribute_name,
  invalid_attribute_value,
  invalid_message_contents,
  invalid_parameter_value,
  missing_parameter,
  over_limit,
  purge_in_progress,
  queue_does_not_exist,
  queue_name_exists,
  message_not_in_flight,
  receipt_handle_is_invalid,
  resource_not_found,
  unsupported_operation,
  // Of batches.
  batch_entry_ids_not_distinct,
  batch_request_too_long,
  empty_batch_request,
  invalid_batch_entry_id,
  too_many_entries_in_batch_request,
  // Only topics have these.
  invalid_message_attribute,
  tag_limit_exceeded,
  validation_error,
  // Of the store: nothing was done, or nobody knows.
  service_unavailable,
  internal_failure,
};

struct Refusal {
  static Refusal of(const StoreFailure& failure);
  static Refusal of(const AuthFailure& failure);
  bool says_unknown() const { return type == ErrorType::internal_failure; }

  ErrorType type;
  std::string message;
  std::string reason = {};  // SNS repeats this part of the message inside other refusals.
};

template <typename T>
using Outcome = Result<T, Refusal>;

// How an error is said in both protocols.
struct ErrorWords {
  int status;
  std::string_view json_type;  // Behind "com.amazonaws.sqs#".
  std::string code;            // Of the query protocol, and in the header x-amzn-query-error.
  bool is_senders;             // The client's fault.
};
ErrorWords words_of(ErrorType type);

inline Refusal invalid_parameter(std::string message) {
  return {ErrorType::invalid_parameter_value, std::move(message)};
}
inline Refusal invalid_attribute_value(std::string_view name, std::string_view reason) {
  return {
      ErrorType::invalid_attribute_value,
      "Invalid value for the parameter " + std::string(name) + ". Reason: " + std::string(reason)};
}
inline Refusal missing_parameter(std::string_view name) {
  return {ErrorType::missing_parameter,
          "The request must contain the parameter " + std::string(name) + "."};
}
inline Refusal missing_signature() {
  return {ErrorType::missing_authentication_token, "Request is missing Authentication Token."};
}
inline Refusal queue_does_not_exist() {
  return {ErrorType::queue_does_not_exist, "The specified queue does not exist."};
}
inline Refusal invalid_receipt(std::string_view handle) {
  return {
      ErrorType::receipt_handle_is_invalid,
      "The input receipt handle \"" + std::string(handle) + "\" is not a valid receipt handle."};
}
inline Refusal receipt_of_another_queue(std::string_view handle) {
  return {ErrorType::receipt_handle_is_invalid,
          "The receipt handle \"" + std::string(handle) + "\" is not valid for this queue."};
}
inline Refusal internal_failure(std::string message) {
  return {ErrorType::internal_failure, std::move(message)};
}

}  // namespace keelson::api::sqs
