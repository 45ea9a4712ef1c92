// Tested by tests/sim/kernel/calls_test.cc.
#include "sim/kernel/calls/calls.h"

#include <fcntl.h>
#include <sys/socket.h>

#include "core/base/check.h"

namespace keelson::packaged {

namespace {

constexpr std::size_t kNumbers = 512;

std::array<Handler, kNumbers> all_handlers() {
  std::array<Handler, kNumbers> handlers = {};
  for (const auto& calls :
       {calls_of_descriptors(), calls_of_memory(), calls_of_paths(), calls_of_polling(),
        calls_of_processes(), calls_of_signals(), calls_of_sockets(), calls_of_system(),
        calls_of_threads(), calls_of_time()}) {
    for (const auto& [number, handler] : calls) {
      Handler& place = handlers.at(static_cast<std::size_t>(number));
      CHECK(place == nullptr && handler != nullptr);
      place = handler;
    }
  }
  return handlers;
}

}  // namespace

int open_made(Thread& thread, const std::shared_ptr<posix::Description>& made, int flags) {
  static_assert(SOCK_NONBLOCK == O_NONBLOCK && SOCK_CLOEXEC == O_CLOEXEC);
  CHECK(made != nullptr);
  made->flags = O_RDWR | (flags & O_NONBLOCK);
  return thread.process.open(made, (flags & O_CLOEXEC) != 0);
}

Handler find_handler(long number) {
  static const std::array<Handler, kNumbers> handlers = all_handlers();
  const auto index = static_cast<std::size_t>(number);
  return index < handlers.size() ? handlers[index] : nullptr;
}

}  // namespace keelson::packaged
