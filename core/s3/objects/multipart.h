// Uploads in parts: CreateMultipartUpload, UploadPart, CompleteMultipartUpload,
// AbortMultipartUpload.
//
// A part is a blob and a record that refers to it. Completing an upload is one step: the object
// refers to the blobs of the parts that were asked for, and the upload is over. It is remembered
// for a while, so that whoever did not hear the answer may ask again.
#pragma once

#include <vector>

#include "core/s3/objects/objects.h"
#include "core/s3/store/call.h"

namespace keelson::api::s3 {

struct FoundUpload {
  UploadRecord record;
  std::uint64_t version = 0;
  Bytes id;
  std::uint64_t bucket_version = 0;
};

class Multipart {
 public:
  // What `context` refers to outlives this object.
  explicit Multipart(const Context& context) : context_(context) {}

  // All suspend. Errors of the store apart: NoSuchBucket, and, but for the first, NoSuchUpload.
  Answer create(const Call& call);
  Answer upload_part(const Call& call, CheckedSource& body);
  Answer complete(const Call& call);
  Answer abort(const Call& call);

 private:
  struct AskedPart {
    std::uint32_t number = 0;
    std::string etag;  // Without quotation marks.
    Fields checksums;  // "ChecksumCRC32", base64.
  };

  static Outcome<std::vector<AskedPart>> parse_parts(BytesView xml);
  static bool is_made_of(const CompletedRecord& done, const std::vector<AskedPart>& asked);
  static bool is_as_asked(const PartRecord& part, const AskedPart& asked);
  static Outcome<void> check_vouched(const ChecksumChoice& choice,
                                     const std::vector<AskedPart>& asked);
  Outcome<ObjectRecord> make_object(const Call& call, FoundUpload upload,
                                    const std::vector<PartRecord>& parts) const;
  Outcome<std::vector<PartRecord>> find_parts(const Call& call, BytesView upload,
                                              const std::vector<AskedPart>& asked);
  Outcome<bool> try_to_complete(const Call& call, BytesView upload,
                                const std::vector<AskedPart>& asked, CompletedRecord& done);
  Answer completed(const Call& call, const CompletedRecord& done) const;

  Context context_;
};

// --- for the listings of uploads and parts, and for copies ---

// The open upload that the request's uploadId names. Errors: NoSuchBucket, NoSuchUpload.
Outcome<FoundUpload> find_upload(const Context& context, const Call& call);

// Errors: InvalidArgument.
Outcome<std::uint32_t> part_number_of(const Request& request);

// Stores the source as a part of the upload.
Outcome<PartRecord> store_part(const Context& context, const Call& call, const FoundUpload& upload,
                               CheckedSource& source);

// Makes what was stored the request's part of the upload; the record says where it is. True if the
// janitor was faster. Errors: NoSuchBucket, NoSuchUpload; those of the store. REQUIRES: the body
// is one piece.
Outcome<bool> commit_part(const Context& context, const Call& call, const FoundUpload& upload,
                          PartRecord& record, StoredBody body);

}  // namespace keelson::api::s3
