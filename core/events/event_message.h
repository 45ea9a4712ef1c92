// The JSON message that programs receive for an event, in the format of AWS.
#pragma once

#include <string>
#include <string_view>

#include "core/s3/store/outbox.h"

namespace keelson::api::events {

// `version` is that of the event's row, which is also that of the change.
std::string event_message(std::string_view region, std::string_view bucket,
                          const s3::EventRecord& event, kv::Timestamp version);

}  // namespace keelson::api::events
