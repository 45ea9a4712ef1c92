#include "core/base/packed.h"

#include <gtest/gtest.h>

#include <vector>

#include "core/base/strong_int.h"

namespace keelson {
namespace {

enum class Shade : std::uint8_t { red, blue };

struct Entry {
  StrongInt<struct EntryTag> id;
  Bytes name;
  bool operator==(const Entry&) const = default;
};

auto members_of(Any<Entry> auto& entry) {
  return members(entry.id, entry.name);
}

TEST(PackedTest, EachTypeHasItsOctetsAndComesBack) {
  const std::map<std::uint32_t, Entry> entries = {{7, {{}, "x"}}};
  const Bytes nonce = "nonce";
  const Bytes octets =
      packed(true, Shade::blue, std::uint32_t{258}, std::int64_t{-1}, sized(nonce, 5), entries);
  EXPECT_EQ(to_hex(octets),
            "01"
            "01"
            "02010000"
            "ffffffffffffffff"
            "6e6f6e6365"
            "0100000000000000"
            "07000000"
            "0000000000000000"
            "01000000"
            "78");

  bool flag = false;
  Shade colour = Shade::red;
  std::uint32_t number = 0;
  std::int64_t negative = 0;
  Bytes read_nonce;
  std::map<std::uint32_t, Entry> read;
  ASSERT_TRUE(unpack(octets, flag, colour, number, negative, sized(read_nonce, 5), read));
  EXPECT_TRUE(flag);
  EXPECT_EQ(colour, Shade::blue);
  EXPECT_EQ(number, 258u);
  EXPECT_EQ(negative, -1);
  EXPECT_EQ(read_nonce, nonce);
  EXPECT_EQ(read, entries);
}

TEST(PackedTest, WhatIsCutOffOrTooLongIsNotUnpacked) {
  const Bytes octets = packed(std::uint32_t{1}, Bytes("name"), std::vector<std::uint64_t>{5, 6});
  std::uint32_t number = 0;
  Bytes name;
  std::vector<std::uint64_t> list;
  for (std::size_t size = 0; size < octets.size(); ++size) {
    EXPECT_FALSE(unpack(BytesView(octets).substr(0, size), number, name, list)) << size;
  }
  EXPECT_FALSE(unpack(octets + "x", number, name, list));
  list.clear();
  EXPECT_TRUE(unpack(octets, number, name, list));
  EXPECT_EQ(list, (std::vector<std::uint64_t>{5, 6}));
}

TEST(PackedTest, TheRestGoesUpToTheEnd) {
  BytesView number, rest;
  EXPECT_TRUE(unpack("12345", sized(number, 2), sized(rest)));
  EXPECT_EQ(rest, "345");
  EXPECT_TRUE(unpack("12", sized(number, 2), sized(rest)));
  EXPECT_EQ(rest, "");
}

TEST(PackedTest, KeysSortAsTheirNumbersDo) {
  Bytes low, high;
  append_number(low, std::uint32_t{255});
  append_number(high, std::uint32_t{256});
  EXPECT_LT(low, high);
  EXPECT_EQ(read_number<std::uint32_t>(high), 256u);
}

}  // namespace
}  // namespace keelson
