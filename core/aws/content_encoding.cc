// Tested by tests/core/aws/content_encoding_test.cc.
#include "core/aws/content_encoding.h"

#include <zlib.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "core/base/check.h"
#include "core/base/text.h"

namespace keelson::api {

namespace {

constexpr std::size_t kInflateBytes = 64 << 10;
// For zlib: the largest window, and a header of either gzip or zlib ("deflate", RFC 9110 §8.4.1.2).
constexpr int kWindowOfEither = 15 + 32;
// A sender may name several codings, but each costs a whole unpacking.
constexpr std::size_t kCodingsMax = 4;

constexpr std::string_view kCompressions[] = {"gzip", "x-gzip", "deflate"};
// Words that say nothing about compression. Old SDKs send "amz-1.0".
constexpr std::string_view kNoCompressions[] = {"", "identity", "amz-1.0", "utf-8"};

class Inflater {
 public:
  Inflater() { CHECK(inflateInit2(&stream_, kWindowOfEither) == Z_OK); }
  ~Inflater() { inflateEnd(&stream_); }
  Inflater(const Inflater&) = delete;
  Inflater& operator=(const Inflater&) = delete;

  // gzip allows several compressed members one after the other.
  Result<Bytes> unpack(BytesView packed, std::size_t limit) {
    Bytes plain;
    // zlib does not write to its input; its type is older than const.
    stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(packed.data()));
    stream_.avail_in = static_cast<uInt>(packed.size());
    while (true) {
      const std::size_t before = plain.size();
      plain.resize(before + kInflateBytes);
      stream_.next_out = reinterpret_cast<Bytef*>(plain.data() + before);
      stream_.avail_out = kInflateBytes;
      const int state = inflate(&stream_, Z_NO_FLUSH);
      plain.resize(plain.size() - stream_.avail_out);
      if (plain.size() > limit) {
        return Error{ErrorCode::invalid_argument, "The body unpacks to more than " +
                                                      std::to_string(limit) +
                                                      " bytes, the most that a request may have."};
      }
      if (state == Z_STREAM_END) {
        if (stream_.avail_in == 0) return plain;
        CHECK(inflateReset(&stream_) == Z_OK);
      } else if (state != Z_OK) {
        return Error{ErrorCode::invalid_argument,
                     state == Z_BUF_ERROR
                         ? "The body ends before its compressed data does."
                         : "The body is not the compressed data that Content-Encoding promises."};
      }
    }
  }

 private:
  z_stream stream_ = {};
};

// The codings in the order in which they were applied, in lower case.
std::vector<std::string> codings_of(const HttpRequest& request) {
  std::vector<std::string> codings;
  for (const auto& [name, value] : request.headers) {
    if (!equal_without_case(name, "Content-Encoding")) continue;
    std::string_view rest = value;
    while (!rest.empty()) {
      const std::size_t end = std::min(rest.find(','), rest.size());
      codings.push_back(to_lower(trim(rest.substr(0, end))));
      rest.remove_prefix(std::min(end + 1, rest.size()));
    }
  }
  return codings;
}

}  // namespace

Result<BytesView> unpack_body(const HttpRequest& request, std::size_t limit, Bytes& room) {
  BytesView body = request.body;
  if (request.headers.find("Content-Encoding") == nullptr) return body;
  std::vector<std::string> codings = codings_of(request);
  std::reverse(codings.begin(), codings.end());
  std::erase_if(codings, [](const std::string& coding) {
    return std::ranges::find(kNoCompressions, coding) != std::end(kNoCompressions);
  });
  if (codings.size() > kCodingsMax) {
    return Error{ErrorCode::unsupported, "The Content-Encoding has too many compressions."};
  }
  for (const std::string& coding : codings) {
    if (std::ranges::find(kCompressions, coding) == std::end(kCompressions)) {
      return Error{ErrorCode::unsupported,
                   "The Content-Encoding " + coding + " is not supported: send gzip, or none."};
    }
    TRY(Bytes plain, Inflater().unpack(body, limit));
    room = std::move(plain);
    body = room;
  }
  return body;
}

}  // namespace keelson::api
