// Tested by tests/core/base/protobuf_fields_test.cc.
#include "core/base/protobuf_fields.h"

#include <bit>
#include <climits>

namespace keelson::protobuf {

namespace {

std::uint64_t tag(int field, FieldType type) {
  return static_cast<std::uint64_t>(field) << 3 | static_cast<std::uint64_t>(type);
}

std::size_t varint_size(std::uint64_t value) {
  return value < 0x80 ? 1 : (static_cast<std::size_t>(std::bit_width(value)) + 6) / 7;
}

void put_varint(Bytes& out, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) out.push_back(static_cast<char>(0x80 | (value & 0x7f)));
  out.push_back(static_cast<char>(value));
}

// A tag and the number behind it. Fields are counted more often than they are written, so the
// writing is kept out of the functions that count.
[[gnu::noinline]] void put_field(Bytes& out, std::uint64_t tag, std::uint64_t value) {
  put_varint(out, tag);
  put_varint(out, value);
}

[[gnu::noinline]] void put_octets(Bytes& out, std::uint64_t tag, BytesView octets) {
  put_field(out, tag, octets.size());
  out.append(octets);
}

}  // namespace

void FieldWriter::varint(std::uint64_t value) {
  size_ += varint_size(value);
  if (out_ != nullptr) put_varint(*out_, value);
}

void FieldWriter::number(int field, std::uint64_t value, bool is_present) {
  if (value == 0 && !is_present) return;
  const std::uint64_t head = tag(field, FieldType::varint);
  size_ += varint_size(head) + varint_size(value);
  if (out_ != nullptr) put_field(*out_, head, value);
}

void FieldWriter::octets(int field, BytesView octets, bool is_present) {
  if (octets.empty() && !is_present) return;
  const std::uint64_t head = tag(field, FieldType::octets);
  size_ += varint_size(head) + varint_size(octets.size()) + octets.size();
  if (out_ != nullptr) put_octets(*out_, head, octets);
}

void FieldWriter::begin_message(int field, std::size_t size) {
  const std::uint64_t head = tag(field, FieldType::octets);
  size_ += varint_size(head) + varint_size(size);
  if (out_ != nullptr) put_field(*out_, head, size);
}

std::optional<std::uint64_t> take_varint(BytesView& rest) {
  std::uint64_t value = 0;
  for (int shift = 0; shift < 64 && !rest.empty(); shift += 7) {
    const auto octet = static_cast<unsigned char>(rest.front());
    rest.remove_prefix(1);
    value |= static_cast<std::uint64_t>(octet & 0x7f) << shift;
    if (octet < 0x80) return value;
  }
  return std::nullopt;
}

std::optional<ReadField> take_field(BytesView& rest) {
  const auto tag = take_varint(rest);
  if (!tag || *tag >> 3 == 0 || *tag >> 3 > INT_MAX) return std::nullopt;
  ReadField field{.number = static_cast<int>(*tag >> 3), .type = FieldType(*tag & 7)};
  std::optional<std::uint64_t> size;
  switch (field.type) {
    case FieldType::fixed64:
      size = 8;
      break;
    case FieldType::fixed32:
      size = 4;
      break;
    case FieldType::octets:
      size = take_varint(rest);
      break;
    case FieldType::varint: {
      const auto value = take_varint(rest);
      if (!value) return std::nullopt;
      field.value = *value;
      return field;
    }
  }
  if (!size || *size > rest.size()) return std::nullopt;
  field.octets = rest.substr(0, *size);
  rest.remove_prefix(*size);
  return field;
}

}  // namespace keelson::protobuf
