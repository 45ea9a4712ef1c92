#include "core/digest/crc.h"

#include <gtest/gtest.h>

namespace keelson::api {
namespace {

std::uint64_t crc_by_bits(std::uint64_t polynomial, std::uint64_t mask, BytesView bytes) {
  std::uint64_t crc = mask;
  for (const char byte : bytes) {
    crc ^= static_cast<unsigned char>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) * polynomial);
  }
  return crc ^ mask;
}

TEST(CrcTest, GivesThePublishedCheckValues) {
  EXPECT_EQ(Crc::castagnoli().extend(0, "123456789"), 0xe3069283u);
  EXPECT_EQ(Crc::nvme().extend(0, "123456789"), 0xae8b14860a799888u);
}

TEST(CrcTest, FollowsTheDefinitionWhereverTheBytesAreSplit) {
  Bytes bytes;
  for (std::uint32_t i = 0; i < 1100; ++i) bytes += static_cast<char>(i * i * 2654435761u >> 24);
  const auto check = [&](const Crc& crc, std::uint64_t polynomial, std::uint64_t mask) {
    const std::uint64_t whole = crc_by_bits(polynomial, mask, bytes);
    for (std::size_t split = 0; split <= bytes.size(); ++split) {
      const BytesView head = BytesView(bytes).substr(0, split);
      ASSERT_EQ(crc.extend(0, head), crc_by_bits(polynomial, mask, head)) << split;
      ASSERT_EQ(crc.extend(crc.extend(0, head), BytesView(bytes).substr(split)), whole) << split;
    }
  };
  check(Crc::castagnoli(), 0x82f63b78, UINT32_MAX);
  check(Crc::nvme(), 0x9a6c9329ac4bc9b5, UINT64_MAX);
}

}  // namespace
}  // namespace keelson::api
