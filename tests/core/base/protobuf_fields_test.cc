#include "core/base/protobuf_fields.h"

#include <gtest/gtest.h>

namespace keelson::protobuf {
namespace {

TEST(ProtobufFields, HaveTheBytesOfTheWireFormatsDocumentation) {
  Bytes out;
  FieldWriter writer(out);
  writer.number(1, 150);
  writer.octets(2, "testing");
  EXPECT_EQ(to_hex(out),
            "089601"
            "120774657374696e67");
  EXPECT_EQ(writer.size(), out.size());
}

TEST(ProtobufFields, AllSinksAgreeWhereverTheAppendersBufferEnds) {
  for (std::size_t size = 0; size < 1200; ++size) {
    const auto write = [text = Bytes(size, 'x')](auto& sink) {
      sink.octets(1, text);
      for (int field = 2; field < 40; ++field) sink.number(field, UINT64_MAX >> (field * 7 % 64));
      sink.octets(40, text, true);
    };
    Bytes written, appended;
    FieldWriter writer(written);
    FieldAppender appender(appended);
    FieldCounter counter;
    write(writer);
    write(appender);
    write(counter);
    appender.flush();
    ASSERT_EQ(appended, written) << size;
    ASSERT_EQ(counter.size(), written.size());
  }
}

TEST(ProtobufFields, WhatIsPresentIsWrittenThoughItIsEmpty) {
  Bytes out;
  FieldWriter writer(out);
  writer.octets(1, "");
  writer.number(2, 0);
  EXPECT_EQ(out, "");
  writer.octets(20, "", true);
  EXPECT_EQ(to_hex(out), "a20100");
}

TEST(ProtobufFields, AVarintHasSevenBitsAnOctet) {
  for (int bits = 0; bits < 64; ++bits) {
    for (const std::uint64_t value : {std::uint64_t{1} << bits, (std::uint64_t{1} << bits) - 1}) {
      Bytes out;
      FieldWriter(out).varint(value);
      FieldWriter counter;
      counter.varint(value);
      EXPECT_EQ(out.size(), counter.size()) << value;
      BytesView rest = out;
      EXPECT_EQ(take_varint(rest), value);
      EXPECT_TRUE(rest.empty());
    }
  }
}

TEST(ProtobufFields, WhatIsNoFieldIsNotTaken) {
  for (const Bytes& bytes : {Bytes(), Bytes(1, '\0'), Bytes("\x08"), Bytes("\x0a\x02x"),
                             Bytes("\x0dxyz"), Bytes("\x0b"), Bytes(11, '\xff')}) {
    BytesView rest = bytes;
    EXPECT_FALSE(take_field(rest)) << to_hex(bytes);
  }
}

}  // namespace
}  // namespace keelson::protobuf
