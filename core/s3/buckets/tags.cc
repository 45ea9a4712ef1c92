// Tested by tests/core/s3/tags_test.cc.
#include "core/s3/buckets/tags.h"

#include <set>
#include <utility>

#include "core/aws/characters.h"
#include "core/s3/buckets/buckets.h"
#include "core/s3/store/versions.h"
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

HttpResponse tags_answer(const Fields& tags) {
  XmlWriter xml("Tagging", kS3Namespace);
  xml.begin("TagSet");
  for (const auto& [name, value] : tags) {
    xml.begin("Tag");
    xml.add("Key", name);
    xml.add("Value", value);
    xml.end();
  }
  xml.end();
  return xml_answer(xml);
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

}  // namespace keelson::api::s3
