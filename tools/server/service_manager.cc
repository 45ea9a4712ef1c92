// Tested by tests/real/server/test_service_manager.py.
#include "tools/server/service_manager.h"

#include <fmt/format.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <string_view>
#include <system_error>

#include "core/base/check.h"

namespace keelson::server {

namespace {

// Returns 0 or an errno. A name that begins with '@' is in the abstract namespace.
int send_datagram(std::string_view name, std::string_view text) {
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  if (name.size() > sizeof address.sun_path) return ENAMETOOLONG;
  name.copy(address.sun_path, name.size());
  if (name.starts_with('@')) address.sun_path[0] = '\0';
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
  const int sender = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (sender < 0) return errno;
  const auto* const to = reinterpret_cast<const sockaddr*>(&address);
  const int error = sendto(sender, text.data(), text.size(), 0, to, size) < 0 ? errno : 0;
  close(sender);
  return error;
}

}  // namespace

void hold_back_reloads() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGHUP);
  CHECK(pthread_sigmask(SIG_BLOCK, &signals, nullptr) == 0);
}

Result<void> notify_of_start() {
  const char* const name = std::getenv("NOTIFY_SOCKET");
  if (name == nullptr || *name == '\0') return {};
  const int error = send_datagram(name, "READY=1");
  if (error == 0) return {};
  return Error{ErrorCode::io_error, fmt::format("cannot report the start to NOTIFY_SOCKET {}: {}",
                                                name, std::generic_category().message(error))};
}

}  // namespace keelson::server
