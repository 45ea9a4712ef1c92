// Tested by tests/core/aws/sigv4_test.cc.
#include "core/digest/checksums.h"

#include <openssl/evp.h>
#include <zlib.h>

#include <algorithm>

#include "core/base/check.h"
#include "core/base/xxhash.h"
#include "core/digest/crc.h"
#include "core/digest/plain_hash.h"

namespace keelson::api {

namespace {

constexpr std::string_view kAlphabet =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

}  // namespace

class RunningDigest {
 public:
  virtual ~RunningDigest() = default;
  virtual void put(BytesView octets) = 0;
  // Begins anew.
  virtual Bytes take() = 0;
};

namespace {

template <typename Hash>
class PlainDigest : public RunningDigest {
 public:
  void put(BytesView bytes) override { hash_.put(bytes); }
  Bytes take() override {
    const auto value = hash_.finish();
    hash_ = Hash();
    return Bytes(value.data(), value.size());
  }

 private:
  Hash hash_;
};

template <std::uint64_t (*extend)(std::uint64_t, BytesView), std::size_t bits>
class CrcDigest : public RunningDigest {
 public:
  void put(BytesView bytes) override { value_ = extend(value_, bytes); }
  Bytes take() override {
    Bytes big_endian;
    for (std::size_t shift = bits; shift > 0; shift -= 8) {
      big_endian += static_cast<char>(value_ >> (shift - 8) & 255);
    }
    value_ = 0;
    return big_endian;
  }

 private:
  std::uint64_t value_ = 0;
};

template <RunningXxHash::Kind kind>
class XxDigest : public RunningDigest {
 public:
  void put(BytesView octets) override { hash_.put(octets); }
  Bytes take() override { return hash_.take(); }

 private:
  RunningXxHash hash_{kind};
};

std::uint64_t extend_crc32(std::uint64_t before, BytesView more) {
  if (more.empty()) return before;  // zlib starts anew at a null pointer.
  return crc32_z(before, reinterpret_cast<const Bytef*>(more.data()), more.size());
}
std::uint64_t extend_crc32c(std::uint64_t before, BytesView more) {
  return Crc::castagnoli().extend(before, more);
}
std::uint64_t extend_crc64nvme(std::uint64_t before, BytesView more) {
  return Crc::nvme().extend(before, more);
}

template <typename Digest>
std::unique_ptr<RunningDigest> begin() {
  return std::make_unique<Digest>();
}

struct KnownDigest {
  DigestKind kind;
  std::size_t bytes;
  std::unique_ptr<RunningDigest> (*begin)();
};
constexpr KnownDigest kDigests[] = {
    {DigestKind::md5, 16, begin<PlainDigest<Md5>>},
    {DigestKind::sha1, 20, begin<PlainDigest<Sha1>>},
    {DigestKind::sha256, 32, begin<PlainDigest<Sha256>>},
    {DigestKind::sha512, 64, begin<PlainDigest<Sha512>>},
    {DigestKind::crc32, 4, begin<CrcDigest<extend_crc32, 32>>},
    {DigestKind::crc32c, 4, begin<CrcDigest<extend_crc32c, 32>>},
    {DigestKind::crc64nvme, 8, begin<CrcDigest<extend_crc64nvme, 64>>},
    {DigestKind::xxhash64, 8, begin<XxDigest<RunningXxHash::Kind::xxh64>>},
    {DigestKind::xxhash3, 8, begin<XxDigest<RunningXxHash::Kind::xxh3_64>>},
    {DigestKind::xxhash128, 16, begin<XxDigest<RunningXxHash::Kind::xxh3_128>>},
};

const KnownDigest& known(DigestKind kind) {
  const auto found = std::find_if(std::begin(kDigests), std::end(kDigests),
                                  [kind](const KnownDigest& one) { return one.kind == kind; });
  CHECK(found != std::end(kDigests));
  return *found;
}

}  // namespace

std::size_t digest_bytes(DigestKind kind) { return known(kind).bytes; }

Digests::Digests(std::initializer_list<DigestKind> kinds) {
  for (const DigestKind kind : kinds) add(kind);
}
Digests::~Digests() = default;
Digests::Digests(Digests&&) noexcept = default;
Digests& Digests::operator=(Digests&&) noexcept = default;

void Digests::add(DigestKind kind) {
  std::unique_ptr<RunningDigest>& running = running_[static_cast<std::size_t>(kind)];
  if (running == nullptr) running = known(kind).begin();
}

bool Digests::has(DigestKind kind) const {
  return running_[static_cast<std::size_t>(kind)] != nullptr;
}

void Digests::put(BytesView octets) {
  for (const auto& running : running_) {
    if (running != nullptr) running->put(octets);
  }
}

Bytes Digests::take(DigestKind kind) {
  CHECK(has(kind));
  Bytes value = running_[static_cast<std::size_t>(kind)]->take();
  CHECK(value.size() == digest_bytes(kind));
  return value;
}

Bytes digest(DigestKind kind, BytesView bytes) {
  Digests one({kind});
  one.put(bytes);
  return one.take(kind);
}
Bytes sha1(BytesView bytes) {
  return digest(DigestKind::sha1, bytes);
}
Bytes md5(BytesView bytes) {
  return digest(DigestKind::md5, bytes);
}

std::uint32_t crc32(BytesView bytes) {
  return static_cast<std::uint32_t>(extend_crc32(0, bytes));
}

std::string base64_encode(BytesView bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');  // OpenSSL puts a 0 at the end.
  const int size = EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                                   reinterpret_cast<const unsigned char*>(bytes.data()),
                                   static_cast<int>(bytes.size()));
  text.resize(static_cast<std::size_t>(size));
  return text;
}

// OpenSSL passes over blanks and takes a "=" anywhere.
std::optional<Bytes> base64_decode(std::string_view text) {
  const std::size_t padding = text.size() - std::min(text.find('='), text.size());
  if (text.size() % 4 != 0 || padding > 2 || !text.ends_with(BytesView("==").substr(0, padding)) ||
      text.substr(0, text.size() - padding).find_first_not_of(kAlphabet) != text.npos) {
    return std::nullopt;
  }
  Bytes bytes(text.size() / 4 * 3, '\0');
  CHECK(EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                        reinterpret_cast<const unsigned char*>(text.data()),
                        static_cast<int>(text.size())) >= 0);
  bytes.resize(bytes.size() - padding);
  return bytes;
}

}  // namespace keelson::api
