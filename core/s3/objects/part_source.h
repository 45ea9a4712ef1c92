// PartSource: the bytes of a part on their way. If the upload has no algorithm, it computes the
// part's share of the default checksum, beside any checksum that the client sends.
#pragma once

#include "core/s3/objects/objects.h"
#include "core/s3/store/object_checksum.h"

namespace keelson::api::s3 {

class PartSource : public OctetSource {
 public:
  // `source` outlives this object.
  PartSource(CheckedSource& source, const UploadRecord& upload) : source_(source) {
    if (!checksum_of(upload)) digests_.add(kDefaultChecksum.kind);
  }

  Outcome<Bytes> next(Deadline deadline) override {
    Outcome<Bytes> piece = source_.next(deadline);
    if (piece) digests_.put(*piece);
    return piece;
  }

  // Returns the record without its piece. REQUIRES: the end has been read.
  PartRecord take_record(std::int64_t now_ms, std::uint64_t size) {
    constexpr DigestKind kKind = kDefaultChecksum.kind;
    return {.modified_ms = now_ms,
            .size = size,
            .md5 = source_.md5(),
            .checksums = source_.checksums(),
            .piece = {},
            .default_checksum = digests_.has(kKind) ? digests_.take(kKind) : Bytes()};
  }

 private:
  CheckedSource& source_;
  Digests digests_{};
};

}  // namespace keelson::api::s3
