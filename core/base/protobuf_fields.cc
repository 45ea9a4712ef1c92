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

// Returns no std::optional: GCC passes that through memory, which stalls the processor each time.
[[gnu::always_inline]] inline bool read_varint(BytesView& rest, std::uint64_t& value) {
  value = 0;
  for (int shift = 0; shift < 64 && !rest.empty(); shift += 7) {
    const auto octet = static_cast<unsigned char>(rest.front());
    rest.remove_prefix(1);
    value |= static_cast<std::uint64_t>(octet & 0x7f) << shift;
    if (octet < 0x80) return true;
  }
  return false;
}

}  // namespace

void FieldWriter::varint(std::uint64_t value) {
  size_ += varint_size(value);
  if (out_ != nullptr) put_varint(*out_, value);
}

void FieldWriter::add_number(int field, std::uint64_t value) {
  const std::uint64_t head = tag(field, FieldType::varint);
  size_ += varint_size(head) + varint_size(value);
  if (out_ != nullptr) put_field(*out_, head, value);
}

void FieldWriter::add_octets(int field, BytesView octets) {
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
  if (!read_varint(rest, value)) return std::nullopt;
  return value;
}

std::optional<ReadField> take_field(BytesView& rest) {
  std::uint64_t tag = 0;
  if (!read_varint(rest, tag) || tag >> 3 == 0 || tag >> 3 > INT_MAX) return std::nullopt;
  const auto number = static_cast<int>(tag >> 3);
  const auto type = FieldType(tag & 7);
  std::uint64_t size = 0;
  switch (type) {
    case FieldType::fixed64:
      size = 8;
      break;
    case FieldType::fixed32:
      size = 4;
      break;
    case FieldType::octets:
      if (!read_varint(rest, size)) return std::nullopt;
      break;
    case FieldType::varint: {
      std::uint64_t value = 0;
      if (!read_varint(rest, value)) return std::nullopt;
      return ReadField{.number = number, .type = type, .value = value};
    }
    default:
      return std::nullopt;
  }
  if (size > rest.size()) return std::nullopt;
  const BytesView octets = rest.substr(0, size);
  rest.remove_prefix(size);
  return ReadField{.number = number, .type = type, .octets = octets};
}

}  // namespace keelson::protobuf
