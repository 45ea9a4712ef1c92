// Tested by tests/core/dynamodb/streams_test.cc.
#include "core/dynamodb/store/stream_record.h"

#include <fmt/format.h>

#include "core/base/number.h"
#include "core/dynamodb/values/attribute_json.h"
#include "core/dynamodb/values/item_record.h"
#include "core/http/json.h"
#include "core/kv/hlc.h"

namespace keelson::api::dynamodb {

namespace {

// Records store the event, so these numbers never change.
enum class StreamEvent : std::uint8_t { insert, modify, remove };
constexpr std::string_view kEventNames[] = {"INSERT", "MODIFY", "REMOVE"};
constexpr std::size_t kRecordHeadOctets = 6;

Error damaged_record() {
  return {ErrorCode::corrupt, "a stream record cannot be read"};
}

// Takes one item off the front of `rest`, and appends it as a JSON member unless it is absent.
Result<void> append_image(std::string& out, std::string_view name, BytesView& rest) {
  if (rest.size() < 4 || rest.size() - 4 < read_u32(rest)) return damaged_record();
  const BytesView image = rest.substr(4, read_u32(rest));
  rest.remove_prefix(4 + image.size());
  if (image.empty()) return {};
  TRY(const Item item, decode_item(image));
  out += fmt::format(R"(,"{}":)", name);
  append_json(out, item);
  return {};
}

}  // namespace

std::string SequenceNumber::to_string() const {
  return fmt::format("1{:020}{:04}", version, position);
}

std::optional<SequenceNumber> SequenceNumber::parse(std::string_view text) {
  // Clients that treat numbers as integers may pad them.
  while (text.starts_with('0')) text.remove_prefix(1);
  if (text.size() != 25 || text[0] != '1') return std::nullopt;
  const auto version = parse_number(text.substr(1, 20));
  const auto position = parse_number<std::uint32_t>(text.substr(21));
  if (!version || !position) return std::nullopt;
  return SequenceNumber{*version, *position};
}

EncodedChange encode_change(Stream::View view, const Item& key, const Item& before,
                            const Item& after, bool is_expiry) {
  const Item none;
  const Item& old_image = has_old_image(view) ? before : none;
  const Item& new_image = has_new_image(view) ? after : none;
  StreamEvent event = StreamEvent::modify;
  if (before.empty()) event = StreamEvent::insert;
  if (after.empty()) event = StreamEvent::remove;
  EncodedChange change{
      .record = {static_cast<char>(event), static_cast<char>(is_expiry)},
      .size = static_cast<std::uint32_t>(size_of(key) + size_of(old_image) + size_of(new_image))};
  append_u32(change.record, change.size);
  for (const Item* const item : {&key, &old_image, &new_image}) {
    const Bytes image = item->empty() ? Bytes() : encode_item(*item);
    append_u32(change.record, static_cast<std::uint32_t>(image.size()));
    change.record += image;
  }
  return change;
}

Result<void> append_json(std::string& out, const StreamRecord& record, Stream::View view,
                         std::string_view region) {
  const BytesView stored = record.record;
  if (stored.size() < kRecordHeadOctets) return damaged_record();
  const auto event = static_cast<unsigned char>(stored[0]);
  if (event >= std::size(kEventNames)) return damaged_record();
  out += fmt::format(
      R"({{"eventID":"{}","eventName":"{}","eventVersion":"1.1","eventSource":"aws:dynamodb",)"
      R"("awsRegion":{},"dynamodb":{{"ApproximateCreationDateTime":{})",
      to_hex(record.id), kEventNames[event], json_quote(region),
      kv::ms_of(kv::Timestamp(record.number.version)) / 1000);
  BytesView images = stored.substr(kRecordHeadOctets);
  for (const std::string_view name : {"Keys", "OldImage", "NewImage"}) {
    TRY(append_image(out, name, images));
  }
  out += fmt::format(R"(,"SequenceNumber":"{}","SizeBytes":{},"StreamViewType":"{}"}})",
                     record.number.to_string(), read_u32(stored.substr(2)), name_of(view));
  if (stored[1] != 0) {
    out += R"(,"userIdentity":{"Type":"Service","PrincipalId":"dynamodb.amazonaws.com"})";
  }
  out += '}';
  return {};
}

}  // namespace keelson::api::dynamodb
