// Callers: who signed a request. Keys of the credentials file are root's; all others are looked up
// in the store, where users and sessions are (users.h).
//
// A node trusts what it has found for half a second. The admin API waits that out before it answers
// a change, so the change binds every later request. While the store cannot be read, root goes on.
// Shortly before that time is over, one request reads the key again for all.
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "core/access/decision.h"
#include "core/access/users.h"
#include "core/aws/credentials.h"
#include "core/aws/service_store.h"
#include "core/aws/sigv4.h"
#include "core/base/immutable.h"
#include "core/kv/store.h"

namespace keelson::access {

struct SignedRequest {
  api::Authentication authentication;
  Identity who;
};

class Callers {
 public:
  // The references outlive this object; credentials may change between calls.
  Callers(const api::Credentials& file, const Clock& clock, kv::Store& store,
          api::SigV4Verifier::Options options);

  // Verifies the head of a request, as SigV4Verifier does. Suspends, unless a key of the file has
  // signed.
  std::variant<SignedRequest, api::AuthFailure> identify(const api::HttpRequest& request,
                                                         Deadline deadline);
  // The same, of a form that uploads an object. `token`: its x-amz-security-token.
  std::variant<Identity, api::AuthFailure> identify(
      const api::SigV4Verifier::SignedPolicy& signed_policy, std::string_view token,
      Deadline deadline);

  // Returns SessionRecord::parent_mark for a key of the file, and an empty text for any other key.
  Bytes mark_of_root_key(const std::string& id) const;

 private:
  // A key that the file does not have.
  struct Known {
    std::string secret;
    Identity who;
    // Of a session; else empty and 0.
    std::string token = {};
    std::int64_t ends_ms = 0;
  };
  struct Remembered {
    Instant renew_at;
    Instant until;
    Immutable<Known> known;  // Empty: there is no such key.
  };

  // Looks the key up and calls `verify` with its secret, or with null for a key of the file.
  template <typename Verify>
  std::variant<Identity, api::AuthFailure> identify_key(const std::string& id,
                                                        std::string_view token,
                                                        const Verify& verify, Deadline deadline);
  std::variant<Immutable<Known>, api::AuthFailure> find(const std::string& id,
                                                        std::string_view token, Deadline deadline);
  Result<Immutable<Known>> recall(const std::string& id, Deadline deadline);
  Result<Policy> parse_policy(const std::string& document);
  Result<std::optional<Known>> read(const std::string& id, Deadline deadline);
  Result<std::optional<Known>> read_session(const SessionRecord& session, Deadline deadline);

  const api::Credentials& file_;
  const Clock& clock_;
  kv::Store& store_;
  // DynamoDB, SQS and SNS ignore a token beside a key of the file. Test setups often send one.
  const bool refuses_stray_token_;
  api::SigV4Verifier verifier_;
  api::BoundedMap<std::string, Remembered> remembered_;
  api::BoundedMap<std::string, Policy> parsed_policies_{256};  // The key is the document.
};

// Returns a user with its policies. Errors: invalid_argument: a stored policy cannot be read.
Result<Identity> identity_of(const UserRecord& user);

}  // namespace keelson::access
