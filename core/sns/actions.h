// The actions of SNS. Each checks the caller's right, and suspends on the store only.
#pragma once

#include "core/sns/topic.h"

namespace keelson::api::sns {

// topics.cc
Answer create_topic(const Context& context, const Call& call);
Answer delete_topic(const Context& context, const Call& call);
Answer list_topics(const Context& context, const Call& call);
Answer get_topic_attributes(const Context& context, const Call& call);
Answer set_topic_attributes(const Context& context, const Call& call);
Answer list_tags_for_resource(const Context& context, const Call& call);
Answer tag_resource(const Context& context, const Call& call);
Answer untag_resource(const Context& context, const Call& call);
Answer get_data_protection_policy(const Context& context, const Call& call);
Answer put_data_protection_policy(const Context& context, const Call& call);

// subscriptions.cc
Answer confirm_subscription(const Context& context, const Call& call);
Answer subscribe(const Context& context, const Call& call);
Answer unsubscribe(const Context& context, const Call& call);
Answer list_subscriptions(const Context& context, const Call& call);
Answer list_subscriptions_by_topic(const Context& context, const Call& call);
Answer get_subscription_attributes(const Context& context, const Call& call);
Answer set_subscription_attributes(const Context& context, const Call& call);

// publish.cc
Answer publish(const Context& context, const Call& call);
Answer publish_batch(const Context& context, const Call& call);

// The permissions, in topics.cc
Answer add_permission(const Context& context, const Call& call);
Answer remove_permission(const Context& context, const Call& call);

}  // namespace keelson::api::sns
