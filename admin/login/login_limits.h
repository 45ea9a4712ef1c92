// LoginLimits: how many wrong passwords somebody may try for an access key in a minute: a few from
// each address, and not many more from all together, so that secrets cannot be guessed.
//
// Only failures count, and each access key counts by itself: people who come through the same proxy
// have the same address, and one of them must not lock the others out. Unknown keys are counted
// like known ones, so that the limit does not tell which keys exist.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "core/runtime/clock.h"
#include "core/runtime/network.h"

namespace keelson::admin {

class LoginLimits {
 public:
  static constexpr std::size_t kPerAddress = 5;
  static constexpr std::size_t kFromAll = 20;
  static constexpr Duration kWindow = std::chrono::minutes(1);
  // Beyond, the oldest failure is forgotten.
  static constexpr std::size_t kRemembered = 2000;

  // `clock` outlives this object.
  explicit LoginLimits(const Clock& clock) : clock_(clock) {}

  // Returns how long that peer must wait before it may try a secret for the access key; nothing if
  // it need not wait.
  std::optional<Duration> wait_of(const Address& peer, std::string_view access_key);
  // The secret was wrong.
  void count_failure(const Address& peer, std::string_view access_key);

 private:
  struct Failure {
    Instant at;
    std::string host;
    std::uint64_t access_key;  // Its hash: a key may be as long as a request.
  };

  const Clock& clock_;
  std::deque<Failure> failures_;  // Those of the last minute, the oldest first.
};

}  // namespace keelson::admin
