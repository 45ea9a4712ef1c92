// Tested by tests/core/s3/records_test.cc.
#include "core/s3/store/bucket_keys.h"

#include <algorithm>
#include <charconv>

#include "core/aws/keys.h"
#include "core/base/check.h"
#include "core/kv/spread.h"

namespace keelson::api::s3 {

namespace {

// What the keys of each kind begin with behind the spread.
constexpr std::string_view kAll = "s3/";
constexpr std::string_view kEntries = "s3/buckets/";
constexpr std::string_view kBucket = "s3/bucket/";
constexpr std::string_view kObjects = "s3/object/";
constexpr std::string_view kBlobs = "s3/blob/";
constexpr std::string_view kChunks = "s3/chunk/";
constexpr std::string_view kUploads = "s3/upload/";
constexpr std::string_view kCompleted = "s3/completed/";
constexpr std::string_view kParts = "s3/part/";
constexpr std::string_view kVersioningRows = "s3/versioning/";
constexpr std::string_view kLifecycleRows = "s3/lifecycle/";
constexpr std::string_view kExpiry = "s3/expiry/";
constexpr std::string_view kPlaces = "s3/place/";
constexpr std::string_view kVersions = "s3/version/";

// --- a place: three bits in each octet from 0xF8, which UTF-8 does not have, so that no delimiter
// of a listing is found in there ---

constexpr std::size_t kPlaceOctets = 16;
constexpr unsigned char kPlaceOctet = 0xF8;

void append_place(Bytes& key, std::uint64_t place) {
  CHECK(place <= kPlaceMax);
  const std::uint64_t newest_first = kPlaceMax - place;
  for (std::size_t i = kPlaceOctets; i-- > 0;) {
    key += static_cast<char>(kPlaceOctet | ((newest_first >> (3 * i)) & 7));
  }
}

std::optional<std::uint64_t> read_place(BytesView octets) {
  std::uint64_t newest_first = 0;
  for (const char c : octets) {
    const auto octet = static_cast<unsigned char>(c);
    if (octet < kPlaceOctet) return std::nullopt;
    newest_first = newest_first << 3 | (octet & 7);
  }
  return kPlaceMax - newest_first;
}

// spread kind bucket "/" rest
Bytes key_with(std::string_view kind, std::string_view bucket, BytesView rest) {
  CHECK(!bucket.contains('/'));
  return kv::spread_key(bucket, kind, bucket, BytesView("/"), rest);
}

Bytes key_of(std::string_view kind, std::string_view bucket) {
  return key_with(kind, bucket, {});
}

Bytes key_of(std::string_view kind, std::string_view bucket, BytesView id) {
  CHECK(id.size() == kIdBytes);
  return key_with(kind, bucket, id);
}

}  // namespace

std::optional<Bytes> parse_id(std::string_view hex) {
  if (hex.size() != 2 * kIdBytes) return std::nullopt;
  Bytes id;
  for (std::size_t i = 0; i < hex.size(); i += 2) {
    unsigned octet = 0;
    const auto [end, error] = std::from_chars(hex.data() + i, hex.data() + i + 2, octet, 16);
    if (error != std::errc() || end != hex.data() + i + 2) return std::nullopt;
    id.push_back(static_cast<char>(octet));
  }
  return id;
}

Bytes bucket_entry_key(std::string_view bucket) {
  return kv::spread("s3") + Bytes(kEntries) + Bytes(bucket);
}

kv::KeyRange bucket_entries() {
  return beginning_with(bucket_entry_key({}));
}

std::string bucket_of_entry(BytesView key) {
  CHECK(behind_spread(key).starts_with(kEntries));
  return Bytes(behind_spread(key).substr(kEntries.size()));
}

Bytes bucket_record_key(std::string_view bucket) {
  return kv::spread_key(bucket, kBucket, bucket);
}

Bytes policy_record_key(std::string_view bucket) {
  return key_with(kBucket, bucket, "policy");
}

Bytes denial_mark_key(std::string_view bucket) {
  return key_with(kBucket, bucket, "denials");
}

Bytes mirror_list_of(BytesView key) {
  const BytesView rest = behind_spread(key);
  if (!rest.starts_with(kBucket) && !rest.starts_with(kVersioningRows)) return {};
  const BytesView bucket = parse_bucket_key(key).bucket;
  const bool is_mirrored = key == bucket_record_key(bucket) || key == denial_mark_key(bucket) ||
                           key == versioning_record_key(bucket);
  return is_mirrored ? key_with(kBucket, bucket, "mirrors") : Bytes();
}

std::string bucket_of_record(BytesView key) {
  const BytesView rest = behind_spread(key);
  if (!rest.starts_with(kBucket)) return {};
  const BytesView bucket = rest.substr(kBucket.size());
  return bucket.find('/') == BytesView::npos ? Bytes(bucket) : Bytes();
}

Bytes object_record_prefix(std::string_view bucket) {
  return key_of(kObjects, bucket);
}

Bytes object_record_key(std::string_view bucket, std::string_view object) {
  return key_with(kObjects, bucket, object);
}

kv::KeyRange object_records(std::string_view bucket, std::string_view prefix) {
  return beginning_with(object_record_key(bucket, prefix));
}

Bytes blob_record_key(std::string_view bucket, BytesView id) {
  return key_of(kBlobs, bucket, id);
}

kv::KeyRange blob_records(std::string_view bucket) {
  return beginning_with(key_of(kBlobs, bucket));
}

Bytes blob_of_record(BytesView key) {
  CHECK(key.size() > kIdBytes);
  return Bytes(key.substr(key.size() - kIdBytes));
}

Bytes chunk_key(std::string_view bucket, BytesView id, std::uint32_t number) {
  Bytes key = key_of(kChunks, bucket, id);
  append_number(key, number);
  return key;
}

kv::KeyRange chunks_of(std::string_view bucket, BytesView id) {
  return beginning_with(key_of(kChunks, bucket, id));
}

kv::KeyRange all_chunks(std::string_view bucket) {
  return beginning_with(key_of(kChunks, bucket));
}

Bytes upload_record_key(std::string_view bucket, std::string_view object, BytesView id) {
  CHECK(id.size() == kIdBytes && !object.contains('\0'));
  return key_of(kUploads, bucket) + Bytes(object) + '\0' + Bytes(id);
}

kv::KeyRange upload_records(std::string_view bucket, std::string_view prefix) {
  return beginning_with(key_of(kUploads, bucket) + Bytes(prefix));
}

Result<UploadName> upload_of_record(std::string_view bucket, BytesView key) {
  key.remove_prefix(std::min(key.size(), key_of(kUploads, bucket).size()));
  if (key.size() < kIdBytes + 1 || key[key.size() - kIdBytes - 1] != '\0') {
    return Error{ErrorCode::corrupt, "the key of an upload's record"};
  }
  return UploadName{Bytes(key.substr(0, key.size() - kIdBytes - 1)),
                    Bytes(key.substr(key.size() - kIdBytes))};
}

Bytes completed_record_key(std::string_view bucket, BytesView upload) {
  return key_of(kCompleted, bucket, upload);
}

kv::KeyRange completed_records(std::string_view bucket) {
  return beginning_with(key_of(kCompleted, bucket));
}

Bytes parts_mark_key(std::string_view bucket, BytesView upload) {
  return key_of(kParts, bucket, upload);
}

Bytes part_record_key(std::string_view bucket, BytesView upload, std::uint32_t number) {
  Bytes key = parts_mark_key(bucket, upload);
  append_number(key, number);
  return key;
}

kv::KeyRange part_records(std::string_view bucket, BytesView upload) {
  return {part_record_key(bucket, upload, 0), kv::end_of(parts_mark_key(bucket, upload))};
}

kv::KeyRange all_part_records(std::string_view bucket) {
  return beginning_with(key_of(kParts, bucket));
}

Bytes versioning_record_key(std::string_view bucket) {
  return kv::spread_key(bucket, kVersioningRows, bucket);
}

Bytes lifecycle_record_key(std::string_view bucket) {
  return kv::spread_key(bucket, kLifecycleRows, bucket);
}

Bytes expiry_record_key(std::string_view bucket) {
  return kv::spread_key(bucket, kExpiry, bucket);
}

Bytes place_key_prefix(std::string_view bucket) {
  return key_of(kPlaces, bucket);
}

Bytes place_key(std::string_view bucket, std::string_view object, std::uint64_t place) {
  Bytes key = place_key_prefix(bucket) + Bytes(object) + '\0';
  append_place(key, place);
  return key;
}

kv::KeyRange places_of(std::string_view bucket, std::string_view object) {
  return beginning_with(place_key_prefix(bucket) + Bytes(object) + '\0');
}

kv::KeyRange all_places(std::string_view bucket, std::string_view prefix) {
  return beginning_with(place_key_prefix(bucket) + Bytes(prefix));
}

Result<PlaceName> place_of_key(std::string_view bucket, BytesView key) {
  key.remove_prefix(std::min(key.size(), place_key_prefix(bucket).size()));
  Error error{ErrorCode::corrupt, "the key of a version's place"};
  if (key.size() < kPlaceOctets + 1 || key[key.size() - kPlaceOctets - 1] != '\0') return error;
  const auto place = read_place(key.substr(key.size() - kPlaceOctets));
  if (!place) return error;
  return PlaceName{std::string(key.substr(0, key.size() - kPlaceOctets - 1)), *place};
}

Bytes version_record_key(std::string_view bucket, std::string_view object, BytesView write) {
  CHECK(write.empty() || write.size() == kIdBytes);
  return key_of(kVersions, bucket) + Bytes(object) + '\0' + Bytes(write);
}

kv::KeyRange version_records(std::string_view bucket, std::string_view object) {
  return beginning_with(version_record_key(bucket, object, {}));
}

kv::KeyRange all_version_records(std::string_view bucket) {
  return beginning_with(key_of(kVersions, bucket));
}

kv::KeyRange spread_of_bucket(std::string_view bucket) {
  return beginning_with(kv::spread(bucket) + Bytes(kAll));
}

std::uint32_t part_number_of(BytesView key) {
  CHECK(key.size() > 4);
  return read_number<std::uint32_t>(key.substr(key.size() - 4));
}

BucketKey parse_bucket_key(BytesView key) {
  const BytesView rest = behind_spread(key);
  if (!rest.starts_with(kAll) || rest.starts_with(kEntries)) return {};
  const std::size_t name = rest.find('/', kAll.size()) + 1;  // npos + 1 is 0.
  if (name == 0) return {};
  const std::size_t name_end = std::min(rest.find('/', name), rest.size());
  BucketKey parsed{.bucket = rest.substr(name, name_end - name)};
  if (rest.starts_with(kObjects) && name_end < rest.size()) {
    parsed.object = rest.substr(name_end + 1);
  }
  return parsed;
}

bool is_valid_bucket_name(std::string_view name) {
  const auto is_alphanumeric = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
  };
  if (name.size() < 3 || name.size() > 63) return false;
  if (!is_alphanumeric(name.front()) || !is_alphanumeric(name.back())) return false;
  bool only_digits_and_dots = true;
  for (std::size_t i = 0; i < name.size(); ++i) {
    const char c = name[i];
    if (!is_alphanumeric(c) && c != '.' && c != '-') return false;
    if (c == '.' && (!is_alphanumeric(name[i - 1]) || !is_alphanumeric(name[i + 1]))) return false;
    if (c != '.' && (c < '0' || c > '9')) only_digits_and_dots = false;
  }
  const bool is_address = only_digits_and_dots && std::count(name.begin(), name.end(), '.') == 3;
  return !is_address && !name.starts_with("xn--") && !name.starts_with("sthree-") &&
         !name.ends_with("-s3alias") && !name.ends_with("--ol-s3");
}

}  // namespace keelson::api::s3
