// Tested by tests/core/s3/tags_test.cc and tests/core/s3/resource_tags_test.cc.
#include "core/s3/buckets/tags.h"

#include <algorithm>
#include <set>

#include "core/aws/characters.h"
#include "core/s3/buckets/buckets.h"
#include "core/s3/store/versions.h"
#include "core/s3/wire/api_table.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::s3 {

namespace {

constexpr std::size_t kTagsOfObjectMax = 10;
constexpr std::size_t kTagsOfBucketMax = 50;
constexpr std::size_t kNameCharactersMax = 128;
constexpr std::size_t kValueCharactersMax = 256;

Outcome<void> check_tags(const Fields& tags, std::size_t most) {
  if (tags.size() > most) {
    return Refusal{error::bad_request,
                   (most == kTagsOfObjectMax ? "Object tags cannot be greater than "
                                             : "Bucket tag count cannot be greater than ") +
                       std::to_string(most)};
  }
  std::set<std::string_view> names;
  for (const auto& [name, value] : tags) {
    if (name.empty() || count_characters(name) > kNameCharactersMax || !is_tag_text(name)) {
      return Refusal{error::invalid_tag, "The TagKey you have provided is invalid"};
    }
    if (count_characters(value) > kValueCharactersMax || !is_tag_text(value)) {
      return Refusal{error::invalid_tag, "The TagValue you have provided is invalid"};
    }
    if (name.starts_with("aws:")) {
      return Refusal{error::invalid_tag, "Your TagKey cannot be prefixed with aws:"};
    }
    if (!names.insert(name).second) {
      return Refusal{error::invalid_tag, "Cannot provide multiple Tags with the same key"};
    }
  }
  return {};
}

Outcome<Fields> read_tags(const XmlElement& list, std::size_t most) {
  Fields tags;
  for (const XmlElement& tag : list.children) {
    if (tag.name != "Tag") continue;
    const XmlElement* const name = tag.find("Key");
    const XmlElement* const value = tag.find("Value");
    if (name == nullptr || value == nullptr) return Refusal{error::malformed_xml};
    tags.push_back({name->text, value->text});
  }
  // The client meant to send tags. An empty list would erase those that are there.
  if (tags.empty() && !list.children.empty()) return Refusal{error::malformed_xml};
  TRY(check_tags(tags, most));
  return tags;
}

Outcome<Fields> parse_tags(BytesView document, std::size_t most) {
  TRY(const XmlElement tagging, parse_document(document, "Tagging"));
  const XmlElement* const set = tagging.find("TagSet");
  if (set == nullptr) return Refusal{error::malformed_xml};
  return read_tags(*set, most);
}

HttpResponse list_tags(XmlWriter xml, std::string_view list, const Fields& tags) {
  xml.begin(list);
  for (const auto& [name, value] : tags) {
    xml.begin("Tag");
    xml.add("Key", name);
    xml.add("Value", value);
    xml.end();
  }
  xml.end();
  return xml_answer(xml);
}

HttpResponse tags_answer(const Fields& tags) {
  return list_tags(XmlWriter("Tagging", kS3Namespace), "TagSet", tags);
}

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

Answer Tags::get_of_bucket(const Call& call) {
  TRY(const FoundBucket found, context_.store.find_bucket(call.request.bucket, call.deadline()));
  if (found.record.tags.empty()) return Refusal{error::no_such_tag_set};
  return tags_answer(found.record.tags);
}

Answer Tags::put_of_bucket(const Call& call) {
  TRY(const Fields tags, parse_tags(call.body, kTagsOfBucketMax));
  TRY(change_bucket(context_, call, [&](BucketRecord& record) -> Outcome<void> {
    record.tags = tags;
    return {};
  }));
  return HttpResponse{.status = 204};
}

Answer Tags::remove_of_bucket(const Call& call) {
  TRY(change_bucket(context_, call, [](BucketRecord& record) -> Outcome<void> {
    record.tags.clear();
    return {};
  }));
  return HttpResponse{.status = 204};
}

Answer Tags::get_of_object(const Call& call) {
  TRY(const FoundVersion found, find_version(context_, call));
  HttpResponse response = tags_answer(found.record.tags);
  add_version(found, response.headers);
  return response;
}

Answer Tags::put_of_object(const Call& call) {
  TRY(const Fields tags, parse_tags(call.body, kTagsOfObjectMax));
  return change_object(call, tags, 200);
}

Answer Tags::remove_of_object(const Call& call) {
  return change_object(call, {}, 204);
}

Answer Tags::change_object(const Call& call, const Fields& tags, int status) {
  HttpResponse response{.status = status};
  TRY(const FoundVersion changed,
      change_version(context_, call, [&](ObjectRecord& record) -> Outcome<void> {
        record.tags = tags;
        return {};
      }));
  add_version(changed, response.headers);
  return response;
}

Outcome<Fields> tags_of_bucket(const XmlElement& list) {
  return read_tags(list, kTagsOfBucketMax);
}

Outcome<void> check_tags_of_bucket(const Fields& tags) {
  return check_tags(tags, kTagsOfBucketMax);
}

Outcome<Fields> tags_of_document(std::string_view document) {
  return parse_tags(document, kTagsOfObjectMax);
}

Outcome<std::string> tagging_header(std::string_view document) {
  TRY(const Fields tags, tags_of_document(document));
  std::string header;
  for (const auto& [name, value] : tags) {
    header += (header.empty() ? "" : "&") + percent_encode(name) + '=' + percent_encode(value);
  }
  return header;
}

Outcome<Fields> tags_of_header(const HttpHeaders& headers) {
  const std::string* const text = headers.find("x-amz-tagging");
  if (text == nullptr) return Fields();
  const auto parameters = parse_query(*text, /*plus_is_space=*/true);
  if (!parameters) {
    return Refusal{error::invalid_argument,
                   "The header 'x-amz-tagging' shall be encoded as UTF-8 then URLEncoded URL "
                   "query parameters without tag name duplicates."};
  }
  Fields tags;
  for (const QueryParameter& parameter : *parameters) {
    tags.push_back({parameter.name, parameter.value});
  }
  TRY(check_tags(tags, kTagsOfObjectMax));
  return tags;
}

Outcome<Fields> tags_of_copy(const HttpHeaders& headers, const Fields& of_source) {
  const std::string_view directive = headers.get("x-amz-tagging-directive");
  TRY(Fields own, tags_of_header(headers));  // Checked even if they are not used.
  if (directive == "REPLACE") return own;
  if (!directive.empty() && directive != "COPY") {
    return Refusal{error::invalid_argument, "Unknown x-amz-tagging-directive."};
  }
  // As with metadata, the source's tags are copied unless they are to be replaced: the API
  // reference has x-amz-tagging "in conjunction with" REPLACE.
  return of_source;
}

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
  return list_tags(XmlWriter("ListTagsForResourceResult", kControlNamespace), "Tags",
                   found.record.tags);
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
