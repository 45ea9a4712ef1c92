// Tested by tests/core/transport/frame_test.cc.
#include "core/transport/frame.h"

#include <fmt/format.h>

namespace keelson::raft {

namespace {

constexpr std::size_t kLengthSize = 4;
constexpr std::size_t kChecksumSize = 8;

struct Split {
  BytesView check;
  BytesView payload;  // Never empty.
};

Result<std::optional<Split>> split(BytesView bytes, std::size_t check_size,
                                   std::size_t frame_bytes_max) {
  if (bytes.size() < kLengthSize) return std::optional<Split>();
  const std::size_t length = read_u32(bytes);
  if (length == 0 || length > frame_bytes_max) {
    return Error{ErrorCode::corrupt, fmt::format("frame of {} bytes", length)};
  }
  const std::size_t header_size = kLengthSize + check_size;
  if (bytes.size() < header_size + length) return std::optional<Split>();
  return std::optional<Split>(
      Split{bytes.substr(kLengthSize, check_size), bytes.substr(header_size, length)});
}

Frame to_frame(const Split& split, std::size_t& consumed) {
  consumed = kLengthSize + split.check.size() + split.payload.size();
  return {static_cast<FrameKind>(split.payload.front()), split.payload.substr(1)};
}

}  // namespace

Bytes u64_head(std::uint64_t value) {
  Bytes head;
  append_u64(head, value);
  return head;
}

FrameSeal::FrameSeal(BytesView key) : code_(hmac_sha256(key, "keelson gmac")) {}

Bytes FrameSeal::next(BytesView payload) {
  const auto tag = code_.of(number_++, payload);
  static_assert(tag.size() == kSize);
  return Bytes(tag.data(), tag.size());
}

Result<std::optional<Frame>> parse_frame(BytesView bytes, std::size_t frame_bytes_max,
                                         std::size_t& consumed, FrameSeal* seal) {
  consumed = 0;
  const std::size_t check_size = seal != nullptr ? FrameSeal::kSize : kChecksumSize;
  TRY(const auto found, split(bytes, check_size, frame_bytes_max));
  if (!found) return std::optional<Frame>();
  if (seal != nullptr) {
    if (!equal_in_constant_time(seal->next(found->payload), found->check)) {
      return Error{ErrorCode::corrupt, "a frame's seal does not match"};
    }
  } else if (hash64(found->payload) != read_u64(found->check)) {
    return Error{ErrorCode::corrupt, "a frame's checksum does not match"};
  }
  return std::optional<Frame>(to_frame(*found, consumed));
}

Result<std::optional<Frame>> parse_frame_without_key(BytesView bytes, std::size_t frame_bytes_max,
                                                     std::size_t& consumed) {
  consumed = 0;
  TRY(const auto found, split(bytes, FrameSeal::kSize, frame_bytes_max));
  if (!found) return std::optional<Frame>();
  return std::optional<Frame>(to_frame(*found, consumed));
}

std::size_t octets_missing(BytesView bytes, const FrameSeal* seal) {
  if (bytes.size() < kLengthSize) return 0;
  const std::size_t check_size = seal != nullptr ? FrameSeal::kSize : kChecksumSize;
  const std::size_t whole = kLengthSize + check_size + read_u32(bytes);
  return whole > bytes.size() ? whole - bytes.size() : 0;
}

std::size_t frame_head_size(bool is_sealed) {
  return kLengthSize + (is_sealed ? FrameSeal::kSize : kChecksumSize) + 1;
}

void finish_frame(Bytes& out, std::size_t at, FrameKind kind, FrameSeal* seal) {
  const std::size_t payload_at = at + frame_head_size(seal != nullptr) - 1;
  CHECK(payload_at < out.size());
  out[payload_at] = static_cast<char>(kind);
  const BytesView payload = BytesView(out).substr(payload_at);
  FixedInts(static_cast<std::uint32_t>(payload.size())).view().copy(&out[at], kLengthSize);
  char* const check = &out[at + kLengthSize];
  if (seal != nullptr) {
    seal->next(payload).copy(check, FrameSeal::kSize);
  } else {
    FixedInts(hash64(payload)).view().copy(check, kChecksumSize);
  }
}

void append_frame(Bytes& out, FrameKind kind, BytesView head, BytesView body, FrameSeal* seal) {
  const std::size_t at = out.size();
  out.append(frame_head_size(seal != nullptr), '\0');
  out.append(head);
  out.append(body);
  finish_frame(out, at, kind, seal);
}

}  // namespace keelson::raft
