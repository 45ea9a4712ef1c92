// The body of an S3 request as the object's octets: without the framing of aws-chunked, and held
// against everything that the head, the chunks and the trailer say of it.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "core/aws/sigv4.h"
#include "core/digest/checksums.h"
#include "core/http/http.h"
#include "core/runtime/workers.h"
#include "core/s3/objects/objects.h"
#include "core/s3/wire/aws_chunked.h"
#include "core/s3/wire/checksum.h"
#include "core/s3/wire/refusal.h"

namespace keelson::api::s3 {

struct BodyRules {
  std::uint64_t bytes_max;  // Of the object; beyond: EntityTooLarge.
  // Whether x-amz-checksum-* are of this body: of CompleteMultipartUpload they are of the object.
  bool checksums_are_its_own = true;
  // Digests of pieces of at least so many octets are for them, if there are any.
  Workers* workers = nullptr;
  std::size_t worker_bytes_least = 0;
  // This counts the requests under way, and may be null. A lone request keeps nobody waiting, and
  // the two switches of threads for each piece would cost half as much as its digest.
  const std::size_t* requests = nullptr;
};

class Body : public CheckedSource {
 public:
  // `source` gives the body as it comes and outlives this object. `by` is what verified the head,
  // or unauthenticated().
  Body(const HttpHeaders& head, BodySource& source, const Authentication& by,
       const BodyRules& rules);

  // What the head alone makes a refusal, before anything is read: digests that are none, lengths
  // that are missing or too large, announcements that contradict each other.
  Outcome<void> check_head() const;

  // The next octets of the object. The empty piece at the end says that all was there and that
  // every signature and digest was right; until then nothing that was read may become visible. The
  // client's slowness is for the server to limit: the deadline does not count. Errors, for good:
  // those of check_head(), EntityTooLarge, IncompleteBody, SignatureDoesNotMatch,
  // MalformedTrailerError, XAmzContentSHA256Mismatch, BadDigest, RequestTimeout, InvalidRequest.
  Outcome<Bytes> next(Deadline deadline) override;

  // Of a checksum of the full object the parts' are nobody's claim, and computed if need be.
  Outcome<void> expect_checksum(const ChecksumChoice& choice) override;

  Bytes md5() const override;
  Fields checksums() const override;

 private:
  Outcome<void> take_length(const HttpHeaders& head);
  Outcome<void> take_digests(const HttpHeaders& head);
  Outcome<void> take_checksum(const HttpHeaders& head);
  Outcome<void> take_announced_trailer(const HttpHeaders& head);
  Outcome<void> take_algorithm(const HttpHeaders& head) const;

  Outcome<void> read(Bytes& bytes);
  Outcome<void> decode(BytesView piece, Bytes& bytes);
  Outcome<void> count(Bytes& bytes);
  void digest_beside_loop(Bytes& bytes);
  Outcome<void> take_trailer();
  Outcome<void> compare();

  BodySource& source_;
  const PayloadKind payload_;
  const std::string payload_sha256_;
  const BodyRules rules_;
  std::optional<AwsChunkedDecoder> decoder_;

  // What the client says.
  std::optional<std::uint64_t> size_;  // Of the object.
  std::optional<Bytes> content_md5_;
  std::optional<DigestKind> announced_;  // The checksum that is to come in the trailer.
  std::optional<Checksum> checksum_;     // From a header or, at the end, the trailer.
  std::optional<DigestKind> computed_;   // In the place of the one that it does not give.

  // What is so.
  Digests digests_{DigestKind::md5};
  std::uint64_t read_bytes_ = 0;
  bool has_ended_ = false;
  Bytes md5_;

  std::optional<Refusal> refusal_;
};

// The body of a request, kept in memory while it is read, so that the request can be carried out a
// second time.
class RewindableBody : public BodySource {
 public:
  // `source` outlives this object.
  explicit RewindableBody(BodySource& source) : source_(source) {}

  // The next piece will be everything that was read so far.
  void rewind() { is_rewound_ = !kept_.empty(); }

  std::optional<std::uint64_t> size() const override { return source_.size(); }
  Result<Bytes> next(Deadline deadline) override {
    const bool is_again = std::exchange(is_rewound_, false);
    Result<Bytes> piece = is_again ? Result<Bytes>(kept_) : source_.next(deadline);
    if (!is_again && piece && !piece->empty()) kept_ += *piece;
    return piece;
  }

 private:
  BodySource& source_;
  Bytes kept_;
  bool is_rewound_ = false;
};

}  // namespace keelson::api::s3
