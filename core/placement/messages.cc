// Tested by tests/core/placement/planner_test.cc and the scenarios of growth.
#include "core/placement/messages.h"

#include "core/base/protobuf_record.h"
#include "core/placement/regroup.h"

namespace keelson::placement {

using protobuf::field;
using protobuf::Of;

constexpr auto wire_form(Of<Rule>) {
  return std::array{Rule::repair, Rule::leave,   Rule::surplus, Rule::zones, Rule::keys,
                    Rule::space,  Rule::balance, Rule::lead,    Rule::undo,  Rule::create,
                    Rule::split,  Rule::merge,   Rule::join};
}
constexpr auto wire_form(Of<Task::State>) {
  return std::array{Task::State::open, Task::State::done, Task::State::cancelled};
}
constexpr auto wire_form(Of<Task>) {
  return std::tuple(field(1, &Task::number), field(2, &Task::rule), field(3, &Task::group),
                    field(4, &Task::from), field(5, &Task::to), field(6, &Task::shard),
                    field(7, &Task::reason), field(8, &Task::state), field(9, &Task::begun_ms),
                    field(10, &Task::ended_ms), field(11, &Task::source), field(12, &Task::bytes));
}
constexpr auto wire_form(Of<MachineSettings>) {
  return std::tuple(field(1, &MachineSettings::id), field(2, &MachineSettings::zone),
                    field(3, &MachineSettings::is_leaving), field(4, &MachineSettings::rack));
}
constexpr auto wire_form(Of<Founder>) {
  return std::tuple(field(1, &Founder::id), field(2, &Founder::incarnation));
}
constexpr auto wire_form(Of<NewGroup>) {
  return std::tuple(field(1, &NewGroup::id), field(2, &NewGroup::founders));
}
struct NewGroups {
  std::vector<NewGroup> groups;
};
constexpr auto wire_form(Of<NewGroups>) {
  return std::tuple(field(1, &NewGroups::groups));
}
constexpr auto wire_form(Of<Directory>) {
  return std::tuple(field(1, &Directory::is_on), field(2, &Directory::is_repair_paused),
                    field(3, &Directory::is_balance_paused), field(4, &Directory::replicas),
                    field(5, &Directory::lost_after_ms), field(6, &Directory::machines),
                    field(7, &Directory::pinned), field(8, &Directory::tasks),
                    field(9, &Directory::last_task), field(10, &Directory::groups_per_machine),
                    field(11, &Directory::split_bytes), field(12, &Directory::split_load),
                    field(13, &Directory::new_groups));
}

constexpr auto wire_form(Of<Part>) {
  return std::tuple(field(1, &Part::from), field(2, &Part::bytes));
}
constexpr auto wire_form(Of<GroupReport>) {
  return std::tuple(field(1, &GroupReport::id), field(2, &GroupReport::leader),
                    field(3, &GroupReport::term), field(4, &GroupReport::configuration),
                    field(5, &GroupReport::is_changing), field(6, &GroupReport::voters),
                    field(7, &GroupReport::learners), field(8, &GroupReport::caught_up),
                    field(9, &GroupReport::bytes), field(10, &GroupReport::load),
                    field(11, &GroupReport::half), field(12, &GroupReport::unfit));
}
constexpr auto wire_form(Of<MachineReport>) {
  return std::tuple(field(1, &MachineReport::id), field(2, &MachineReport::silent_ms),
                    field(3, &MachineReport::is_stopping), field(4, &MachineReport::free_bytes),
                    field(5, &MachineReport::incarnation), field(6, &MachineReport::groups_known),
                    field(7, &MachineReport::cores));
}
constexpr auto wire_form(Of<Shard>) {
  return std::tuple(field(1, &Shard::from), field(2, &Shard::group));
}
constexpr auto wire_form(Of<Survey>) {
  return std::tuple(field(1, &Survey::now_ms), field(2, &Survey::machines),
                    field(3, &Survey::groups), field(5, &Survey::is_shard_moving),
                    field(6, &Survey::shards), field(7, &Survey::unheard_leaders));
}
constexpr auto wire_form(Of<Step::Kind>) {
  return std::array{Step::Kind::add_learner, Step::Kind::promote, Step::Kind::replace,
                    Step::Kind::demote,      Step::Kind::remove,  Step::Kind::hand_over,
                    Step::Kind::move_shard};
}
constexpr auto wire_form(Of<Step>) {
  return std::tuple(field(1, &Step::kind), field(2, &Step::group), field(3, &Step::configuration),
                    field(4, &Step::from), field(5, &Step::to), field(6, &Step::shard),
                    field(7, &Step::source));
}
constexpr auto wire_form(Of<RollCall>) {
  return std::tuple(field(1, &RollCall::is_on), field(2, &RollCall::groups));
}
constexpr auto wire_form(Of<SurveyRequest>) {
  return std::tuple(field(1, &SurveyRequest::is_fresh));
}
constexpr auto wire_form(Of<Request>) {
  return std::tuple(protobuf::one_of<decltype(Request::what)>(1, &Request::what));
}
constexpr auto wire_form(Of<Reply>) {
  return std::tuple(field(1, &Reply::survey), field(2, &Reply::refusal));
}

Bytes encode(const Directory& directory) {
  return protobuf::encode_record(directory);
}
Bytes encode(const std::vector<NewGroup>& groups) {
  return protobuf::encode_record(NewGroups{groups});
}
Bytes encode(const Request& request) {
  return protobuf::encode_record(request);
}
Bytes encode(const Reply& reply) {
  return protobuf::encode_record(reply);
}

Result<Directory> decode_directory(BytesView bytes) {
  TRY(auto directory, protobuf::decode_record<Directory>(bytes, "placement directory"));
  // A directory from before groups were split has no limits.
  if (directory.split_bytes == 0) directory.split_bytes = Directory().split_bytes;
  if (directory.split_load == 0) directory.split_load = Directory().split_load;
  return directory;
}

Result<std::vector<NewGroup>> decode_new_groups(BytesView bytes) {
  TRY(auto record, protobuf::decode_record<NewGroups>(bytes, "new groups"));
  for (const NewGroup& group : record.groups) {
    if (group.id.value == 0 || group.id.value >= kGroupsMax) {
      return Error{ErrorCode::corrupt, "new groups: " + to_string(group.id) + " is impossible"};
    }
  }
  return std::move(record.groups);
}

Result<Request> decode_request(BytesView bytes) {
  return protobuf::decode_record<Request>(bytes, "placement request");
}

Result<Reply> decode_reply(BytesView bytes) {
  return protobuf::decode_record<Reply>(bytes, "placement reply");
}

}  // namespace keelson::placement
