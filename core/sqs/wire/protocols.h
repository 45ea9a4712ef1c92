// The two protocols of SQS, as pure functions. A request of the query protocol becomes the JSON
// object that the same request of the JSON protocol is, and so each action is written once, for
// that object, and answers with another one, which is written as JSON or as XML.
//
//   Entries -> SendMessageBatchRequestEntry.1.Id=a&SendMessageBatchRequestEntry.1.MessageBody=b
//   Entries [] -> Entries=
//   Attributes {"DelaySeconds":"5"} -> Attribute.1.Name=DelaySeconds&Attribute.1.Value=5
//
// Lists and maps may come with any numbers, and are in their order; one element may go without, as
// "AttributeName=All". What the service does not know is ignored by those who read the object, and
// so are names that no parameter can have. Numbers stay as they were written (Members::integer()).
#pragma once

#include <boost/json/fwd.hpp>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/http/http.h"
#include "core/sqs/wire/refusal.h"
#include "core/sqs/wire/repeated.h"

namespace keelson::api::sqs {

// The request that a form, or a query, says. Errors: MissingParameter: an element of a map without
// its name.
Outcome<boost::json::value> request_of_form(const std::vector<QueryParameter>& parameters,
                                            std::span<const Repeated> lists = kRepeated);

// The document that answers `action` with this result; nullptr: it has none of its own.
std::string to_xml(std::string_view action, const boost::json::object* result,
                   std::string_view request_id);

// The result without what is empty.
std::string to_json(const boost::json::object& result);

}  // namespace keelson::api::sqs
