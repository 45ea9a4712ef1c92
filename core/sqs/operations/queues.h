// The actions on queues.
#pragma once

#include "core/sqs/store/call.h"

namespace keelson::api::sqs {

// A queue is purged once in so long.
inline constexpr std::int64_t kPurgePauseMs = 60'000;

// What can be set of a queue: what was, or else the default.
Attributes settings_of(const Context& context, const Queue& queue);

Answer add_permission(const Context& context, const Call& call);
Answer create_queue(const Context& context, const Call& call);
Answer delete_queue(const Context& context, const Call& call);
Answer get_queue_attributes(const Context& context, const Call& call);
Answer get_queue_url(const Context& context, const Call& call);
Answer list_dead_letter_source_queues(const Context& context, const Call& call);
Answer list_queue_tags(const Context& context, const Call& call);
Answer list_queues(const Context& context, const Call& call);
Answer purge_queue(const Context& context, const Call& call);
Answer remove_permission(const Context& context, const Call& call);
Answer set_queue_attributes(const Context& context, const Call& call);
Answer tag_queue(const Context& context, const Call& call);
Answer untag_queue(const Context& context, const Call& call);

}  // namespace keelson::api::sqs
