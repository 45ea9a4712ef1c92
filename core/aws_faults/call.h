// Call: a request to one of the services, parsed as far as faults and reports need it.
#pragma once

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/http/http.h"

namespace keelson::aws_faults {

// A request for another service, or one that cannot be parsed, is `other` and meets no fault.
enum class Service : std::uint8_t { s3, dynamodb, sqs, sns, other };

struct Call {
  api::HttpRequest http;
  std::string client = {};  // The host that sent it.
  Service service = Service::other;
  std::string operation = {};  // "CopyObject".
  std::string resource = {};   // "bucket/key", or the name of a table, a queue or a topic.
  std::string detail = {};     // For people: the source of a copy, or the keys that it names.
  bool is_write = false;
  bool is_conditional = false;  // It is a write that depends on the state of its object or item.
  bool only_selects = false;    // It is a batch or a transaction of PartiQL that writes nothing.
  bool speaks_json = false;
  std::vector<api::QueryParameter> parameters = {};  // From the query and from a form.
  // For DynamoDB and SQS: the request as a JSON object, whichever protocol the client speaks.
  std::string document = {};
  std::string region = {};  // Empty if the request names none, or a made-up one such as "local".

  bool is(std::string_view name) const { return operation == name; }
  bool is_on_fifo() const { return resource.ends_with(".fifo"); }
  bool is_partiql() const { return operation.find("Execute") != std::string::npos; }
  bool is_transaction() const { return operation.find("Transact") != std::string::npos; }
  bool is_on_items() const {
    return operation.find("Item") != std::string::npos || is_partiql() || is("Query") || is("Scan");
  }
  bool creates_or_deletes_resource() const;
  // Returns an empty text if there is no such parameter.
  std::string_view parameter(std::string_view name) const;
  // Returns "CopyObject photos/a to photos/z".
  std::string label() const;
};

// A host below one of `s3_domains` names a bucket. Each of S3's own domains, such as
// "s3.dualstack.eu-west-1.amazonaws.com", is replaced with this one.
inline constexpr const char* kS3Domain = "s3.amazonaws.com";
Call parse_call(const api::HttpRequest& request, const std::vector<std::string>& s3_domains);

// These read JSON that a client may have got wrong. What is missing or of another type is empty.
boost::json::object object_of(std::string_view text);
const boost::json::object& object_in(const boost::json::value& owner, std::string_view name);
const boost::json::array& array_in(const boost::json::value& owner, std::string_view name);
std::string text_in(const boost::json::value& owner, std::string_view name);
// A number may also be written as a text, as in forms and in the attributes of queues.
std::int64_t number_in(const boost::json::value& owner, std::string_view name,
                       std::int64_t otherwise);
bool has_member(const boost::json::value& owner, std::string_view name);

// True if the member Statement is a SELECT.
bool is_select(const boost::json::value& statement);

// Returns the keys in the body of a DeleteObjects.
std::vector<std::string> keys_to_delete(const Call& call);

// Returns the name of a table, which a request may give as an ARN.
std::string table_name(std::string_view name_or_arn);

}  // namespace keelson::aws_faults
