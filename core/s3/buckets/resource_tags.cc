// Tested by tests/core/s3/resource_tags_test.cc.
#include "core/s3/buckets/resource_tags.h"

#include <algorithm>

#include "core/s3/buckets/buckets.h"
#include "core/s3/buckets/tags.h"
#include "core/s3/wire/headers.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::s3 {

namespace {

constexpr std::string_view kPath = "/v20180820/tags/";
constexpr std::string_view kControlNamespace = "http://awss3control.amazonaws.com/doc/2018-08-20/";

void put_tag(Fields& tags, const HttpHeaders::Field& tag) {
  const auto found = std::find_if(tags.begin(), tags.end(),
                                  [&](const auto& each) { return each.name == tag.name; });
  if (found == tags.end()) {
    tags.push_back(tag);
  } else {
    found->value = tag.value;
  }
}

}  // namespace

std::optional<std::string> tagged_resource(const HttpRequest& http) {
  if (http.headers.find("x-amz-account-id") == nullptr) return std::nullopt;
  const auto path = http.path();
  if (!path || !path->starts_with(kPath)) return std::nullopt;
  return path->substr(kPath.size());
}

Outcome<std::string> bucket_of_arn(std::string_view arn) {
  // "arn:PARTITION:s3:::BUCKET": buckets have neither a region nor an account in their ARN.
  constexpr std::string_view kOfBucket = ":s3:::";
  const std::size_t partition_end = arn.find(':', 4);
  const bool is_bucket = arn.starts_with("arn:") && partition_end != std::string_view::npos &&
                         arn.substr(partition_end).starts_with(kOfBucket);
  if (!is_bucket) return not_supported("resource", arn);
  return std::string(arn.substr(partition_end + kOfBucket.size()));
}

Answer list_tags_for_resource(const Context& context, const Call& call) {
  TRY(const FoundBucket found, context.store.find_bucket(call.request.bucket, call.deadline()));
  XmlWriter xml("ListTagsForResourceResult", kControlNamespace);
  xml.begin("Tags");
  for (const auto& [name, value] : found.record.tags) {
    xml.begin("Tag");
    xml.add("Key", name);
    xml.add("Value", value);
    xml.end();
  }
  xml.end();
  return xml_answer(xml);
}

Answer tag_resource(const Context& context, const Call& call) {
  TRY(const XmlElement root, parse_body(call, "TagResourceRequest"));
  const XmlElement* const list = root.find("Tags");
  if (list == nullptr) return Refusal{error::malformed_xml};
  TRY(const Fields added, tags_of_bucket(*list));
  TRY(change_bucket(context, call, [&](BucketRecord& record) -> Outcome<void> {
    for (const auto& tag : added) put_tag(record.tags, tag);
    return check_tags_of_bucket(record.tags);
  }));
  return HttpResponse{.status = 204};
}

Answer untag_resource(const Context& context, const Call& call) {
  if (call.request.parameter("tagKeys") == nullptr) {
    return Refusal{error::invalid_argument, "tagKeys must name the tags to remove."};
  }
  TRY(change_bucket(context, call, [&](BucketRecord& record) -> Outcome<void> {
    for (const QueryParameter& parameter : call.request.parameters) {
      if (parameter.name != "tagKeys") continue;
      std::erase_if(record.tags, [&](const auto& tag) { return tag.name == parameter.value; });
    }
    return {};
  }));
  return HttpResponse{.status = 204};
}

std::string control_error_xml(std::string_view code, std::string_view message,
                              std::string_view request_id) {
  XmlWriter xml("ErrorResponse", kControlNamespace);
  xml.begin("Error");
  xml.add("Code", code);
  xml.add("Message", message);
  xml.end();
  xml.add("RequestId", request_id);
  return xml.finish();
}

}  // namespace keelson::api::s3
