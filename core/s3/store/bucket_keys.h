// Where buckets and objects lie in the store. All rows of one bucket begin with the same octets, so
// they are in one group unless a shard was split there: a change and its conditions are mostly one
// entry of one log.
//
//   key    = "s3/" ...                              in the spread of "s3" itself:
//          | spread "s3/buckets/" bucket            BucketEntry: the list of all buckets
//            ...                                    in the spread of the bucket's name:
//          | spread "s3/bucket/" bucket             BucketRecord
//          | spread "s3/bucket/" bucket "/policy"   PolicyRecord, if the bucket has a policy
//          | spread "s3/bucket/" bucket "/denials"  empty; there if that policy denies anything
//          | spread "s3/bucket/" bucket "/mirrors"  there if other groups have mirrors of its rows
//          | spread "s3/object/" bucket "/" object  ObjectRecord; a bucket's name has no "/"
//          | spread "s3/blob/" bucket "/" id        BlobRecord
//          | spread "s3/chunk/" bucket "/" id n     the n-th chunk of a blob, n big-endian
//          | spread "s3/upload/" bucket "/" object NUL id         UploadRecord
//          | spread "s3/completed/" bucket "/" id   CompletedRecord, of an upload
//          | spread "s3/part/" bucket "/" id        the object's key, with every part of the upload
//          | spread "s3/part/" bucket "/" id n      PartRecord; n big-endian
//          | spread "s3/versioning/" bucket         VersioningRecord: once versions were ever on,
//          or with
//                                                   rules
//          | spread "s3/lifecycle/" bucket          LifecycleRecord: the rules
//          | spread "s3/expiry/" bucket             ExpiryRecord: how far they were carried out
//          | spread "s3/place/" bucket "/" object NUL place       ObjectHead of a version
//          | spread "s3/version/" bucket "/" object NUL write     ObjectRecord, not of the current
//          one
//   spread = 2 octets (core/kv/spread.h)            id = 16 octets
//   place  = 16 octets, none of which occurs in UTF-8; the newest version comes first
//   write  = the id of what wrote the version (versions.h); nothing for the version "null"
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/kv/key_range.h"

namespace keelson::api::s3 {

// The rules of S3: 3 to 63 of a-z 0-9 . -, letters or digits at the ends and beside dots, no IPv4
// address, no reserved prefix or suffix.
bool is_valid_bucket_name(std::string_view name);

// The size of the identifiers of blobs and uploads.
inline constexpr std::size_t kIdBytes = 16;
// Of one that clients have, from what to_hex() makes of it. Nothing if the text is none.
std::optional<Bytes> parse_id(std::string_view hex);

Bytes bucket_entry_key(std::string_view bucket);
kv::KeyRange bucket_entries();
// Of a key among bucket_entries().
std::string bucket_of_entry(BytesView key);

Bytes bucket_record_key(std::string_view bucket);
// The bucket whose record has this key; empty if it is the key of anything else.
std::string bucket_of_record(BytesView key);
Bytes policy_record_key(std::string_view bucket);
Bytes denial_mark_key(std::string_view bucket);
// Returns the key of the list of mirrors (core/coordinator/mirrors.h) for the rows that requests
// for objects check: a bucket's record, denial mark and VersioningRecord. Else it returns nothing.
Bytes mirror_list_of(BytesView key);

Bytes object_record_key(std::string_view bucket, std::string_view object);
// Of all objects whose keys begin with the prefix.
kv::KeyRange object_records(std::string_view bucket, std::string_view prefix = {});
// What object_record_key() puts before the object's key.
Bytes object_record_prefix(std::string_view bucket);

Bytes blob_record_key(std::string_view bucket, BytesView id);
kv::KeyRange blob_records(std::string_view bucket);
// Of a key among blob_records().
Bytes blob_of_record(BytesView key);
Bytes chunk_key(std::string_view bucket, BytesView id, std::uint32_t number);
kv::KeyRange chunks_of(std::string_view bucket, BytesView id);
kv::KeyRange all_chunks(std::string_view bucket);

Bytes upload_record_key(std::string_view bucket, std::string_view object, BytesView id);
// Of all uploads to objects whose keys begin with the prefix; in the order of keys, then of ids.
kv::KeyRange upload_records(std::string_view bucket, std::string_view prefix = {});
struct UploadName {
  std::string object;
  Bytes id;
};
// Of a key among upload_records(bucket). Errors: corrupt.
Result<UploadName> upload_of_record(std::string_view bucket, BytesView key);
Bytes completed_record_key(std::string_view bucket, BytesView upload);
kv::KeyRange completed_records(std::string_view bucket);
// Written with every part, so that its version tells whether a part has come or changed.
Bytes parts_mark_key(std::string_view bucket, BytesView upload);
Bytes part_record_key(std::string_view bucket, BytesView upload, std::uint32_t number);
kv::KeyRange part_records(std::string_view bucket, BytesView upload);
// Marks and parts of all uploads, each mark before the parts of its upload.
kv::KeyRange all_part_records(std::string_view bucket);
// Of a key among part_records().
std::uint32_t part_number_of(BytesView key);

Bytes versioning_record_key(std::string_view bucket);
Bytes lifecycle_record_key(std::string_view bucket);
Bytes expiry_record_key(std::string_view bucket);

// Where a version is among those of its key, as listings have them. Each new one has a higher
// place.
inline constexpr std::uint64_t kPlaceMax = (std::uint64_t{1} << 48) - 1;
Bytes place_key(std::string_view bucket, std::string_view object, std::uint64_t place);
// Those of one object, the newest first.
kv::KeyRange places_of(std::string_view bucket, std::string_view object);
// Those of all objects whose keys begin with the prefix.
kv::KeyRange all_places(std::string_view bucket, std::string_view prefix = {});
// What place_key() puts before the object's key.
Bytes place_key_prefix(std::string_view bucket);
struct PlaceName {
  std::string object;
  std::uint64_t place = 0;
};
// Of a key among all_places(bucket). Errors: corrupt.
Result<PlaceName> place_of_key(std::string_view bucket, BytesView key);

Bytes version_record_key(std::string_view bucket, std::string_view object, BytesView write);
// Returns the version rows of one object, and those of all objects.
kv::KeyRange version_records(std::string_view bucket, std::string_view object);
kv::KeyRange all_version_records(std::string_view bucket);

// Returns a range that has all rows of the bucket but its entry, and maybe those of others.
kv::KeyRange spread_of_bucket(std::string_view bucket);

// What any key of the store says of buckets. Both parts are views of the key.
struct BucketKey {
  BytesView bucket = {};  // Empty if the key belongs to no bucket.
  BytesView object = {};  // The object's key if this is the key of an ObjectRecord, else empty.
};
BucketKey parse_bucket_key(BytesView key);

}  // namespace keelson::api::s3
