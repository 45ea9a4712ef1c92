// Tested by tests/core/s3/body_test.cc and tests/core/s3/crc_combine_test.cc.
#include "core/s3/wire/checksum.h"

#include <algorithm>
#include <array>
#include <optional>

#include "core/base/check.h"
#include "core/http/http.h"

namespace keelson::api::s3 {

namespace {

struct Named {
  DigestKind kind;
  std::string_view header;
  std::string_view algorithm;
};

constexpr std::array<Named, 9> kChecksums = {
    {{DigestKind::crc32, "x-amz-checksum-crc32", "CRC32"},
     {DigestKind::crc32c, "x-amz-checksum-crc32c", "CRC32C"},
     {DigestKind::crc64nvme, "x-amz-checksum-crc64nvme", "CRC64NVME"},
     {DigestKind::sha1, "x-amz-checksum-sha1", "SHA1"},
     {DigestKind::sha256, "x-amz-checksum-sha256", "SHA256"},
     {DigestKind::sha512, "x-amz-checksum-sha512", "SHA512"},
     {DigestKind::xxhash64, "x-amz-checksum-xxhash64", "XXHASH64"},
     {DigestKind::xxhash3, "x-amz-checksum-xxhash3", "XXHASH3"},
     {DigestKind::xxhash128, "x-amz-checksum-xxhash128", "XXHASH128"}}};

const Named& named(DigestKind kind) {
  const auto found = std::ranges::find(kChecksums, kind, &Named::kind);
  CHECK(found != kChecksums.end());
  return *found;
}

// A CRC is the remainder of a polynomial over GF(2), its octets the coefficients. To put n octets
// behind a run multiplies its remainder by x^(8n) modulo the CRC's own polynomial; theirs is then
// added, which is an exclusive or. What a CRC begins with and is inverted with cancel each other
// out, as all kinds here have all ones for both. Coefficients are reflected: the highest bit is
// that of x^0.

struct Field {
  int bits;
  std::uint64_t polynomial;  // Reflected, without its highest term.
};

std::optional<Field> field_of(DigestKind kind) {
  switch (kind) {
    case DigestKind::crc32: return Field{32, 0xEDB88320};
    case DigestKind::crc32c: return Field{32, 0x82F63B78};
    case DigestKind::crc64nvme: return Field{64, 0x9A6C9329AC4BC9B5};
    case DigestKind::md5:
    case DigestKind::sha1:
    case DigestKind::sha256:
    case DigestKind::sha512:
    case DigestKind::xxhash64:
    case DigestKind::xxhash3:
    case DigestKind::xxhash128: return std::nullopt;
  }
  CHECK(false);
  return std::nullopt;
}

std::uint64_t multiply(const Field& field, std::uint64_t a, std::uint64_t b) {
  std::uint64_t product = 0;
  for (std::uint64_t bit = std::uint64_t{1} << (field.bits - 1); bit != 0; bit >>= 1) {
    if ((a & bit) != 0) product ^= b;
    b = (b & 1) != 0 ? b >> 1 ^ field.polynomial : b >> 1;
  }
  return product;
}

// x^(8n): squares of x^8, as the binary digits of n say.
std::uint64_t shift_by(const Field& field, std::uint64_t octets) {
  std::uint64_t power = std::uint64_t{1} << (field.bits - 1 - 8);
  std::uint64_t product = std::uint64_t{1} << (field.bits - 1);
  for (; octets != 0; octets >>= 1) {
    if ((octets & 1) != 0) product = multiply(field, product, power);
    power = multiply(field, power, power);
  }
  return product;
}

std::uint64_t to_number(BytesView big_endian) {
  std::uint64_t value = 0;
  for (const char octet : big_endian) value = value << 8 | static_cast<unsigned char>(octet);
  return value;
}

}  // namespace

std::string_view checksum_header(DigestKind kind) { return named(kind).header; }

std::string_view checksum_algorithm(DigestKind kind) { return named(kind).algorithm; }

std::optional<DigestKind> checksum_of_header(std::string_view name) {
  constexpr std::string_view kPrefix = "x-amz-checksum-";
  if (!equal_without_case(name.substr(0, kPrefix.size()), kPrefix)) return std::nullopt;
  for (const Named& one : kChecksums) {
    if (equal_without_case(one.header, name)) return one.kind;
  }
  return std::nullopt;
}

bool brings_checksum(const HttpHeaders& headers) {
  const auto is_checksum = [](const auto& field) {
    return checksum_of_header(field.name).has_value();
  };
  return checksum_of_header(headers.get("x-amz-trailer")) ||
         std::ranges::any_of(headers, is_checksum);
}

std::optional<DigestKind> checksum_of_algorithm(std::string_view name) {
  for (const Named& one : kChecksums) {
    if (one.algorithm == name) return one.kind;
  }
  return std::nullopt;
}

std::string_view checksum_type(ChecksumType type) {
  return type == ChecksumType::full_object ? "FULL_OBJECT" : "COMPOSITE";
}

std::optional<ChecksumType> checksum_type_of(std::string_view name) {
  for (const ChecksumType type : {ChecksumType::full_object, ChecksumType::composite}) {
    if (name == checksum_type(type)) return type;
  }
  return std::nullopt;
}

std::optional<Bytes> parse_digest(DigestKind kind, std::string_view text) {
  auto value = base64_decode(text);
  if (value && value->size() != digest_bytes(kind)) return std::nullopt;
  return value;
}

bool can_combine(DigestKind kind) {
  return field_of(kind).has_value();
}

Bytes combine_crcs(DigestKind kind, const std::vector<CrcOfRun>& runs) {
  const auto field = field_of(kind);
  CHECK(field.has_value());
  std::uint64_t whole = 0;  // Of nothing.
  // Most runs are as long as the one before.
  std::uint64_t octets = 0;
  std::uint64_t shift = shift_by(*field, octets);
  for (const CrcOfRun& run : runs) {
    CHECK(run.crc.size() == digest_bytes(kind));
    if (run.bytes != octets) {
      octets = run.bytes;
      shift = shift_by(*field, octets);
    }
    whole = multiply(*field, shift, whole) ^ to_number(run.crc);
  }
  Bytes big_endian;
  for (int position = field->bits - 8; position >= 0; position -= 8) {
    big_endian += static_cast<char>(whole >> position & 255);
  }
  return big_endian;
}

}  // namespace keelson::api::s3
