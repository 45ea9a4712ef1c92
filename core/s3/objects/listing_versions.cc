// Versions are listed by their places (versions.h), and objects from before versioning was switched
// on, which have none, by their object rows. These are read first: one that gets a place in between
// is found there. Tested by tests/core/s3/listing_versions_test.cc.
#include "core/s3/objects/listing_versions.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "core/http/date.h"
#include "core/s3/store/versions.h"
#include "core/s3/wire/page.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::s3 {

namespace {

constexpr std::size_t kVersionsOnPage = 1000;

struct Asked {
  NameFilter filter;
  NameEncoding encoding;
  std::size_t limit;
  std::string key_marker;
  std::string version_marker;
  // Where the page begins. Positions are the keys of places without what all of a bucket begin
  // with.
  std::string from = {};
  std::string begun_key = {};  // Of which the page before has shown a newer version.
};

struct Entry {
  std::string name;  // A key, or a common prefix.
  std::string position;
  ObjectHead head = {};
  bool is_prefix = false;
  bool has_place = false;
  bool is_latest = false;
};

// The place of the version "null"; 0 if there is none.
Outcome<std::uint64_t> place_of_null(const Context& context, const Call& call,
                                     const std::string& key) {
  const std::string& bucket = call.request.bucket;
  TRY(const auto found,
      context.store.get({object_record_key(bucket, key), version_record_key(bucket, key, {})},
                        call.deadline()));
  for (const auto& row : found) {
    if (!row) continue;
    TRY(const ObjectHead head, decode_record<ObjectHead>(row->value));
    if (head.write.empty()) return head.place;
  }
  return std::uint64_t{0};
}

std::string position_of(const std::string& bucket, const std::string& key, std::uint64_t place) {
  return place_key(bucket, key, place).substr(place_key_prefix(bucket).size());
}

Outcome<Asked> parse(const Context& context, const Call& call) {
  const Request& request = call.request;
  TRY(const std::size_t limit, page_limit(request, "max-keys", kVersionsOnPage));
  TRY(const NameEncoding encoding, NameEncoding::of(request));
  TRY(NameFilter filter, NameFilter::of(request));
  Asked asked{std::move(filter), encoding, limit, std::string(request.get("key-marker")),
              std::string(request.get("version-id-marker"))};
  TRY(check_key(asked.key_marker));
  asked.from = asked.filter.behind_marker(asked.key_marker);
  // The positions of a key's versions begin with the key and a NUL, and the marker passes them all.
  if (asked.from == behind(asked.key_marker)) asked.from = kv::end_of(asked.from);
  if (asked.version_marker.empty()) return asked;
  if (asked.key_marker.empty()) {
    return Refusal{error::invalid_argument,
                   "A version-id marker cannot be specified without a key marker."};
  }
  const auto marker = VersionId::parse(asked.version_marker);
  if (!marker) return Refusal{error::invalid_argument, "Invalid version id specified"};
  if (!asked.filter.common_prefix(asked.key_marker).empty()) return asked;
  std::uint64_t place = marker->place;
  if (marker->write.empty()) {
    TRY(place, place_of_null(context, call, asked.key_marker));
  }
  asked.from = behind(position_of(request.bucket, asked.key_marker, place));
  asked.begun_key = asked.key_marker;
  return asked;
}

// The rows of one of the two kinds, up to where they were read.
struct Rows {
  std::vector<Entry> entries;
  std::optional<std::string> covered_to;  // Nothing: to the end.
};

Outcome<Rows> read_rows(const Context& context, const Call& call, const Asked& asked,
                        bool has_places) {
  const std::string& bucket = call.request.bucket;
  const Bytes root = has_places ? place_key_prefix(bucket) : object_record_prefix(bucket);
  const kv::KeyRange range = has_places ? all_places(bucket, asked.filter.prefix)
                                        : object_records(bucket, asked.filter.prefix);
  kv::ScanRequest scan{.from = std::max(range.from, root + asked.from),
                       .to = range.to,
                       .rows_limit = asked.limit + 1,
                       .value_octets = ObjectHead::kBytesMax};
  if (!asked.filter.delimiter.empty()) {
    scan.folding = kv::Folding{range.from.size(), asked.filter.delimiter};
  }
  Rows rows;
  if (scan.from >= range.to) return rows;
  TRY(const kv::ScanReply reply, context.store.scan_around_lost(scan, call.deadline()));
  if (reply.covered_to != range.to) {
    rows.covered_to = reply.covered_to.substr(root.size());
    // Up to an object and with it: its position begins with its key, too, and is behind that.
    if (!has_places && rows.covered_to->ends_with('\0')) rows.covered_to->back() = '\1';
  }
  for (const kv::ScannedRow& row : reply.rows) {
    Entry entry{.name = row.key.substr(root.size()), .position = {}, .has_place = has_places};
    entry.position = entry.name;
    entry.is_prefix = row.is_folded;
    if (!row.is_folded) {
      TRY(entry.head,
          is_lost_row(row.value) ? ObjectHead() : decode_record<ObjectHead>(row.value.value));
      if (has_places) {
        entry.name.resize(entry.name.find('\0'));
      } else if (entry.head.place > 0) {
        continue;
      } else {
        entry.position = position_of(bucket, entry.name, 0);
      }
    }
    rows.entries.push_back(std::move(entry));
  }
  return rows;
}

// Up to one entry more than the page has room for.
Outcome<std::vector<Entry>> find_entries(const Context& context, const Call& call, Asked asked) {
  std::vector<Entry> found;
  std::string last_key = asked.begun_key;
  const auto add = [&](Entry entry) {
    const bool is_known = entry.is_prefix ? !found.empty() && found.back().is_prefix &&
                                                found.back().name == entry.name
                                          // It has got a place meanwhile.
                                          : !entry.has_place && entry.name == last_key;
    if (is_known || found.size() > asked.limit) return;
    if (!entry.is_prefix) {
      entry.is_latest = entry.name != last_key;
      last_key = entry.name;
    }
    found.push_back(std::move(entry));
  };
  while (asked.limit > 0 && found.size() <= asked.limit) {
    TRY(Rows objects, read_rows(context, call, asked, /*has_places=*/false));
    TRY(Rows places, read_rows(context, call, asked, /*has_places=*/true));
    std::optional<std::string> covered_to = places.covered_to;
    if (objects.covered_to && (!covered_to || *objects.covered_to < *covered_to)) {
      covered_to = objects.covered_to;
    }
    std::vector<Entry> all = std::move(places.entries);
    std::move(objects.entries.begin(), objects.entries.end(), std::back_inserter(all));
    std::stable_sort(all.begin(), all.end(),
                     [](const Entry& a, const Entry& b) { return a.position < b.position; });
    for (Entry& entry : all) {
      if (!covered_to || entry.position < *covered_to) add(std::move(entry));
    }
    if (!covered_to) break;
    asked.from = *std::move(covered_to);
  }
  return found;
}

// The marker behind this version. One that says "null" would lose its place when that version is
// replaced.
std::string marker_of(const Entry& entry) {
  VersionId id = VersionId::of(entry.head);
  if (entry.has_place && id.write.empty()) id.write = Bytes(kIdBytes, '\0');
  return id.text();
}

void add_entry(XmlWriter& xml, const Asked& asked, const Entry& entry) {
  const ObjectHead& head = entry.head;
  xml.begin(head.is_marker ? "DeleteMarker" : "Version");
  xml.add("Key", asked.encoding(entry.name));
  xml.add("VersionId", VersionId::of(head).text());
  xml.add("IsLatest", entry.is_latest ? "true" : "false");
  xml.add("LastModified", iso_date(head.modified_ms));
  if (!head.is_marker) {
    xml.add("ETag", head.quoted_etag());
    if (!head.checksum_algorithm.empty()) xml.add("ChecksumAlgorithm", head.checksum_algorithm);
    if (!head.checksum_type.empty()) xml.add("ChecksumType", head.checksum_type);
    xml.add("Size", std::to_string(head.size));
    xml.add("StorageClass", head.storage_class);
  }
  add_owner(xml);
  xml.end();
}

}  // namespace

