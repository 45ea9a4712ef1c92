// WriteTokens: a write that carries a token acts once, however often and through whichever nodes it
// is sent: later sendings are told what came of the first.
//
//   key   = spread("writes/answered") "writes/answered/" sha256(who, token)
//   value = u64: the second since 1970 when it began; 32 octets: sha256 of what was asked;
//           once it is over: u32 status, body
//
// The row is written before anything is done, and whoever finds it does nothing. So a write whose
// node was lost on the way stays of unknown outcome, and is not done by a later sending. Rows go
// after a day.
#pragma once

#include <functional>
#include <string>

#include "core/http/http.h"
#include "core/kv/store.h"
#include "core/runtime/random.h"
#include "core/runtime/scheduler.h"

namespace keelson::admin {

class WriteTokens {
 public:
  struct Write {
    std::string who;       // Another operator's token is another one.
    std::string token;     // Not empty.
    Bytes asked;           // Tells this write from any other.
    Duration step_time{};  // Of one whose body is streamed, and may take longer than its deadline.
  };

  // The references outlive this object.
  WriteTokens(const Clock& clock, Scheduler& scheduler, RandomSource& random, kv::Store& store)
      : clock_(clock), scheduler_(scheduler), random_(random), store_(store) {}

  // Carries the write out unless it was begun before; then waits for what comes of it. Refusals:
  // 409 token_reused, 503.
  api::HttpResponse once(const Write& write, const std::function<api::HttpResponse()>& carry_out,
                         Deadline deadline);

 private:
  // Whether nobody had begun it.
  Result<bool> begin(const Bytes& key, const Bytes& value, Deadline deadline);
  void end(const Bytes& key, Bytes value, const api::HttpResponse& response, Deadline deadline);

  const Clock& clock_;
  Scheduler& scheduler_;
  RandomSource& random_;
  kv::Store& store_;
};

}  // namespace keelson::admin
