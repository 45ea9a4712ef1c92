// The condition keys that policies can use, and their values for a request. Keelson accepts a key
// only if it knows the true value for every request; that includes keys that no request has, such
// as aws:SourceVpce.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/access/actions.h"
#include "core/access/caller.h"
#include "core/http/http.h"

namespace keelson::access {

inline constexpr std::string_view kSourceIp = "aws:sourceip";
inline constexpr std::string_view kObjectTag = "s3:existingobjecttag/";  // A tag's name follows.
inline constexpr std::string_view kRequestTag = "s3:requestobjecttag/";  // A tag's name follows.
inline constexpr std::string_view kRequestTagKeys = "s3:requestobjecttagkeys";
inline constexpr std::string_view kRequestedRegion = "aws:requestedregion";

struct ConditionKey {
  enum class Type { text, arn, flag, ip, number, time, set };

  std::string_view name;  // In lower case. If it ends in "/", the name of a tag follows.
  KeyGroups group = 0;    // Empty if no request has the key.
  Type type = Type::text;
  // True if a policy that demands a fixed value is not public.
  bool identifies_source = false;
  // The possible values, as shapes for Pattern::can_match() with "|" between them. Empty: any text.
  std::string_view values = {};
};

// Ignores case. Returns null if the key is not supported.
const ConditionKey* find_condition_key(std::string_view name);

// Returns the value of a key, from the facts or from the caller. `name` is spelled as in Facts.
std::optional<std::string> value_of_key(std::string_view name, const Question& question);

// A key of the type `set` has several values in one fact. REQUIRES: the member has no NUL.
void add_to_set(Facts& facts, std::string_view key, std::string_view member);
std::vector<std::string> members_of_set(std::string_view fact);

// What policies can ask about any request, whatever its service.

// Returns the client's IP address, without port and brackets.
std::string source_ip(const api::HttpRequest& request);

// Returns aws:CurrentTime and aws:EpochTime.
Facts facts_of_time(std::int64_t now_ms);

// Returns the facts about the connection, aws:Referer, aws:UserAgent and the region that the
// request is signed for.
Facts facts_of(const api::HttpRequest& request);

// Returns the facts of both the request and the time.
Facts facts_of(const api::HttpRequest& request, std::int64_t now_ms);

// LazyFacts computes the facts of a request when a condition first asks. Most policies have no
// condition, and most others ask only about the connection.
class LazyFacts {
 public:
  // `request` outlives this object. `make_all` returns all facts, including facts_of(request).
  LazyFacts(const api::HttpRequest& request, std::function<Facts()> make_all)
      : request_(request), make_all_(std::move(make_all)) {}

  // Returns facts that have this key if the request has it.
  const Facts& covering(std::string_view key);

 private:
  const api::HttpRequest& request_;
  std::function<Facts()> make_all_;  // It is empty once it was called.
  Facts facts_;
};

}  // namespace keelson::access
