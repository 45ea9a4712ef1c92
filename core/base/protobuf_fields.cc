// Tested by tests/core/base/protobuf_fields_test.cc.
#include "core/base/protobuf_fields.h"

namespace keelson::protobuf {

namespace {

constexpr std::size_t kVarintBytesMax = 10;

}  // namespace

void FieldAppender::long_varint(std::uint64_t value) {
  if (kBufferBytes - used_ < kVarintBytesMax) flush();
  char* next = &buffer_[used_];
  for (; value >= 0x80; value >>= 7) *next++ = static_cast<char>(0x80 | value);
  *next++ = static_cast<char>(value);
  used_ = static_cast<std::size_t>(next - buffer_.data());
}

void FieldAppender::long_raw(BytesView bytes) {
  flush();
  out_ += bytes;
}

void FieldWriter::varint(std::uint64_t value) {
  counter_.varint(value);
  if (out_ == nullptr) return;
  for (; value >= 0x80; value >>= 7) out_->push_back(static_cast<char>(0x80 | value));
  out_->push_back(static_cast<char>(value));
}

void FieldWriter::raw(BytesView bytes) {
  counter_.raw(bytes);
  if (out_ != nullptr) *out_ += bytes;
}

bool take_long_varint(BytesView& rest, std::uint64_t& value) {
  const BytesView bytes = rest;
  std::uint64_t sum = 0;
#pragma GCC unroll 10
  for (std::size_t i = 0; i < kVarintBytesMax; ++i) {
    if (i == bytes.size()) break;
    const auto byte = static_cast<unsigned char>(bytes[i]);
    sum |= static_cast<std::uint64_t>(byte & 0x7f) << (7 * i);
    if (byte >= 0x80) continue;
    rest.remove_prefix(i + 1);
    value = sum;
    return true;
  }
  return false;
}

std::optional<std::uint64_t> take_varint(BytesView& rest) {
  std::uint64_t value = 0;
  if (!take_varint(rest, value)) return std::nullopt;
  return value;
}

std::optional<ReadField> take_field(BytesView& rest) {
  ReadField field;
  if (!take_field(rest, field)) return std::nullopt;
  return field;
}

}  // namespace keelson::protobuf
