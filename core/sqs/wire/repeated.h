// Lists and maps: what they are called in the JSON protocol, and what their elements are called in
// the query protocol. Drawn from the service's model.
#pragma once

#include <string_view>

namespace keelson::api::sqs {

struct Repeated {
  enum class Kind { texts, objects, map };
  std::string_view member;
  std::string_view element;
  Kind kind;
  std::string_view key = "Name";
  std::string_view value = "Value";
  // Requests may have a parameter that is called as the element, and is no list.
  bool is_in_answers_only = false;
};

inline constexpr Repeated kRepeated[] = {
    {"AWSAccountIds", "AWSAccountId", Repeated::Kind::texts},
    {"Actions", "ActionName", Repeated::Kind::texts},
    {"AttributeNames", "AttributeName", Repeated::Kind::texts},
    {"Attributes", "Attribute", Repeated::Kind::map},
    {"BinaryListValues", "BinaryListValue", Repeated::Kind::texts},
    {"Entries", "ChangeMessageVisibilityBatchRequestEntry", Repeated::Kind::objects},
    {"Entries", "DeleteMessageBatchRequestEntry", Repeated::Kind::objects},
    {"Entries", "SendMessageBatchRequestEntry", Repeated::Kind::objects},
    {"Failed", "BatchResultErrorEntry", Repeated::Kind::objects},
    {"LostKeys", "LostKey", Repeated::Kind::texts, "", "", true},
    {"MessageAttributeNames", "MessageAttributeName", Repeated::Kind::texts},
    {"MessageAttributes", "MessageAttribute", Repeated::Kind::map},
    {"MessageSystemAttributeNames", "MessageSystemAttributeName", Repeated::Kind::texts},
    {"MessageSystemAttributes", "MessageSystemAttribute", Repeated::Kind::map},
    {"Messages", "Message", Repeated::Kind::objects, "", "", true},
    {"QueueUrls", "QueueUrl", Repeated::Kind::texts, "", "", true},
    {"StringListValues", "StringListValue", Repeated::Kind::texts},
    {"TagKeys", "TagKey", Repeated::Kind::texts},
    {"Tags", "Tag", Repeated::Kind::map, "Key"},
    {"queueUrls", "QueueUrl", Repeated::Kind::texts, "", "", true},
};

// The lists and maps in the requests of SNS.
inline constexpr Repeated kRepeatedOfTopics[] = {
    {"AWSAccountId", "AWSAccountId", Repeated::Kind::texts},
    {"ActionName", "ActionName", Repeated::Kind::texts},
    {"Attributes", "Attribute", Repeated::Kind::map},
    {"MessageAttributes", "MessageAttribute", Repeated::Kind::map},
    {"PublishBatchRequestEntries", "PublishBatchRequestEntry", Repeated::Kind::objects},
    {"TagKeys", "TagKey", Repeated::Kind::texts},
    {"Tags", "Tag", Repeated::Kind::objects},
};

}  // namespace keelson::api::sqs