Answer list_object_versions(const Context& context, const Call& call) {
  if (!is_valid_bucket_name(call.request.bucket)) return Refusal{error::invalid_bucket_name};
  const Outcome<Asked> parsed = parse(context, call);
  std::vector<Entry> entries;
  if (parsed) {
    TRY(entries, find_entries(context, call, *parsed));
  }
  // The record is read last, so that a RuleGuard sees a change of the rules during the scans.
  TRY(context.store.find_bucket(call.request.bucket, call.deadline()));
  TRY(const Asked& asked, parsed);
  const bool is_truncated = entries.size() > asked.limit;
  if (is_truncated) entries.resize(asked.limit);
  XmlWriter xml("ListVersionsResult", kS3Namespace);
  xml.add("Name", call.request.bucket);
  xml.add("Prefix", asked.encoding(asked.filter.prefix));
  xml.add("MaxKeys", std::to_string(asked.limit));
  if (!asked.filter.delimiter.empty()) {
    xml.add("Delimiter", asked.encoding(asked.filter.delimiter));
  }
  if (asked.encoding.is_url()) xml.add("EncodingType", "url");
  xml.add("IsTruncated", is_truncated ? "true" : "false");
  xml.add("KeyMarker", asked.encoding(asked.key_marker));
  xml.add("VersionIdMarker", asked.version_marker);
  if (is_truncated) {
    const Entry& last = entries.back();
    xml.add("NextKeyMarker", asked.encoding(last.name));
    if (!last.is_prefix) xml.add("NextVersionIdMarker", marker_of(last));
  }
  for (const Entry& entry : entries) {
    if (!entry.is_prefix) add_entry(xml, asked, entry);
  }
  for (const Entry& entry : entries) {
    if (!entry.is_prefix) continue;
    xml.begin("CommonPrefixes");
    xml.add("Prefix", asked.encoding(entry.name));
    xml.end();
  }
  return xml_answer(xml);
}

}  // namespace keelson::api::s3
