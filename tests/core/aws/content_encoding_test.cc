#include "core/aws/content_encoding.h"

#include <gtest/gtest.h>

#include "core/digest/checksums.h"
#include "tests/core/http/fakes.h"

namespace keelson::api {
namespace {

constexpr std::size_t kLimit = 1000;

// The output of Python's gzip.compress(text, mtime=0).
Bytes from_base64(std::string_view text) {
  return base64_decode(text).value();
}
const Bytes kHello = from_base64("H4sIAAAAAAACA8tIzcnJBwCGphA2BQAAAA==");
const Bytes kDeflated = from_base64("eJzLSM3JyQcABiwCFQ==");  // By zlib.compress.
const Bytes kTwice = from_base64(
    "H4sIAAAAAAACA5Pv5mAAASbm0x5nT55kZ2hbJmDGChQAAKdvtEUZAAAA");  // kHello, compressed once more.
const Bytes kThousandAndOne =
    from_base64("H4sIAAAAAAACA0tMHAWjYBQMewAAI9ckcekDAAA=");  // 1001 times "a".

std::string decoded(const Bytes& body, const std::string& coding) {
  const HttpRequest request = make_request("POST", "/", {{"content-encoding", coding}}, body);
  Bytes room;
  const auto unpacked = unpack_body(request, kLimit, room);
  return unpacked ? std::string(*unpacked) : "refused: " + unpacked.error().message;
}

TEST(ContentEncoding, UnpacksWhatIsGzip) {
  const struct {
    const char* description;
    Bytes body;
    std::string coding, expected;
  } kTable[] = {
      {"gzip", kHello, "gzip", "hello"},
      {"its old name, in capitals", kHello, " X-GZIP ", "hello"},
      {"two members", kHello + kHello, "gzip", "hellohello"},
      {"applied twice", kTwice, "gzip, gzip", "hello"},
      {"no compression", "hello", "identity", "hello"},
      {"the word of old SDKs", "hello", "amz-1.0", "hello"},
      {"deflate", kDeflated, "deflate", "hello"},
      {"an empty body", "", "gzip", "refused: The body ends before its compressed data does."},
      {"plain text", "hello", "gzip",
       "refused: The body is not the compressed data that Content-Encoding promises."},
      {"cut off", kHello.substr(0, kHello.size() - 1), "gzip",
       "refused: The body ends before its compressed data does."},
      {"rubbish behind it", kHello + "hello", "gzip",
       "refused: The body is not the compressed data that Content-Encoding promises."},
      {"a large one", kThousandAndOne, "gzip",
       "refused: The body unpacks to more than 1000 bytes, the most that a request may have."},
      {"another compression", "hello", "br",
       "refused: The Content-Encoding br is not supported: send gzip, or none."},
  };
  for (const auto& row : kTable) {
    EXPECT_EQ(decoded(row.body, row.coding), row.expected) << row.description;
  }
}

TEST(ContentEncoding, NoticesDamage) {
  for (std::size_t i = kHello.size() - 8; i < kHello.size(); ++i) {  // Checksum and length.
    Bytes damaged = kHello;
    damaged[i] ^= 1;
    EXPECT_TRUE(decoded(damaged, "gzip").starts_with("refused")) << i;
  }
}

}  // namespace
}  // namespace keelson::api
