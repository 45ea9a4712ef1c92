// Sessions, by the API of STS: AssumeRole, GetSessionToken, GetCallerIdentity. A session has a key,
// a secret and a token of its own, for 15 minutes to 12 hours. It may do what its caller may, cut
// by the Policy of AssumeRole; roles are names and nothing else.
//
// Requests are forms, sent to "/" of the S3 listener, and signed for the service "sts".
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/access/callers.h"
#include "core/http/http.h"
#include "core/runtime/random.h"

namespace keelson::access {

inline constexpr std::size_t kSessionRequestBytesMax = 128 * 1024;

// Whether the request with this head is one of STS.
bool is_for_sts(const api::HttpRequest& head);

class SessionService {
 public:
  // Without `file` everyone is root. The references outlive this object.
  SessionService(const api::Credentials* file, const Clock& clock, RandomSource& random,
                 kv::Store& store);

  // `request` has its body. Suspends.
  api::HttpResponse handle(const api::HttpRequest& request, const std::string& id,
                           Deadline deadline);

 private:
  struct Problem {
    int status;
    std::string_view code;
    std::string message;
  };
  template <typename T>
  using Outcome = Result<T, Problem>;
  using Form = std::vector<api::QueryParameter>;
  struct Session {
    AccessKey key;
    SessionRecord record;
  };

  Outcome<std::string> answer(const api::HttpRequest& request, const std::string& id,
                              Deadline deadline);
  Outcome<SignedRequest> identify(const api::HttpRequest& request, Deadline deadline);
  Outcome<Session> begin(const SignedRequest& caller, const Form& form, std::int64_t seconds,
                         Deadline deadline);
  // Returns this node's time, corrected by the majority of the clocks.
  Outcome<void> store_session(const Session& session, Deadline deadline);

  const Clock& clock_;
  RandomSource& random_;
  kv::Store& store_;
  std::optional<Callers> callers_;
};

// The first part of a session's access key says when it ends, so that keys are in that order, and
// those that are gone can still be told from those that never were.
std::string session_key_prefix(std::int64_t ends_ms);
// When the session with this key ends, to the minute; nothing if it is no session's.
std::optional<std::int64_t> end_of_session_key(std::string_view id);

}  // namespace keelson::access
