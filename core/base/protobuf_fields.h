// Fields in protobuf's wire format, one by one. core/base/protobuf_record.h makes records of them.
// As in proto3, a number of 0 and empty octets are left out.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/base/bytes.h"

namespace keelson::protobuf {

enum class FieldType : std::uint8_t { varint = 0, fixed64 = 1, octets = 2, fixed32 = 5 };

// Turns fields into calls of Sink::varint() and Sink::raw().
template <typename Sink>
class FieldSink {
 public:
  // `is_present`: the field has a presence of its own, and is written though it is 0 or empty.
  void number(int field, std::uint64_t value, bool is_present = false) {
    if (value != 0 || is_present) head(field, FieldType::varint, value);
  }
  void octets(int field, BytesView octets, bool is_present = false) {
    if (octets.empty() && !is_present) return;
    begin_message(field, octets.size());
    static_cast<Sink*>(this)->raw(octets);
  }
  // The head of a message, or of packed numbers, that follow and take `size` octets.
  void begin_message(int field, std::size_t size) { head(field, FieldType::octets, size); }

 private:
  void head(int field, FieldType type, std::uint64_t value) {
    auto* const sink = static_cast<Sink*>(this);
    sink->varint(static_cast<std::uint64_t>(field) << 3 | static_cast<std::uint64_t>(type));
    sink->varint(value);
  }
};

// Counts the bytes that fields take.
class FieldCounter : public FieldSink<FieldCounter> {
 public:
  void varint(std::uint64_t value) {
    size_ += value < 0x80 ? 1 : (static_cast<std::size_t>(std::bit_width(value)) + 6) / 7;
  }
  void raw(BytesView bytes) { size_ += bytes.size(); }
  void skip(std::size_t size) { size_ += size; }

  std::size_t size() const { return size_; }

 private:
  std::size_t size_ = 0;
};

// Appends fields to a string. It gathers small ones, because each append to a string is costly, so
// the string is complete only after flush().
class FieldAppender : public FieldSink<FieldAppender> {
 public:
  explicit FieldAppender(Bytes& out) : out_(out) {}

  void varint(std::uint64_t value) {
    if (value < 0x80 && used_ < kBufferBytes) {
      buffer_[used_++] = static_cast<char>(value);
    } else {
      long_varint(value);
    }
  }
  void raw(BytesView bytes) {
    if (bytes.size() > kBufferBytes - used_) return long_raw(bytes);
    std::copy(bytes.begin(), bytes.end(), buffer_.data() + used_);
    used_ += bytes.size();
  }
  void flush() {
    if (used_ > 0) out_.append(buffer_.data(), used_);
    used_ = 0;
  }

 private:
  static constexpr std::size_t kBufferBytes = 1024;

  void long_varint(std::uint64_t value);
  void long_raw(BytesView bytes);

  Bytes& out_;
  std::size_t used_ = 0;
  std::array<char, kBufferBytes> buffer_;
};

// Appends each field at once, and counts.
class FieldWriter : public FieldSink<FieldWriter> {
 public:
  // This writer appends nothing, and only counts.
  FieldWriter() = default;
  explicit FieldWriter(Bytes& out) : out_(&out) {}

  void varint(std::uint64_t value);
  void raw(BytesView bytes);

  std::size_t size() const { return counter_.size(); }

 private:
  Bytes* const out_ = nullptr;
  FieldCounter counter_;
};

struct ReadField {
  int number = 0;
  FieldType type = FieldType::varint;
  std::uint64_t value = 0;  // Of a varint.
  BytesView octets = {};    // Of all other types.
};

// These take what is at the front, and return false if it is malformed or not whole.
bool take_long_varint(BytesView& rest, std::uint64_t& value);
inline bool take_varint(BytesView& rest, std::uint64_t& value) {
  if (rest.empty() || static_cast<unsigned char>(rest.front()) >= 0x80) {
    return take_long_varint(rest, value);
  }
  value = static_cast<unsigned char>(rest.front());
  rest.remove_prefix(1);
  return true;
}
[[gnu::always_inline]] inline bool take_field(BytesView& rest, ReadField& field) {
  std::uint64_t tag = 0;
  if (!take_varint(rest, tag) || tag >> 3 == 0 || tag >> 3 > INT_MAX) return false;
  field = {.number = static_cast<int>(tag >> 3), .type = FieldType(tag & 7)};
  if (field.type == FieldType::varint) return take_varint(rest, field.value);
  std::uint64_t size = field.type == FieldType::fixed64 ? 8 : 4;
  const bool is_fixed = field.type == FieldType::fixed64 || field.type == FieldType::fixed32;
  const bool has_size = field.type == FieldType::octets ? take_varint(rest, size) : is_fixed;
  if (!has_size || size > rest.size()) return false;
  field.octets = {rest.data(), size};
  rest.remove_prefix(size);
  return true;
}

// These return nothing in the same cases.
std::optional<ReadField> take_field(BytesView& rest);
std::optional<std::uint64_t> take_varint(BytesView& rest);

}  // namespace keelson::protobuf
