// Parses an S3 request: which operation it is, and on which bucket and key. A parameter that
// selects an unsupported operation is refused: "DELETE key?legal-hold" must not delete the object.
// A write with an unknown parameter is refused, too. Reads ignore it: pages ask for "pic.jpg?v=2".
// The operations, parameters and headers are listed in api_table.h.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/aws/sigv4.h"
#include "core/http/http.h"
#include "core/s3/wire/refusal.h"

namespace keelson::api::s3 {

// Named as in the API reference.
enum class Operation {
  list_buckets,

  create_bucket,
  head_bucket,
  delete_bucket,
  get_bucket_location,
  get_bucket_setting,  // GetBucketLogging, GetBucketPolicy, …: see settings.h.
  put_bucket_setting,
  delete_bucket_setting,
  get_bucket_policy,
  get_bucket_policy_status,
  put_bucket_policy,
  delete_bucket_policy,
  get_bucket_acl,
  put_bucket_acl,
  get_bucket_tagging,
  put_bucket_tagging,
  delete_bucket_tagging,
  list_tags_for_resource,  // Of S3 Control, as the next two: see tags.h.
  tag_resource,
  untag_resource,
  get_bucket_versioning,
  put_bucket_versioning,
  get_bucket_lifecycle,
  put_bucket_lifecycle,
  delete_bucket_lifecycle,
  get_bucket_notification,
  put_bucket_notification,
  get_object_lock_configuration,
  put_object_lock_configuration,
  get_bucket_cors,
  put_bucket_cors,
  delete_bucket_cors,
  preflight,  // OPTIONS: what a browser asks for a page of another site.

  list_objects,
  list_objects_v2,
  list_object_versions,
  delete_objects,

  put_object,
  post_object,  // By a form.
  copy_object,
  get_object,
  head_object,
  delete_object,
  get_object_acl,
  put_object_acl,
  get_object_attributes,
  get_object_retention,
  put_object_retention,
  get_object_legal_hold,
  put_object_legal_hold,
  get_object_tagging,
  put_object_tagging,
  delete_object_tagging,

  create_multipart_upload,
  upload_part,
  upload_part_copy,
  complete_multipart_upload,
  abort_multipart_upload,
  list_parts,
  list_multipart_uploads,
};

struct Request {
  std::string bucket;  // "" for the service itself.
  std::string key;     // "" for the bucket itself.
  Operation operation = Operation::list_buckets;
  std::vector<QueryParameter> parameters;

  // The first parameter of that name, or nullptr.
  const std::string* parameter(std::string_view name) const;
  // The same, or nothing at all: "".
  std::string_view get(std::string_view name) const;
};

// Finds only the bucket and the key. `domains`: a request to the host "bucket.domain" means that
// bucket (virtual-host style). Errors: InvalidURI, InvalidBucketName.
Outcome<Request> parse_resource(const HttpRequest& request,
                                const std::vector<std::string>& domains);

// Returns true if the Host header names a bucket below one of the domains.
bool host_is_bucket(const HttpRequest& request, const std::vector<std::string>& domains);

// Parses the whole request. Errors: those of parse_resource(), KeyTooLongError, MethodNotAllowed.
Outcome<Request> parse_s3_request(const HttpRequest& request,
                                  std::vector<QueryParameter> parameters,
                                  const std::vector<std::string>& domains);

// Refuses requests that ask for an unsupported feature of S3. Errors: NotImplemented, which names
// the parameter or header; those of check_headers().
Outcome<void> check_supported(const HttpRequest& http, const Request& request);

// Whether the operation changes anything.
bool is_write(Operation operation);
// Whether the body is an object's, or a part's, and is not read before it is asked for.
bool has_object_body(Operation operation);
// True if the x-amz-checksum-* headers describe the body of the request. Those of
// CompleteMultipartUpload describe the object; operations without a body ignore them.
bool has_checksum_of_body(Operation operation);

// Whether it is a key that an object may have. Errors: KeyTooLongError, InvalidURI.
Outcome<void> check_key(std::string_view key);

// A number of decimal digits, or nothing.
std::optional<std::uint64_t> parse_count(std::string_view text);

}  // namespace keelson::api::s3
