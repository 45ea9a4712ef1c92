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
// More routes are in bucket_settings.h, object_actions.h and object_links.h.
#pragma once

#include <memory>
#include <string_view>

#include "admin/requests/answers.h"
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
  const api::s3::Options options_;
  const bool checks_signatures_;
  std::unique_ptr<api::S3Adapter> s3_;  // Made when somebody asks for the first time.
};

}  // namespace keelson::admin
