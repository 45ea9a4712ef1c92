// The binary records that peers send and that the store holds. Most have one grammar, so every part
// of the input goes to every decoder. The parts are also applied, in order, as entries of a log.

#include "core/s3/store/records.h"
#include "admin/operations/overview.h"
#include "core/access/users.h"
#include "core/coordinator/forward.h"
#include "core/coordinator/token_rows.h"
#include "core/dynamodb/store/receipts.h"
#include "core/dynamodb/store/table.h"
#include "core/dynamodb/values/item_record.h"
#include "core/kv/command_summary.h"
#include "core/kv/gaps.h"
#include "core/placement/messages.h"
#include "core/recovery/messages.h"
#include "core/s3/store/outbox.h"
#include "core/sns/topic.h"
#include "core/sqs/operations/move_tasks.h"
#include "core/sqs/receiving/fifo_receiver.h"
#include "core/state/state_bodies.h"
#include "core/transport/parts.h"
#include "core/transport/transport.h"
#include "tests/core/kv/map_store.h"
#include "tests/fuzz/checks.h"

namespace keelson::fuzz {
namespace {

constexpr auto kEncode = [](const auto& record) -> Bytes {
  if constexpr (requires { record.encode(); }) {
    return record.encode();
  } else if constexpr (requires { to_bytes(record); }) {
    return to_bytes(record);
  } else {
    return encode(record);
  }
};

void check_decoders(BytesView bytes, const auto&... decoders) {
  (check_round_trip(bytes, decoders, kEncode), ...);
}

template <typename Record>
auto decode_row(BytesView bytes) {
  if constexpr (requires { Record::decode(bytes); }) {
    return Record::decode(bytes);
  } else if constexpr (requires { Record::decode(bytes, 1); }) {
    return Record::decode(bytes, 1);
  } else {
    return Record::decode({Bytes(bytes), 1});
  }
}

template <typename... Records>
void check_rows(BytesView bytes) {
  check_decoders(bytes, &decode_row<Records>...);
}

Bytes encode_message(const raft::Message& message) {
  Bytes bytes;
  raft::encode(message, bytes);
  return bytes;
}

// A heartbeat must not bring in a message that its long form could not.
Bytes encode_beats(const std::vector<raft::GroupMessage>& beats) {
  Bytes bytes;
  for (const auto& [group, message] : beats) {
    CHECK(raft::decode(encode_message(message)).has_value());
    raft::append_beat(bytes, group, message);
  }
  return bytes;
}

void check_frame(BytesView bytes) {
  std::size_t size = 0;
  raft::FrameSeal seal("a key that is in no corpus at all");
  const auto forged = raft::parse_frame(bytes, 1024, size, &seal);
  CHECK(!forged || !*forged);
  const auto frame = raft::parse_frame(bytes, 1024, size);
  if (!frame || !*frame) return;
  Bytes again;
  raft::append_frame(again, (*frame)->kind, {}, (*frame)->body);
  CHECK(again == bytes.substr(0, size) && raft::octets_missing(bytes, nullptr) == 0);
}

void check_messages(BytesView bytes) {
  check_frame(bytes);
  const auto decode_message = [](BytesView message) -> Result<raft::Message> {
    TRY(const auto body, raft::parse_raft_body(raft::u64_head(0).append(message)));
    return body.message;
  };
  check_round_trip(bytes, decode_message, encode_message);
  check_round_trip(bytes, raft::parse_beats, encode_beats);
  check_decoders(bytes, raft::decode_hello, raft::decode_configuration,
                 kv::forward_request_from_bytes, kv::forward_reply_from_bytes,
                 placement::decode_request, placement::decode_reply, recovery::decode_request,
                 recovery::decode_reply, admin::NodeReport::decode);
}

void check_rows_of_groups(BytesView bytes) {
  check_decoders(bytes, kv::decode_command_result, kv::decode_record, kv::decode_ownership,
                 kv::decode_clock, kv::decode_shard_map, kv::decode_body_reference,
                 placement::decode_directory, placement::decode_new_groups);
  const kv::Gaps gaps = kv::Gaps::of({Bytes(bytes), 1});
  CHECK(kv::Gaps::of(gaps.to_row().value).ranges == gaps.ranges);
  (void)kv::TokenRow::decode({kv::own_token_key("token"), {Bytes(bytes), 1}});
}

void check_rows_of_services(BytesView bytes) {
  namespace s3 = api::s3;
  namespace sqs = api::sqs;
  namespace dynamodb = api::dynamodb;
  check_rows<s3::BucketRecord, s3::VersioningRecord, s3::PolicyRecord, s3::LifecycleRecord,
             s3::ExpiryRecord, s3::BucketEntry, s3::ObjectHead, s3::ObjectRecord, s3::BlobRecord,
             s3::UploadRecord, s3::CompletedRecord, s3::PartRecord, s3::EventRecord>(bytes);
  check_rows<dynamodb::Table, dynamodb::Receipt, dynamodb::AttemptStop>(bytes);
  check_round_trip(bytes, dynamodb::decode_item, dynamodb::encode_item);
  check_rows<sqs::Queue, sqs::Message, sqs::MessageState, sqs::AttemptRecord, api::sns::Topic,
             access::UserRecord, access::SessionRecord>(bytes);
  check_decoders(bytes, [](const Bytes& row) {
    return sqs::MoveTask::decode(Bytes(64, 'k'), {row, 1});
  });
}

// Returns the entry as this release would have written it.
Bytes rewritten(BytesView entry) {
  Bytes summary;
  kv::append_summary(summary, entry);
  const auto read = kv::decode_command(entry);
  if (!read) return {};
  Bytes again = kv::encode_command(read->command);
  kv::set_stamp(again, read->stamp);
  CHECK(kv::decode_command(again)->command.index() == read->command.index());
  return again;
}

// A replica stops by design at a step of a shard's move that contradicts its state.
bool has_preconditions(BytesView entry) {
  const auto read = kv::decode_command(entry);
  return read && read->command.index() >= kv::Command(kv::FenceRange{}).index();
}

void check(std::string_view input) {
  Marks marks;
  kv::MapStore replica(marks), other(marks);
  raft::PartReader parts(64);
  while (!input.empty()) {
    const BytesView part = take_part(input);
    check_messages(part);
    check_rows_of_groups(part);
    check_rows_of_services(part);
    const auto whole = parts.take(part);
    CHECK(!whole || !*whole || (*whole)->body.size() <= 64);
    const Bytes again = rewritten(part);
    if (has_preconditions(part)) continue;
    const raft::LogIndex index = replica.last_applied().next();
    CHECK(replica.apply(index, part) == other.apply(index, again));
  }
  CHECK(replica.content_digest() == other.content_digest());
}

}  // namespace
}  // namespace keelson::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  keelson::fuzz::check({reinterpret_cast<const char*>(data), size});
  return 0;
}
