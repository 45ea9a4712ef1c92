// The attributes of topics and subscriptions: which exist, their values and their defaults.
// Tools write back the defaults of features that are not supported, so those values are accepted.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "core/sns/topic.h"

namespace keelson::api::sns {

using NamedValues = std::map<std::string, std::string>;

// Returns what was set, or else the default.
std::string topic_attribute(const Topic& topic, std::string_view name);
// Returns the policy that was set, or else the one that AWS gives a new topic. That one names
// aws:SourceOwner, which no client's request has, so it grants clients nothing.
std::string topic_policy(const Topic& topic, const std::string& arn);
// Returns the attributes that GetTopicAttributes reports.
sqs::Attributes describe_topic(const Topic& topic, const std::string& arn);

// Both may leave some attributes set when they fail. Errors: InvalidParameter.
Outcome<void> set_attributes(Topic& topic, const NamedValues& attributes);
Outcome<void> set_attributes(Subscription& subscription, const NamedValues& attributes);

// Returns the AttributeName and AttributeValue of a request that sets one attribute.
Outcome<NamedValues> attribute_to_set(const Call& call);

}  // namespace keelson::api::sns
