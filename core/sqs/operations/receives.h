// ReceiveMessage.
#pragma once

#include "core/sqs/store/call.h"

namespace keelson::api::sqs {

Answer receive_message(const Context& context, const Call& call);

}  // namespace keelson::api::sqs
