// Draws policies, and evaluates them as docs/node/access.md says.
#pragma once

#include "scenarios/node/requests/documents.h"

namespace keelson::scenarios::requests {

inline constexpr const char* kAccountId = "000000000000";
inline constexpr const char* kRootArn = "arn:aws:iam::000000000000:root";
inline constexpr const char* kUserArn = "arn:aws:iam::000000000000:user/";
inline constexpr const char* kBucketArn = "arn:aws:s3:::";
inline constexpr const char* kTableArn = "arn:aws:dynamodb:us-east-1:000000000000:table/";
inline constexpr const char* kQueueArn = "arn:aws:sqs:us-east-1:000000000000:";
inline constexpr const char* kTopicArn = "arn:aws:sns:us-east-1:000000000000:";

struct Condition {
  std::string test;  // "ForAnyValue:StringNotLikeIfExists"
  std::string key;
  Texts values;
};

// The principals, actions or resources of a statement.
struct Patterns {
  Texts entries;
  bool is_negated = false;
};

struct Statement {
  bool denies = false;
  Patterns principals;  // A caller's own policy has none.
  Patterns actions;
  Patterns resources;
  std::vector<Condition> conditions;
};

struct Question {
  std::string action;
  std::string resource;
  Fields facts;  // The condition keys, also those of the caller. A set has "|" between its members.
};

struct Policy {
  std::string text;  // Empty: there is no policy.
  std::vector<Statement> statements;
  bool is_refused = false;  // A statement only looks as if it had an effect.

  bool allows(const Question& question) const;
  bool denies(const Question& question) const;
  bool is_public() const;
  // Returns whether it allows some topics or buckets to send.
  bool names_senders() const;
};

// The statements are about the resources of this name in one of the services, such as "sqs|sns".
// If some of the `aims` are about those resources, the policy decides just these questions.
Policy draw_policy(Dice& dice, Text services, Text name, bool is_of_resource,
                   std::vector<Question> aims = {});

}  // namespace keelson::scenarios::requests
