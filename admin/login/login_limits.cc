// Tested by tests/admin/login_limits_test.cc.
#include "admin/login/login_limits.h"

#include "core/base/bytes.h"

namespace keelson::admin {

namespace {

// Every connection has another port.
std::string host_of(const Address& peer) {
  return peer.substr(0, peer.rfind(':'));
}

}  // namespace

std::optional<Duration> LoginLimits::wait_of(const Address& peer, std::string_view access_key) {
  const Instant now = clock_.now();
  while (!failures_.empty() && failures_.front().at + kWindow <= now) failures_.pop_front();
  const std::string host = host_of(peer);
  const std::uint64_t key = hash64(access_key);
  // The newest come first: the one that fills a limit must leave the window before the next try.
  std::size_t from_host = 0, from_all = 0;
  for (auto failure = failures_.rbegin(); failure != failures_.rend(); ++failure) {
    if (failure->access_key != key) continue;
    ++from_all;
    if (failure->host == host) ++from_host;
    if (from_host == kPerAddress || from_all == kFromAll) return failure->at + kWindow - now;
  }
  return std::nullopt;
}

void LoginLimits::count_failure(const Address& peer, std::string_view access_key) {
  if (failures_.size() == kRemembered) failures_.pop_front();
  failures_.push_back({clock_.now(), host_of(peer), hash64(access_key)});
}

}  // namespace keelson::admin
