// Tested by the scenario lost_majority.
#include "core/recovery/messages.h"

#include "core/kv/wire.h"
#include "core/raft/messages.h"
#include "core/recovery/fork_wire.h"

namespace keelson::recovery {

using protobuf::field;
using protobuf::Of;

namespace {

// A member that has an encoding of its own. Its default value stays if the bytes are damaged.
template <auto decode, typename Record, typename T>
constexpr auto encoded(int number, T Record::*member) {
  return protobuf::converted<Bytes>(
      number, [member](const Record& record) { return encode(record.*member); },
      [member](Record& record, const Bytes& bytes) {
        if (auto value = decode(bytes)) record.*member = *std::move(value);
      });
}

}  // namespace

constexpr auto wire_form(Of<LastCommand>) {
  return std::tuple(field(1, &LastCommand::at, &raft::LogStart::index),
                    field(2, &LastCommand::at, &raft::LogStart::term),
                    field(3, &LastCommand::stamp));
}
constexpr auto wire_form(Of<Replica>) {
  return std::tuple(
      field(1, &Replica::group), field(2, &Replica::term), field(3, &Replica::last_term),
      field(4, &Replica::last_index), field(5, &Replica::has_data), field(6, &Replica::may_stand),
      field(7, &Replica::is_leader),
      encoded<raft::decode_configuration>(8, &Replica::configuration),
      encoded<kv::decode_ownership>(9, &Replica::ownership), field(10, &Replica::locks),
      field(11, &Replica::is_damaged), field(12, &Replica::is_set_aside),
      field(13, &Replica::missing), field(14, &Replica::applied),
      field(15, &Replica::lacks_entries), field(16, &Replica::is_examined),
      field(17, &Replica::log_start, &raft::LogStart::index),
      field(18, &Replica::log_start, &raft::LogStart::term), field(19, &Replica::damaged_keys),
      field(20, &Replica::snapshots_owed), field(21, &Replica::last_command),
      field(22, &Replica::unreadable_entries), field(23, &Replica::digest),
      field(24, &Replica::is_forecast), field(25, &Replica::forecast),
      field(26, &Replica::merge_loss), field(27, &Replica::last_unreadable),
      field(28, &Replica::term_ends), field(29, &Replica::is_frozen),
      field(30, &Replica::snapshot_bytes));
}
constexpr auto wire_form(Of<NodeReport>) {
  return std::tuple(
      field(1, &NodeReport::id), field(2, &NodeReport::incarnation), field(3, &NodeReport::now),
      encoded<kv::decode_shard_map>(4, &NodeReport::shards), field(5, &NodeReport::replicas),
      field(6, &NodeReport::can_merge), field(7, &NodeReport::can_resume),
      field(8, &NodeReport::is_of_image), field(9, &NodeReport::has_namesake),
      field(10, &NodeReport::connected), field(11, &NodeReport::lost_versions),
      field(12, &NodeReport::keeps_voters), field(13, &NodeReport::bytes_to_salvage),
      field(14, &NodeReport::free_bytes), field(15, &NodeReport::reserve_bytes),
      field(16, &NodeReport::lacks_room_for_snapshot), field(17, &NodeReport::has_successor));
}
constexpr auto wire_form(Of<Ping>) {
  return std::tuple(field(1, &Ping::unused));
}
constexpr auto wire_form(Of<ReportRequest>) {
  return std::tuple(field(1, &ReportRequest::seal), field(2, &ReportRequest::epoch),
                    field(3, &ReportRequest::examines),
                    field(4, &ReportRequest::point, &ResumePoint::epoch),
                    field(5, &ReportRequest::point, &ResumePoint::last_write),
                    field(6, &ReportRequest::point, &ResumePoint::last_stamp),
                    field(7, &ReportRequest::check), field(8, &ReportRequest::forks));
}
constexpr auto wire_form(Of<RowsRequest>) {
  return std::tuple(field(1, &RowsRequest::group),
                    field(2, &RowsRequest::range, &kv::KeyRange::from),
                    field(3, &RowsRequest::range, &kv::KeyRange::to), field(4, &RowsRequest::limit),
                    field(5, &RowsRequest::has_unapplied));
}
constexpr auto wire_form(Of<RefoundRequest>) {
  return std::tuple(field(1, &RefoundRequest::epoch), field(2, &RefoundRequest::group),
                    encoded<kv::decode_shard_map>(3, &RefoundRequest::shards),
                    field(4, &RefoundRequest::at), field(5, &RefoundRequest::donors),
                    encoded<raft::decode_configuration>(6, &RefoundRequest::members),
                    field(7, &RefoundRequest::digest), field(8, &RefoundRequest::sealed),
                    field(9, &RefoundRequest::has_limit),
                    field(10, &RefoundRequest::greatest_loss));
}
constexpr auto wire_form(Of<TailRequest>) {
  return std::tuple(field(1, &TailRequest::group),
                    field(2, &TailRequest::after, &raft::LogStart::index),
                    field(3, &TailRequest::after, &raft::LogStart::term));
}
constexpr auto wire_form(Of<CatchUpRequest>) {
  return std::tuple(field(1, &CatchUpRequest::group), field(2, &CatchUpRequest::source));
}
constexpr auto wire_form(Of<RestartRequest>) {
  return std::tuple(field(1, &RestartRequest::unused));
}
constexpr auto wire_form(Of<EntryRequest>) {
  return std::tuple(
      field(1, &EntryRequest::group), field(2, &EntryRequest::entry, &raft::LogStart::index),
      field(3, &EntryRequest::entry, &raft::LogStart::term), field(4, &EntryRequest::asker));
}
constexpr auto wire_form(Of<ChunkRequest>) {
  return std::tuple(field(1, &ChunkRequest::group), field(2, &ChunkRequest::snapshot),
                    field(3, &ChunkRequest::chunk));
}
constexpr auto wire_form(Of<DoubtsRequest>) {
  return std::tuple(field(1, &DoubtsRequest::group));
}
constexpr auto wire_form(Of<MergeRequest>) {
  return std::tuple(field(1, &MergeRequest::group), field(2, &MergeRequest::last),
                    field(3, &MergeRequest::donors));
}
constexpr auto wire_form(Of<Request>) {
  return std::tuple(protobuf::one_of<decltype(Request::what)>(1, &Request::what));
}
constexpr auto wire_form(Of<Reply>) {
  const auto kind = protobuf::converted<std::uint64_t>(
      8, [](const Reply& reply) { return static_cast<std::uint64_t>(reply.answer.kind); },
      [](Reply& reply, std::uint64_t number) {
        reply.answer.kind = static_cast<raft::EntryAnswer::Kind>(number);
      });
  return std::tuple(
      field(1, &Reply::report), field(2, &Reply::rows), field(3, &Reply::refusal),
      field(4, &Reply::at, &raft::LogStart::index), field(5, &Reply::at, &raft::LogStart::term),
      field(6, &Reply::entry), field(7, &Reply::missing), kind,
      field(9, &Reply::answer, &raft::EntryAnswer::term),
      field(10, &Reply::answer, &raft::EntryAnswer::incarnation), field(11, &Reply::chunk));
}

Bytes encode(const Request& request) {
  return protobuf::encode_record(request);
}

Bytes encode(const Reply& reply) {
  return protobuf::encode_record(reply);
}

Result<Request> decode_request(BytesView bytes) {
  TRY(auto request, protobuf::decode_record<Request>(bytes, "recovery request"));
  raft::Epoch epoch;
  if (const auto* report = std::get_if<ReportRequest>(&request.what)) epoch = report->epoch;
  if (const auto* refound = std::get_if<RefoundRequest>(&request.what)) epoch = refound->epoch;
  if (raft::epoch_of(raft::first_term_of(epoch)) == epoch) return request;
  return Error{ErrorCode::corrupt, "recovery request: its epoch does not fit into a term"};
}

Result<Reply> decode_reply(BytesView bytes) {
  return protobuf::decode_record<Reply>(bytes, "recovery reply");
}

}  // namespace keelson::recovery
