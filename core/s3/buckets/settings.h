// Settings of buckets whose features are not supported: logging, replication, ...
// A PUT with a value that has no effect here is accepted, and GET returns it. Any other value is
// refused, and nothing is changed. A setting that was never put is answered as S3 does.
#pragma once

#include "core/s3/store/call.h"

namespace keelson::api::s3 {

class Settings {
 public:
  // Everything that `context` refers to outlives this object.
  explicit Settings(const Context& context) : context_(context) {}

  // All suspend, on the store only. Errors besides those of the store: NoSuchBucket,
  // InvalidBucketName; get: S3's error for a setting that was never put; put: MalformedXML,
  // NotImplemented, those of check_public_acl(); put and remove: OperationAborted.
  Answer get(const Call& call);
  Answer put(const Call& call);
  Answer remove(const Call& call);

 private:
  Context context_;
};

// The document that was put for this parameter of a request, or nullptr; and a new one, or none.
const std::string* find_setting(const BucketRecord& record, std::string_view parameter);
void keep_setting(std::string_view parameter, std::string document, BucketRecord& record);

// Keeps the x-amz-object-ownership of a CreateBucket as if it had been put. Errors:
// InvalidArgument.
Outcome<void> keep_ownership(const HttpHeaders& headers, BucketRecord& record);

// Whether the bucket's public access block has this flag: "BlockPublicAcls", …
bool has_access_block(const BucketRecord& record, std::string_view flag);
// Refuses to set an ACL in a bucket whose ownership controls disable ACLs. Errors:
// AccessControlListNotSupported.
Outcome<void> check_acls_enabled(const BucketRecord& record);
// Whether public ACLs of the bucket, and of objects in it, open anything to everyone.
bool heeds_public_acls(const BucketRecord& record);

// Refuses a public bucket whose settings forbid public ACLs. `is_new`: the request sets the ACL,
// not the settings. Errors: AccessDenied,
// AccessControlListNotSupported, InvalidBucketAclWithObjectOwnership.
Outcome<void> check_public_acl(const BucketRecord& record, bool is_new);

}  // namespace keelson::api::s3
