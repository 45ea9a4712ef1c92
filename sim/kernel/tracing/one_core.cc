// Tested by tests/sim/kernel/calls_test.cc.
#include "sim/kernel/tracing/one_core.h"

#include <fmt/format.h>
#include <sched.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <string>

#include "core/base/check.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

namespace {

// The affinity of a process is one thing of all its worlds.
struct Claim {
  int holders = 0;
  int socket = -1;
  cpu_set_t before = {};
};
constinit Claim core_claim;

// Names without a file belong to one socket at a time, and are free again when its process ends,
// however that happens.
bool take_name(int socket, int core) {
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  const std::string name = fmt::format("keelson-core-{}", core);
  name.copy(address.sun_path + 1, sizeof address.sun_path - 1);
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  return bind(socket, reinterpret_cast<const sockaddr*>(&address), size) == 0;
}

// If all cores are claimed, one is shared: wake-ups between cores would triple the cost of a call.
int choose_core(int present) {
  for (int i = 0; i < CPU_SETSIZE; ++i) {
    const int core = (present + i) % CPU_SETSIZE;
    if (CPU_ISSET(core, &core_claim.before) && take_name(core_claim.socket, core)) return core;
  }
  return present;
}

}  // namespace

OneCore::OneCore() {
  if (++core_claim.holders > 1) return;
  const sim::TripwireLifted lifted;  // Nothing in a run depends on it.
  if (sched_getaffinity(0, sizeof core_claim.before, &core_claim.before) != 0) return;
  core_claim.socket = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int present = sched_getcpu();
  if (core_claim.socket < 0 || present < 0) return;
  cpu_set_t one;
  CPU_ZERO(&one);
  CPU_SET(choose_core(present), &one);
  sched_setaffinity(0, sizeof one, &one);
}

OneCore::~OneCore() {
  CHECK(core_claim.holders > 0);
  if (--core_claim.holders > 0 || core_claim.socket < 0) return;
  close(core_claim.socket);
  core_claim.socket = -1;
  sched_setaffinity(0, sizeof core_claim.before, &core_claim.before);
}

}  // namespace keelson::packaged
