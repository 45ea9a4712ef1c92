// Tested by tests/core/s3/attributes_test.cc.
#include "core/s3/objects/attributes.h"

#include <algorithm>
#include <array>
#include <set>

#include "core/http/date.h"
#include "core/s3/store/object_checksum.h"
#include "core/s3/store/versions.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::s3 {

namespace {

constexpr std::array<std::string_view, 5> kAttributes = {"ETag", "Checksum", "ObjectParts",
                                                         "StorageClass", "ObjectSize"};
constexpr std::size_t kPartsShown = 1000;
constexpr std::uint64_t kIntegerMax = 0x7fffffff;

// "ETag,ObjectSize", in one field or in several.
Outcome<std::set<std::string_view>> asked_attributes(const HttpHeaders& headers) {
  std::set<std::string_view> asked;
  for (const auto& [name, value] : headers) {
    if (!equal_without_case(name, "x-amz-object-attributes")) continue;
    for (std::string_view rest = value; !rest.empty();) {
      const std::size_t end = std::min(rest.find(','), rest.size());
      const std::string_view attribute = trim(rest.substr(0, end));
      rest.remove_prefix(std::min(end + 1, rest.size()));
      if (std::find(kAttributes.begin(), kAttributes.end(), attribute) == kAttributes.end()) {
        return Refusal{error::invalid_argument, "Invalid attribute name specified."};
      }
      asked.insert(attribute);
    }
  }
  if (!asked.empty()) return asked;
  return Refusal{error::invalid_argument,
                 "x-amz-object-attributes must name what is wanted of the object."};
}

// Which parts of an object are listed: those behind the marker, up to a limit.
struct ShownParts {
  std::size_t marker = 0;
  std::size_t limit = kPartsShown;
};

Outcome<std::size_t> number_in(const HttpHeaders& headers, std::string_view name,
                               std::size_t otherwise) {
  const std::string_view text = trim(headers.get(name));
  if (text.empty()) return otherwise;
  const auto number = parse_count(text);
  if (number && *number <= kIntegerMax) return static_cast<std::size_t>(*number);
  return Refusal{error::invalid_argument,
                 "Provided " + std::string(name) + " not an integer or within integer range"};
}

Outcome<ShownParts> asked_page(const HttpHeaders& headers) {
  ShownParts page;
  TRY(page.marker, number_in(headers, "x-amz-part-number-marker", page.marker));
  TRY(page.limit, number_in(headers, "x-amz-max-parts", page.limit));
  page.limit = std::min(page.limit, kPartsShown);
  return page;
}

// Like S3, this lists the parts only if they have checksums, and otherwise gives their number.
void add_parts(const ShownParts& page, const ObjectRecord& record, XmlWriter& xml) {
  const std::size_t count = record.pieces.size();
  xml.begin("ObjectParts");
  xml.add("PartsCount", std::to_string(count));
  if (record.part_checksums.size() == count) {
    const std::size_t first = std::min(page.marker, count);
    const std::size_t end = std::min(first + page.limit, count);
    xml.add("PartNumberMarker", std::to_string(page.marker));
    xml.add("NextPartNumberMarker", std::to_string(end == first ? page.marker : end));
    xml.add("MaxParts", std::to_string(page.limit));
    xml.add("IsTruncated", page.limit > 0 && end < count ? "true" : "false");
    for (std::size_t i = first; i < end; ++i) {
      xml.begin("Part");
      xml.add("PartNumber", std::to_string(i + 1));
      xml.add("Size", std::to_string(record.pieces[i].size));
      for (const auto& [name, value] : checksum_of_part(record, i)) {
        xml.add(checksum_element(name), value);
      }
      xml.end();
    }
  }
  xml.end();
}

}  // namespace

Answer get_object_attributes(const Context& context, const Call& call) {
  TRY(const auto asked, asked_attributes(call.http.headers));
  TRY(const ShownParts page, asked_page(call.http.headers));
  TRY(const FoundVersion found, find_version(context, call));
  const ObjectRecord& record = found.record;
  XmlWriter xml("GetObjectAttributesResponse", kS3Namespace);
  if (asked.contains("ETag")) xml.add("ETag", record.head.etag);
  if (asked.contains("Checksum") && !record.checksums.empty()) {
    xml.begin("Checksum");
    add_checksums(record.checksums, xml);
    xml.end();
  }
  if (asked.contains("ObjectParts") && !record.upload.empty()) add_parts(page, record, xml);
  if (asked.contains("StorageClass")) xml.add("StorageClass", record.head.storage_class);
  if (asked.contains("ObjectSize")) xml.add("ObjectSize", std::to_string(record.head.size));
  HttpResponse response = xml_answer(xml);
  response.headers.set("Last-Modified", http_date(record.head.modified_ms));
  add_version(found, response.headers);
  return response;
}

}  // namespace keelson::api::s3
