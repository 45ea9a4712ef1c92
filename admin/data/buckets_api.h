// BucketsApi: buckets and objects, below /admin/api/v1/s3/buckets. The S3 adapter does the work, in
// this process and without a signature, so names, limits and conditions mean what they mean to S3
// clients.
//
//   GET    ""                        {buckets:[{name, created_at}], next_token?}
//   POST   ""                        {bucket_name, acl?} -> 201; 409 already_exists
//   GET    /{b}                      {name, created_at, acl}; 404 not_found
//   DELETE /{b}                      204; 409 bucket_not_empty
//   PUT    /{b}/acl                  {acl: "private" or "public-read"} -> 204
//   GET    /{b}/objects              {objects:[{key, id, size, modified_at, etag}], prefixes,
//                                    next_token?}; ?prefix, ?delimiter
//   GET    /{b}/objects/{id}         the object, as an attachment; ranges as S3 has them
//   PUT    /{b}/objects/{id}         the body is the object -> 204; it is not held in memory
//   DELETE /{b}/objects/{id}         204
//
// An object's id is its key in base64url, which has no slash; ?version names one of its versions.
// More routes follow below.
#pragma once

#include <memory>
#include <string_view>

#include "admin/data/s3_calls.h"
#include "admin/requests/answers.h"
#include "core/access/users.h"
#include "core/s3/s3_adapter.h"

namespace keelson::admin {

class BucketsApi {
 public:
  // The references outlive this object.
  BucketsApi(const Clock& clock, Scheduler& scheduler, RandomSource& random, kv::Store& store,
             api::s3::Options options, bool checks_signatures)
      : clock_(clock),
        scheduler_(scheduler),
        random_(random),
        store_(store),
        options_(std::move(options)),
        checks_signatures_(checks_signatures) {}

  // `rest` is the path behind "/admin/api/v1/s3/buckets": empty, or with its slash.
  api::HttpResponse handle(const api::HttpRequest& request, const Caller& caller,
                           std::string_view rest, Deadline deadline);

  // Whether the request with this head uploads an object.
  static bool is_upload(std::string_view method, std::string_view rest);
  std::size_t upload_bytes_max() const { return options_.object_bytes_max; }

 private:
  api::HttpResponse buckets(const api::HttpRequest& request, Deadline deadline);
  api::HttpResponse create(const api::HttpRequest& request, Deadline deadline);
  api::HttpResponse bucket(const api::HttpRequest& request, const std::string& name,
                           Deadline deadline);
  api::HttpResponse set_acl(const api::HttpRequest& request, const std::string& name,
                            Deadline deadline);
  api::HttpResponse objects(const api::HttpRequest& request, const std::string& name,
                            Deadline deadline);
  api::HttpResponse object(const api::HttpRequest& request, const std::string& name,
                           std::string_view id, Deadline deadline);
  api::S3Adapter& s3();

  const Clock& clock_;
  Scheduler& scheduler_;
  RandomSource& random_;
  kv::Store& store_;
  api::s3::Options options_;
  const bool checks_signatures_;
  std::unique_ptr<api::S3Adapter> s3_;  // Made when somebody asks for the first time.
};

// Versioning, object lock and lifecycle rules of a bucket, below /admin/api/v1/s3/buckets/{b}.
//
//   GET    /settings     {versioning: "off", "enabled" or "suspended", lock?, rules:[rule]}
//   PUT    /versioning   {enabled} -> 204
//   PUT    /lock         {mode?, days?} -> 204: turns object lock on; both set a default retention
//   POST   /rules        {name, prefix?, days?, noncurrent_days?, upload_days?} -> 204;
//                        409 already_exists
//   DELETE /rules/{id}   204; the id is the rule's name in base64url
//
//   lock = {mode, days, years}; the mode is empty without a default retention
//   rule = {name, enabled, prefix, tags, size_over?, size_under?, days, date?, noncurrent_days,
//          versions_kept, upload_days, removes_markers}; 0 days means no such action
//
// A change of one rule keeps all others, also those that somebody writes at the same time.

api::HttpResponse describe_settings(const BucketCall& call);
api::HttpResponse set_versioning(const BucketCall& call);
api::HttpResponse set_default_lock(const BucketCall& call);
api::HttpResponse add_rule(const BucketCall& call);
api::HttpResponse remove_rule(const BucketCall& call, std::string_view id);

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

api::HttpResponse delete_many(const BucketCall& call);
api::HttpResponse list_versions(const BucketCall& call);
api::HttpResponse restore_version(const BucketCall& call, const std::string& key);
api::HttpResponse object_lock(const BucketCall& call, const std::string& key);

// Expiring links to objects: presigned URLs of the S3 listener.
//
//   POST /admin/api/v1/s3/buckets/{b}/links/{id}?version   {endpoint, seconds?}
//                                                          -> 201 {url, expires_at?}
//
// `endpoint` is the address at which the recipient reaches S3: "https://s3.example.com". A link
// lasts an hour by default, and at most a week.
//
// The user "console-links" signs all links. It is created with the first one and may only read
// objects. Deleting its key ends all links; disabling it also refuses new ones (409 conflict).
// `users` is null if S3 checks no signatures. The link is a plain URL then, without `expires_at`.
api::HttpResponse make_link(const BucketCall& call, const std::string& key, access::Users* users);

}  // namespace keelson::admin
