// Tested by tests/core/state/snapshot_format_test.cc.
#include "core/state/snapshot_format.h"

#include "core/base/packed.h"
#include "core/kv/lost_value.h"

namespace keelson::kv::snapshot {

// --- the records, behind the octet that says which alternative of the variant one is ---

auto members_of(Any<Header> auto& header) {
  return members(header.index, header.term, header.digest, header.tokens, header.limit,
                 sized(header.configuration));
}
auto members_of(Any<Key> auto& key) { return members(key.version, key.key, sized(key.value)); }
auto members_of(Any<Token> auto& token) {
  constexpr std::size_t kOutcomeSize = 13;
  return members(token.number, sized(token.outcome, kOutcomeSize), sized(token.token));
}
auto members_of(Any<End> auto& end) { return members(end.checksum); }

namespace {

// Larger than any batch may be.
constexpr std::uint32_t kRecordMost = 256 << 20;
constexpr std::uint8_t kKindOfLostKey = 4;

template <typename T>
Result<Record> parse_as(BytesView body) {
  T record;
  if (unpack(body, record)) return Record(record);
  return malformed("a record of another size than its kind has");
}

Result<Record> parse_lost_key(BytesView body) {
  Key key{.key = {}, .value = {}, .is_lost = true};
  LostValue lost;
  if (unpack(body, key) && unpack(key.value, lost) && lost.size > 0 && lost.size <= kRecordMost &&
      may_be_lost(key.key)) {
    return Record(key);
  }
  return malformed("a lost value that is none");
}

Result<Record> parse(BytesView body) {
  std::uint8_t kind = 0;
  std::uint8_t version = 0;
  if (!take_packed(body, kind)) return malformed("an empty record");
  switch (kind) {
    case 0:
      if (!take_packed(body, version) || version != kVersion) {
        return malformed("of another version");
      }
      return parse_as<Header>(body);
    case 1: return parse_as<Key>(body);
    case 2: return parse_as<Token>(body);
    case 3: return parse_as<End>(body);
    case kKindOfLostKey: return parse_lost_key(body);
    default: return malformed("a record of unknown kind");
  }
}

}  // namespace

Error malformed(std::string_view what) {
  return {ErrorCode::invalid_argument, "snapshot: " + std::string(what)};
}

void append(Bytes& out, const Record& record, std::uint64_t& checksum) {
  const std::size_t start = out.size();
  append_u32(out, 0);
  const bool is_lost = std::holds_alternative<Key>(record) && std::get<Key>(record).is_lost;
  append_field(out, is_lost ? kKindOfLostKey : static_cast<std::uint8_t>(record.index()));
  if (std::holds_alternative<Header>(record)) append_field(out, kVersion);
  std::visit([&](const auto& one) { append_field(out, one); }, record);
  out.replace(start, 4, packed(static_cast<std::uint32_t>(out.size() - start - 4)));
  if (!std::holds_alternative<End>(record)) {
    checksum = hash64(BytesView(out).substr(start), checksum);
  }
}

Result<std::optional<Record>> take(BytesView& bytes, std::uint64_t& checksum) {
  if (bytes.size() < 4) return std::optional<Record>();
  const std::uint32_t size = read_u32(bytes);
  if (size > kRecordMost) return malformed("a record that is too large");
  if (bytes.size() - 4 < size) return std::optional<Record>();
  TRY(Record record, parse(bytes.substr(4, size)));
  if (!std::holds_alternative<End>(record)) checksum = hash64(bytes.substr(0, 4 + size), checksum);
  bytes.remove_prefix(4 + size);
  return std::optional<Record>(record);
}

}  // namespace keelson::kv::snapshot
