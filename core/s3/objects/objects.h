// The operations on one object: PutObject, GetObject, HeadObject, DeleteObject and
// GetObjectAttributes.
#pragma once

#include <functional>
#include <optional>

#include "core/s3/store/blobs.h"
#include "core/s3/store/call.h"
#include "core/s3/store/versions.h"
#include "core/s3/wire/checksum.h"

namespace keelson::api::s3 {

// A body of a request on its way into the store.
class CheckedSource : public OctetSource {
 public:
  // Says which checksum the object or the upload is to have. Errors: InvalidRequest, if it comes
  // with another one, or without one that only the client can vouch for. REQUIRES: nothing has
  // been read.
  virtual Outcome<void> expect_checksum(const ChecksumChoice& choice) = 0;

  // Both REQUIRE that the end has been read.
  virtual Bytes md5() const = 0;
  // "x-amz-checksum-crc32", base64: the one that came along or was expected, if any.
  virtual Fields checksums() const = 0;
};

class Objects {
 public:
  // What `context` refers to outlives this object.
  explicit Objects(const Context& context) : context_(context) {}

  // All suspend, but for `body`, which they read, only on the store.
  Answer put(const Call& call, CheckedSource& body);
  // Of HEAD as well. A large body comes as HttpResponse::source.
  Answer get(const Call& call);
  Answer remove(const Call& call);

 private:
  Context context_;
};

// --- for the other operations on objects ---

// Carries out a DeleteObject. Errors: those of write_condition() and remove_object().
Outcome<Removed> delete_object(const Context& context, const Call& call);

// What If-Match and If-None-Match on a write come to, in the log.
struct WriteCondition {
  std::optional<kv::Condition> condition;
  bool was_read_first = false;  // The log knows versions, not ETags.
};
// Looks at the object if it must. Errors: PreconditionFailed, NoSuchBucket, NoSuchKey; those of the
// store.
Outcome<WriteCondition> write_condition(const Context& context, const Call& call);

// A row that tells which version an object has become.
using VersionNote = std::function<kv::Mutation(const ObjectHead&)>;

// Makes the record the object, or its newest version, in one step with what `batch` has besides:
// that comes behind the bucket's and the object's own conditions. The record's head says which
// version it has become; before, it may have the id of the write. Errors: NoSuchBucket,
// PreconditionFailed, ConditionalRequestConflict, OperationAborted; those of the store. Gives the
// number of the failed condition among those of `batch`, if it was one of them.
Outcome<std::optional<std::size_t>> commit_object(const Context& context, const Call& call,
                                                  const WriteCondition& condition,
                                                  ObjectRecord& record, kv::Batch batch,
                                                  const VersionNote& note = {});

// The same, with the body that was stored: the record says where it is. True if the janitor was
// faster.
Outcome<bool> commit_body(const Context& context, const Call& call, const WriteCondition& condition,
                          ObjectRecord& record, StoredBody body);

// The headers that are kept with an object and sent back with it. Errors: MetadataTooLarge.
Outcome<HttpHeaders> kept_headers(const HttpHeaders& sent);

// GetObjectAttributes: what is known of an object, without its content.
// Suspends. Errors: NoSuchBucket, NoSuchKey, InvalidArgument; those of the store.
Answer get_object_attributes(const Context& context, const Call& call);

}  // namespace keelson::api::s3
