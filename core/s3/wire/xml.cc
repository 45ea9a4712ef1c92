// Tested by tests/core/s3/buckets_test.cc.
#include "core/s3/wire/xml.h"

#include <algorithm>
#include <utility>

#include "core/s3/wire/api_table.h"

namespace keelson::api::s3 {

namespace {

// Some SDKs name the root of a document after its type in the service model, and S3 accepts that.
constexpr std::pair<std::string_view, std::string_view> kRootAliases[] = {
    {"CompleteMultipartUpload", "CompletedMultipartUpload"},
    {"CompleteMultipartUpload", "MultipartUpload"},
    {"LegalHold", "ObjectLockLegalHold"},
    {"LifecycleConfiguration", "BucketLifecycleConfiguration"},
    {"Retention", "ObjectLockRetention"}};

bool is_root(std::string_view expected, std::string_view name) {
  return name == expected || std::ranges::count(kRootAliases, std::pair(expected, name)) > 0;
}

}  // namespace

void add_owner(XmlWriter& xml, std::string_view element) {
  xml.begin(element);
  xml.add("ID", kOwner);
  xml.add("DisplayName", kOwner);
  xml.end();
}

HttpResponse xml_answer(XmlWriter& xml) {
  return {.headers = {{"Content-Type", "application/xml"}}, .body = xml.finish()};
}

Outcome<XmlElement> parse_document(BytesView text, std::string_view root) {
  auto element = parse_xml(text);
  if (!element || !is_root(root, (*element).name)) return Refusal{error::malformed_xml};
  return *std::move(element);
}

Outcome<XmlElement> parse_body(const Call& call, std::string_view root) {
  return parse_document(call.body, root);
}

Outcome<void> check_children(const XmlElement& element,
                             std::initializer_list<std::string_view> known) {
  for (const XmlElement& child : element.children) {
    const bool is_empty = child.children.empty() && trim(child.text).empty();
    if (!is_empty && std::ranges::count(known, std::string_view(child.name)) == 0) {
      return not_supported("element", child.name);
    }
  }
  return {};
}

}  // namespace keelson::api::s3
