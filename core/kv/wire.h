// The fields of what several .cc files of core/kv and core/coordinator write into records, by the
// numbers of core/kv/kv.proto.
#pragma once

#include "core/base/protobuf_record.h"
#include "core/kv/command.h"

namespace keelson::kv {

using protobuf::converted;
using protobuf::field;
using protobuf::Of;
using protobuf::one_of;

constexpr auto wire_form(Of<Condition::Kind>) {
  using Kind = Condition::Kind;
  return std::array{Kind::exists, Kind::absent, Kind::version_is, Kind::range_is};
}
constexpr auto wire_form(Of<Condition>) {
  return std::tuple(field(1, &Condition::key), field(2, &Condition::kind),
                    field(3, &Condition::version), field(4, &Condition::end));
}
constexpr auto wire_form(Of<Mutation>) {
  return std::tuple(field(1, &Mutation::key), field(2, &Mutation::value));
}
constexpr auto wire_form(Of<Batch>) {
  return std::tuple(field(1, &Batch::token), field(2, &Batch::conditions),
                    field(3, &Batch::mutations));
}
constexpr auto wire_form(Of<KeyRange>) {
  return std::tuple(field(1, &KeyRange::from), field(2, &KeyRange::to));
}
constexpr auto wire_form(Of<Row>) {
  return std::tuple(field(1, &Row::key), field(2, &Row::value, &VersionedValue::value),
                    field(3, &Row::value, &VersionedValue::version), field(4, &Row::is_lost));
}
constexpr auto wire_form(Of<Lock>) {
  return std::tuple(field(1, &Lock::transaction), field(2, &Lock::primary),
                    field(3, &Lock::prepared_at), field(4, &Lock::expires_at));
}
constexpr auto wire_form(Of<CommandResult::Status>) {
  using Status = CommandResult::Status;
  return std::array{Status::done,    Status::conflict, Status::locked, Status::pending,
                    Status::aborted, Status::rejected, Status::moved};
}
constexpr auto wire_form(Of<CommandResult>) {
  return std::tuple(field(1, &CommandResult::status), field(2, &CommandResult::at),
                    field(3, &CommandResult::previous), field(4, &CommandResult::failed_condition),
                    field(5, &CommandResult::lock), field(6, &CommandResult::next));
}

// A span of time in whole units; what no clock will show is cut off, and a negative one is 0.
template <typename Unit, typename T>
constexpr auto span(int number, Duration T::*member) {
  return converted<std::uint64_t>(
      number,
      [member](const T& record) {
        return static_cast<std::uint64_t>(
            std::max<std::int64_t>(0, std::chrono::duration_cast<Unit>(record.*member).count()));
      },
      [member](T& record, std::uint64_t units) {
        constexpr auto kMost = std::chrono::duration_cast<Unit>(Duration::max()).count();
        record.*member = Unit(std::min<std::uint64_t>(units, kMost));
      });
}

}  // namespace keelson::kv
