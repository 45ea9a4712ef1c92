// Who asks, and what is asked.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace keelson::access {

// There is one account.
inline constexpr std::string_view kAccount = "000000000000";
// The principals under which buckets and topics deliver messages.
inline constexpr std::string_view kS3Service = "s3.amazonaws.com";
inline constexpr std::string_view kSnsService = "sns.amazonaws.com";

// True for the principal of an AWS service that never calls here, such as CloudTrail.
inline bool is_other_service(std::string_view name) {
  return name.ends_with(".amazonaws.com") && name != kS3Service && name != kSnsService;
}

struct Caller {
  enum class Kind {
    anonymous,  // Did not sign.
    root,       // Has a key of the credentials file, or there is no such file.
    user,
    service,  // A bucket or topic that delivers a message.
  };
  Kind kind = Kind::anonymous;
  std::string name = {};  // Of a user or service.
  bool is_session = false;

  static Caller root() { return {Kind::root, {}}; }
  static Caller user(std::string name) { return {Kind::user, std::move(name)}; }
  static Caller service(std::string_view name) { return {Kind::service, std::string(name)}; }
  // Empty for services and for those who did not sign.
  std::string arn() const;
  // Empty unless the caller is a user.
  std::string_view username() const { return kind == Kind::user ? name : std::string_view(); }
};

// What is known of a request, by the condition key that asks for it. Keys are in lower case, but
// for the name of a tag behind "s3:existingobjecttag/" or "s3:requestobjecttag/".
using Facts = std::map<std::string, std::string, std::less<>>;

class LazyFacts;

struct Question {
  const Caller& caller;
  std::string_view action;    // "s3:GetObject"
  std::string_view resource;  // "arn:aws:s3:::bucket/key"
  const Facts& facts;
  LazyFacts* lazy_facts = nullptr;  // If it is set, it takes the place of `facts`.
};

}  // namespace keelson::access
