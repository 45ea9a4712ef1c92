// NetworkStack: the interfaces of a machine, and the addresses that its sockets are bound to.
//
// Traffic within the machine never leaves the kernel and arrives at once. TCP to other machines
// takes the streams of sim/network/sim_network.h, and UDP and ICMP take sim/network/datagrams.h, so
// all faults act on them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::packaged {

class Icmp;
class Interfaces;
class Kernel;
class NameServer;
class Tcp;
class Udp;
struct IpEndpoint;
struct Program;
struct UnixSockets;

class NetworkStack {
 public:
  // The program's container, if it has one, says which networks the machine is on.
  explicit NetworkStack(Kernel& kernel, const Program* program = nullptr);
  ~NetworkStack();

  // The files of /proc/net, such as "tcp" and "if_inet6".
  static std::vector<std::string> proc_file_names();
  std::optional<std::string> proc_file(std::string_view name) const;
  // The files of /sys/class/net, by their interfaces and names.
  std::map<std::string, std::map<std::string, std::string>> sys_files() const;

  const Interfaces& interfaces() const { return *interfaces_; }
  Tcp& tcp() { return *tcp_; }
  Udp& udp() { return *udp_; }
  Icmp& icmp() { return *icmp_; }
  UnixSockets& unix_sockets() { return *unix_sockets_; }
  // Null: the container's name server is not at this address, or the machine has none.
  NameServer* name_server_at(const IpEndpoint& endpoint) const;

  std::set<std::uint32_t> netlink_ports;
  unsigned first_unprivileged_port = 1024;  // net.ipv4.ip_unprivileged_port_start

 private:
  const std::unique_ptr<Interfaces> interfaces_;
  const std::unique_ptr<Tcp> tcp_;
  const std::unique_ptr<Udp> udp_;
  const std::unique_ptr<Icmp> icmp_;
  const std::unique_ptr<UnixSockets> unix_sockets_;
  std::unique_ptr<NameServer> name_server_;
};

}  // namespace keelson::packaged
