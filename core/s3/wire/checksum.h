// The checksums of objects as S3 names them: headers, trailing fields and algorithms. It also
// combines the CRCs of pieces.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "core/digest/checksums.h"
#include "core/http/http.h"

namespace keelson::api::s3 {

struct Checksum {
  DigestKind kind = DigestKind::crc32;  // Any but md5.
  Bytes value;
};

// "x-amz-checksum-crc32c". REQUIRES: kind is not md5.
std::string_view checksum_header(DigestKind kind);
// Nothing if there is no such checksum; without regard to case.
std::optional<DigestKind> checksum_of_header(std::string_view name);

// Returns true if a request has a checksum in a header, or announces one in its trailer.
bool brings_checksum(const HttpHeaders& headers);

// "CRC32C". REQUIRES: kind is not md5.
std::string_view checksum_algorithm(DigestKind kind);
std::optional<DigestKind> checksum_of_algorithm(std::string_view name);

// How the checksum of an object that was uploaded in parts comes about.
enum class ChecksumType {
  full_object,  // Of all octets.
  composite,    // Of the parts' checksums, one behind the other.
};

// "FULL_OBJECT", "COMPOSITE".
std::string_view checksum_type(ChecksumType type);
std::optional<ChecksumType> checksum_type_of(std::string_view name);

// What an upload in parts is to have.
struct ChecksumChoice {
  DigestKind kind = DigestKind::crc32;  // Any but md5.
  ChecksumType type = ChecksumType::full_object;
};

// As at AWS, an object gets this checksum if its client has chosen none.
inline constexpr ChecksumChoice kDefaultChecksum{DigestKind::crc64nvme, ChecksumType::full_object};

// From base64, if it has the size that it must have.
std::optional<Bytes> parse_digest(DigestKind kind, std::string_view text);

// The CRC of octets whose pieces' CRCs are known: nothing is read again.

struct CrcOfRun {
  Bytes crc;  // As Digests give it: big-endian.
  std::uint64_t bytes = 0;
};

// Whether the digest of a whole follows from those of its pieces and their lengths.
bool can_combine(DigestKind kind);

// Of all runs, one behind the other. REQUIRES: can_combine(kind), CRCs of that kind.
Bytes combine_crcs(DigestKind kind, const std::vector<CrcOfRun>& runs);

}  // namespace keelson::api::s3
