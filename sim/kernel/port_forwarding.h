// PortForwarding: lets another machine answer at a port of localhost, as `docker run -p` does.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace keelson::packaged {

// No method may suspend.
class PortForwarding {
 public:
  virtual ~PortForwarding() = default;

  // A program connects to this TCP port of localhost, and nothing listens there. Returns the
  // machine that takes the connection on the same port, or nothing to refuse it.
  virtual std::optional<std::string> machine_for(std::uint16_t port) = 0;
  virtual void on_listen(std::uint16_t port) = 0;
};

}  // namespace keelson::packaged
