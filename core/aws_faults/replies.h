// The replies that the layer makes or changes, each in the protocol that the client speaks.
#pragma once

#include <boost/json/fwd.hpp>
#include <string_view>
#include <vector>

#include "core/aws_faults/call.h"
#include "core/http/xml.h"

namespace keelson::aws_faults {

inline constexpr std::string_view kRequestId = "KEELSON0FAULT0ID";
inline constexpr std::string_view kTryAgainMessage =
    "We encountered an internal error. Please try again.";

inline constexpr std::string_view kSnsNamespace = "http://sns.amazonaws.com/doc/2010-03-31/";

std::string document_of(const api::XmlElement& root, std::string_view xmlns);
// Adds the child if there is none of that name.
void set_child(api::XmlElement& parent, const std::string& name, std::string text);

// REQUIRES, for all of these: the call is for one of the four services.
api::HttpResponse error_reply(const Call& call, int status, std::string_view code,
                              std::string_view message);
api::HttpResponse internal_error_reply(const Call& call);
api::HttpResponse throttled_reply(const Call& call);
// By default boto3 does not retry these errors, so only an outage gives them.
api::HttpResponse over_quota_reply(const Call& call);

struct PassingError {
  int status;
  const char* code;
  const char* message;
};
// Returns the other errors that a correct call can get, and that the SDKs retry.
std::vector<PassingError> other_passing_errors(const Call& call);

// REQUIRES: the call is for DynamoDB or SQS.
api::HttpResponse result_reply(const Call& call, const boost::json::object& result,
                               int status = 200);
// Translates the node's JSON reply, if the client speaks the query protocol of SQS.
api::HttpResponse in_protocol_of(const Call& call, api::HttpResponse reply);

// True if the node has refused the call because it lacks the operation, a feature or the service.
bool says_unsupported(const api::HttpResponse& reply);

}  // namespace keelson::aws_faults
