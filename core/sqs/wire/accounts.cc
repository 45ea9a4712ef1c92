// Tested by tests/core/sqs/rights_test.cc and tests/core/events/permissions_test.cc.
#include "core/sqs/wire/accounts.h"

#include <boost/json.hpp>
#include <string>

#include "core/aws/account.h"
#include "core/http/http.h"
#include "core/http/json.h"

namespace keelson::api::sqs {

namespace {

struct ArnParameter {
  std::string_view name;
  ErrorType error;
};
constexpr ArnParameter kArnParameters[] = {
    {"SourceArn", ErrorType::resource_not_found},
    {"DestinationArn", ErrorType::resource_not_found},
    {"TopicArn", ErrorType::access_denied},
    {"TargetArn", ErrorType::access_denied},
    {"ResourceArn", ErrorType::access_denied},
    {"SubscriptionArn", ErrorType::access_denied},
    {"Endpoint", ErrorType::invalid_parameter_value},
};

Refusal of_other_account(ErrorType error, std::string_view parameter, std::string_view account) {
  return {error, std::string(parameter) + " names the account " + percent_encode(account) +
                     ", but this cluster has only " + std::string(kOwnAccount) + "."};
}

// The action refuses a parameter of the wrong type.
std::string text_or_nothing(const Members& request, std::string_view name) {
  auto text = request.text(name);
  return text && *text ? **std::move(text) : std::string();
}

// Checks every text in a JSON value.
Outcome<void> check_arns_in(const boost::json::value& value, std::string_view attribute) {
  if (const auto* const text = value.if_string()) {
    const auto account = other_account_of_arn(std::string_view(text->data(), text->size()));
    if (account) return of_other_account(ErrorType::invalid_parameter_value, attribute, *account);
  } else if (const auto* const list = value.if_array()) {
    for (const auto& element : *list) TRY(check_arns_in(element, attribute));
  } else if (const auto* const object = value.if_object()) {
    for (const auto& member : *object) TRY(check_arns_in(member.value(), attribute));
  }
  return {};
}

// A policy may name other accounts, where they match nothing.
Outcome<void> check_redrive_attribute(std::string_view name, std::string_view document) {
  if (name != "RedrivePolicy" && name != "RedriveAllowPolicy") return {};
  const auto parsed = parse_json(document);
  return parsed ? check_arns_in(*parsed, name) : Outcome<void>();
}

}  // namespace

Outcome<void> refuse_other_accounts(const Members& request, std::string_view path) {
  const std::string url = text_or_nothing(request, "QueueUrl");
  for (const std::string_view each : {std::string_view(url), path}) {
    if (const auto account = other_account_of_url(each)) {
      return of_other_account(ErrorType::queue_does_not_exist, "The queue's URL", *account);
    }
  }
  for (const auto& [name, error] : kArnParameters) {
    const std::string arn = text_or_nothing(request, name);
    if (const auto account = other_account_of_arn(arn)) {
      return of_other_account(error, name, *account);
    }
  }
  if (const auto attributes = request.text_map("Attributes")) {
    for (const auto& [name, value] : *attributes) TRY(check_redrive_attribute(name, value));
  }
  return check_redrive_attribute(text_or_nothing(request, "AttributeName"),
                                 text_or_nothing(request, "AttributeValue"));
}

}  // namespace keelson::api::sqs
