// What clients do with receipts: DeleteMessage, ChangeMessageVisibility, and their batches.
#pragma once

#include "core/sqs/store/call.h"

namespace keelson::api::sqs {

Answer change_message_visibility(const Context& context, const Call& call);
Answer change_message_visibility_batch(const Context& context, const Call& call);
Answer delete_message(const Context& context, const Call& call);
Answer delete_message_batch(const Context& context, const Call& call);

}  // namespace keelson::api::sqs
