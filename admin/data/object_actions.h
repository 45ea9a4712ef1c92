// Deletion of many objects, versions, and locks, below /admin/api/v1/s3/buckets/{b}.
//
//   POST /deletions               {objects:[{key, etag?, version?}]}, at most 1000
//                                 -> {deleted, kept:[{key, message}]}. An object is kept if it is
//                                 locked, or its ETag is no longer `etag`.
//   GET  /versions                {objects:[{key, id, size, modified_at, etag, version, is_latest,
//                                 is_marker}], prefixes, next_token?}; ?prefix, ?delimiter, ?limit
//   POST /versions/{id}?version   {} -> 204: copies that version on top of the others
//   GET  /locks/{id}?version      {mode, until, hold}; the texts are empty without a retention
//   PUT  /locks/{id}?version      {hold} or {mode, until} -> 204. A retention can only be extended.
#pragma once

#include "admin/data/s3_calls.h"

namespace keelson::admin {

api::HttpResponse delete_many(const BucketCall& call);
api::HttpResponse list_versions(const BucketCall& call);
api::HttpResponse restore_version(const BucketCall& call, const std::string& key);
api::HttpResponse object_lock(const BucketCall& call, const std::string& key);

}  // namespace keelson::admin
