// CopyObject and UploadPartCopy: bodies that are in the store already. A copy refers to the octets
// of its source where it can (blobs.h), and reads them only for digests that nobody knows yet;
// a part does if it is a range of one piece. The source is read at one moment and the copy
// committed at a later one; what was read is what is written, whatever becomes of it meanwhile.
#pragma once

#include <optional>

#include "core/s3/objects/multipart.h"
#include "core/s3/objects/objects.h"
#include "core/s3/store/blobs.h"
#include "core/s3/store/call.h"

namespace keelson::api::s3 {

// The object that a copy reads. Errors: InvalidArgument, those of check_key().
Outcome<ObjectName> source_of_copy(const HttpHeaders& headers);

class Copies {
 public:
  // What `context` refers to outlives this object.
  explicit Copies(const Context& context) : context_(context) {}

  // Both suspend. Errors of the store and of objects_.put() apart: NoSuchBucket and NoSuchKey also
  // of the source; PreconditionFailed, if a condition on it does not hold; InvalidArgument,
  // InvalidRequest.
  Answer copy_object(const Call& call);
  Answer copy_part(const Call& call);

 private:
  template <typename Commit>
  Outcome<bool> share(const Call& call, const BlobOwner& owner, const ObjectOctets& octets,
                      const Commit& commit);
  Outcome<void> put_copy(const Call& call, const WriteCondition& condition,
                         const ObjectOctets& source, DigestKind checksum, ObjectRecord& record);
  Outcome<PartRecord> put_copied_part(const Call& call, const FoundUpload& upload,
                                      const ObjectOctets& source);

  Context context_;
};

}  // namespace keelson::api::s3
