// Fields in protobuf's wire format, one by one. core/base/protobuf_record.h makes records of them.
// As in proto3, a number of 0 and empty octets are left out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/base/bytes.h"

namespace keelson::protobuf {

class FieldWriter {
 public:
  // Appends nothing, and counts the octets.
  FieldWriter() = default;
  explicit FieldWriter(Bytes& out) : out_(&out) {}

  // `is_present`: the field has a presence of its own, and is written though it is 0 or empty.
  void number(int field, std::uint64_t value, bool is_present = false) {
    if (value != 0 || is_present) add_number(field, value);
  }
  void octets(int field, BytesView octets, bool is_present = false) {
    if (!octets.empty() || is_present) add_octets(field, octets);
  }
  // The head of a message, or of packed numbers, that follow and take `size` octets.
  void begin_message(int field, std::size_t size);
  void varint(std::uint64_t value);

  std::size_t size() const { return size_; }

 private:
  void add_number(int field, std::uint64_t value);
  void add_octets(int field, BytesView octets);

  Bytes* const out_ = nullptr;
  std::size_t size_ = 0;
};

enum class FieldType : std::uint8_t { varint = 0, fixed64 = 1, octets = 2, fixed32 = 5 };

struct ReadField {
  int number = 0;
  FieldType type = FieldType::varint;
  std::uint64_t value = 0;  // Of a varint.
  BytesView octets = {};    // Of all other types.
};

// Take what is at the front. Nothing if it is none, or not whole.
std::optional<ReadField> take_field(BytesView& rest);
std::optional<std::uint64_t> take_varint(BytesView& rest);

// For programs that were written for earlier releases.
inline void append_varint(Bytes& out, std::uint64_t value) {
  FieldWriter(out).varint(value);
}
inline void append_number(Bytes& out, int field, std::uint64_t value) {
  FieldWriter(out).number(field, value);
}
inline void append_octets(Bytes& out, int field, BytesView octets) {
  FieldWriter(out).octets(field, octets);
}
inline void append_present(Bytes& out, int field, BytesView octets) {
  FieldWriter(out).octets(field, octets, true);
}
inline void begin_message(Bytes& out, int field, std::size_t size) {
  FieldWriter(out).begin_message(field, size);
}
inline std::size_t size_of_varint(std::uint64_t value) {
  FieldWriter counted;
  counted.varint(value);
  return counted.size();
}
inline std::size_t size_of_number(int field, std::uint64_t value) {
  FieldWriter counted;
  counted.number(field, value);
  return counted.size();
}
inline std::size_t size_of_present(int field, std::size_t size) {
  FieldWriter counted;
  counted.begin_message(field, size);
  return counted.size() + size;
}
inline std::size_t size_of_octets(int field, std::size_t size) {
  return size == 0 ? 0 : size_of_present(field, size);
}

}  // namespace keelson::protobuf
