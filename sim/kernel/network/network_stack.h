// NetworkStack: the interfaces of a machine, and the addresses that its sockets are bound to.
//
// Traffic within the machine never leaves the kernel and arrives at once. TCP to other machines
// takes the streams of sim/sim_network.h, and UDP takes sim/datagrams.h, so all faults act on both.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::packaged {

class Interfaces;
class Kernel;
class Tcp;
class Udp;
struct UnixSockets;

class NetworkStack {
 public:
  explicit NetworkStack(Kernel& kernel);
  ~NetworkStack();

  // The files of /proc/net, such as "tcp" and "if_inet6".
  static std::vector<std::string> proc_file_names();
  std::optional<std::string> proc_file(std::string_view name) const;

  const Interfaces& interfaces() const { return *interfaces_; }
  Tcp& tcp() { return *tcp_; }
  Udp& udp() { return *udp_; }
  UnixSockets& unix_sockets() { return *unix_sockets_; }

  std::set<std::uint32_t> netlink_ports;

 private:
  const std::unique_ptr<Interfaces> interfaces_;
  const std::unique_ptr<Tcp> tcp_;
  const std::unique_ptr<Udp> udp_;
  const std::unique_ptr<UnixSockets> unix_sockets_;
};

}  // namespace keelson::packaged
