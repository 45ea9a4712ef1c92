// A Fork has this form in the calls of a recovery, and in the file TIMELINE.
#pragma once

#include "core/base/protobuf_record.h"
#include "core/recovery/fork.h"

namespace keelson::recovery {

constexpr auto wire_form(protobuf::Of<TermEnd>) {
  return std::tuple(protobuf::field(1, &TermEnd::term), protobuf::field(2, &TermEnd::index));
}
constexpr auto wire_form(protobuf::Of<Fork>) {
  using protobuf::field;
  return std::tuple(field(1, &Fork::group), field(2, &Fork::epoch), field(3, &Fork::ends),
                    field(4, &Fork::last_stamp), field(5, &Fork::is_of_all_groups));
}

}  // namespace keelson::recovery
