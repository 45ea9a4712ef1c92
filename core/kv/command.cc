// Tested by tests/core/kv/command_test.cc.
#include "core/kv/command.h"

#include <fmt/format.h>

#include <utility>

#include "core/base/check.h"
#include "core/kv/command_summary.h"
#include "core/kv/wire.h"

namespace keelson::kv {

// --- the fields of the commands, by the numbers of core/kv/kv.proto ---

constexpr auto wire_form(Of<Prepare>) {
  return std::tuple(field(1, &Prepare::transaction), field(2, &Prepare::primary),
                    field(3, &Prepare::participants), field(4, &Prepare::begun),
                    span<std::chrono::milliseconds>(5, &Prepare::ttl),
                    field(6, &Prepare::conditions), field(7, &Prepare::mutations),
                    field(8, &Prepare::frees_space));
}
constexpr auto wire_form(Of<Decide::Kind>) {
  using Kind = Decide::Kind;
  return std::array{Kind::commit, Kind::abort, Kind::abort_if_expired};
}
constexpr auto wire_form(Of<Decide>) {
  return std::tuple(field(1, &Decide::transaction), field(2, &Decide::kind),
                    field(3, &Decide::prepared_at), field(4, &Decide::expires_at));
}
constexpr auto wire_form(Of<Finish>) {
  return std::tuple(field(1, &Finish::transaction), field(2, &Finish::committed_at));
}
constexpr auto wire_form(Of<Forget>) { return std::tuple(field(1, &Forget::transaction)); }
constexpr auto wire_form(Of<CollectGarbage>) {
  return std::tuple(field(1, &CollectGarbage::from));
}
constexpr auto wire_form(Of<RaiseCeiling>) {
  return std::tuple(field(1, &RaiseCeiling::at_least),
                    span<std::chrono::milliseconds>(2, &RaiseCeiling::step));
}
constexpr auto wire_form(Of<FoundShards>) {
  return std::tuple(field(1, &FoundShards::groups));
}
constexpr auto wire_form(Of<SplitShard>) { return &SplitShard::at; }
constexpr auto wire_form(Of<MoveShard>) {
  return std::tuple(field(1, &MoveShard::from), field(2, &MoveShard::to));
}
constexpr auto wire_form(Of<SwitchShard>) { return &SwitchShard::move; }
constexpr auto wire_form(Of<EndMove>) { return &EndMove::move; }
constexpr auto wire_form(Of<ChangeShards>) {
  return std::tuple(field(1, &ChangeShards::version),
                    one_of<ShardChange>(2, &ChangeShards::change));
}
// The steps of a move: message MoveStep.
constexpr auto wire_form(Of<FenceRange>) {
  return std::tuple(field(1, &FenceRange::move), field(2, &FenceRange::range, &KeyRange::from),
                    field(3, &FenceRange::range, &KeyRange::to));
}
constexpr auto wire_form(Of<ReceiveRows>) {
  return std::tuple(field(1, &ReceiveRows::move), field(2, &ReceiveRows::range, &KeyRange::from),
                    field(3, &ReceiveRows::range, &KeyRange::to), field(4, &ReceiveRows::rows));
}
constexpr auto wire_form(Of<CopyRows>) {
  return std::tuple(field(1, &CopyRows::move), field(2, &CopyRows::range, &KeyRange::from),
                    field(3, &CopyRows::range, &KeyRange::to), field(4, &CopyRows::rows),
                    field(5, &CopyRows::as_of), field(6, &CopyRows::covered));
}
constexpr auto wire_form(Of<OwnRange>) { return std::tuple(field(1, &OwnRange::move)); }
constexpr auto wire_form(Of<DropRange>) { return std::tuple(field(1, &DropRange::move)); }
constexpr auto wire_form(Of<ResetGroup>) {
  return std::tuple(field(1, &ResetGroup::group), field(2, &ResetGroup::shards),
                    field(3, &ResetGroup::at));
}

// In the state of a group.
constexpr auto wire_form(Of<Record>) {
  return std::tuple(field(1, &Record::committed_at), field(2, &Record::participants));
}

namespace {

constexpr std::size_t kHeadBytes = 17;
constexpr char kResultLocked = 2;
constexpr char kResultRejected = 3;
constexpr char kResultMoved = 4;
constexpr std::size_t kOutcomeBytes = 13;

// The kind of a command is its place in the variant, from 1 on.
template <typename T>
Bytes encode_entry(std::size_t place, const T& command) {
  const FixedInts head(static_cast<std::uint8_t>(place + 1), std::uint64_t{0}, std::uint64_t{0});
  const std::size_t size = protobuf::size_of_fields(command);
  Bytes entry;
  entry.reserve(kHeadBytes + size);
  entry += head.view();
  protobuf::append_record(entry, command, size);
  return entry;
}

bool read_command(const protobuf::ReadField& body, std::size_t place, Command& command) {
  if (place != 0) return protobuf::read_alternative(body, place, command);
  // Every node reads every batch, and most batches have a few conditions: allocate only once.
  constexpr std::size_t kUsualConditions = 4;
  Batch& batch = command.emplace<0>();
  batch.conditions.reserve(kUsualConditions);
  return protobuf::read_value(body, batch);
}

Result<void> read_entry(BytesView entry, StampedCommand& read) {
  if (entry.size() < kHeadBytes) return Error{ErrorCode::corrupt, "command: too short"};
  const Stamp stamp{.at = Timestamp(read_u64(entry.substr(1))),
                    .safe_point = Timestamp(read_u64(entry.substr(9)))};
  if (stamp.safe_point > stamp.at) return Error{ErrorCode::corrupt, "command: its stamp is none"};
  const std::size_t kind = static_cast<unsigned char>(entry.front());
  const protobuf::ReadField body{.type = protobuf::FieldType::octets,
                                 .octets = entry.substr(kHeadBytes)};
  read.stamp = stamp;
  if (read_command(body, kind - 1, read.command)) return {};
  return Error{ErrorCode::corrupt, fmt::format("command of kind {}: its {} bytes are not one",
                                               kind, body.octets.size())};
}

}  // namespace

// Every entry of the log passes through here, so it is not decoded.
void append_summary(Bytes& out, BytesView command) {
  static_assert(std::is_same_v<std::variant_alternative_t<1, Command>, Prepare>);
  constexpr std::size_t kShortBytes = 1024;
  const bool is_batch = command.starts_with('\1');
  if (command.size() < kHeadBytes || (!is_batch && !command.starts_with('\2'))) {
    if (command.size() <= kShortBytes) out += command;
    return;
  }
  const int mutations = is_batch ? 3 : 7;
  protobuf::FieldAppender summary(out);
  summary.raw(command.substr(0, kHeadBytes));
  command.remove_prefix(kHeadBytes);
  for (protobuf::ReadField read, key; protobuf::take_field(command, read);) {
    // Field 1 is the token or the transaction. Field 6 has the conditions, which a Prepare locks.
    if (read.number == 1 || (!is_batch && read.number == 6))
      summary.octets(read.number, read.octets);
    BytesView rest = read.octets;
    if (read.number != mutations || !protobuf::take_field(rest, key)) continue;
    summary.octets(mutations, read.octets.substr(0, read.octets.size() - rest.size()));
  }
  summary.flush();
}

Bytes encode_command(const Batch& batch) { return encode_entry(0, batch); }

Bytes encode_command(const Command& command) {
  return std::visit([&](const auto& one) { return encode_entry(command.index(), one); }, command);
}

void set_stamp(Bytes& entry, const Stamp& stamp) {
  CHECK(entry.size() >= kHeadBytes);
  CHECK(stamp.safe_point <= stamp.at);
  const FixedInts times(stamp.at.value, stamp.safe_point.value);
  times.view().copy(&entry[1], kHeadBytes - 1);
}

Result<StampedCommand> decode_command(BytesView entry) {
  Result<StampedCommand> read(std::in_place);  // A command is costly to move.
  if (auto done = read_entry(entry, *read); !done) read = std::move(done).error();
  return read;
}

Bytes encode(const BatchResult& result) {
  if (result.outcome) {
    const auto& [applied, failed_condition, version, mutations, source] = *result.outcome;
    const FixedInts fields(static_cast<std::uint8_t>(applied),
                           static_cast<std::uint32_t>(failed_condition), version);
    return Bytes(fields.view());
  }
  if (result.has_moved) return Bytes(1, kResultMoved);
  if (!result.lock) return Bytes(1, kResultRejected);
  return kResultLocked + protobuf::encode_record(*result.lock);
}

BatchResult decode_batch_result(BytesView bytes) {
  CHECK(!bytes.empty());
  if (bytes.front() == kResultRejected) return {};
  if (bytes.front() == kResultMoved) return {.has_moved = true};
  if (bytes.front() == kResultLocked) {
    auto lock = protobuf::decode_record<Lock>(bytes.substr(1), "lock");
    CHECK(lock.has_value());
    return {.lock = *std::move(lock)};
  }
  CHECK(bytes.size() == kOutcomeBytes);
  return {.outcome = BatchOutcome{.applied = bytes[0] != '\0',
                                  .failed_condition = read_u32(bytes.substr(1)),
                                  .version = read_u64(bytes.substr(5))}};
}

Timestamp time_of_outcome(BytesView bytes) {
  return Timestamp(bytes.size() == kOutcomeBytes ? read_u64(bytes.substr(5)) : 0);
}

Bytes encode(const CommandResult& result) { return protobuf::encode_record(result); }

Result<CommandResult> decode_command_result(BytesView bytes) {
  return protobuf::decode_record<CommandResult>(bytes, "result of a command");
}

Bytes encode(const Record& record) { return protobuf::encode_record(record); }

Result<Record> decode_record(BytesView bytes) {
  return protobuf::decode_record<Record>(bytes, "record of a transaction");
}

}  // namespace keelson::kv
