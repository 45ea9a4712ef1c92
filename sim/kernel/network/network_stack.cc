// Tested by tests/sim/kernel/both/proc_checks.py.
#include "sim/kernel/network/network_stack.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>

#include "core/base/check.h"
#include "sim/kernel/container.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/network/icmp_socket.h"
#include "sim/kernel/network/inet_socket.h"
#include "sim/kernel/network/interfaces.h"
#include "sim/kernel/network/name_server.h"
#include "sim/kernel/network/port_table.h"
#include "sim/kernel/network/tcp.h"
#include "sim/kernel/network/udp_socket.h"
#include "sim/kernel/network/unix_socket.h"
#include "sim/kernel/program.h"
#include "sim/machine.h"

namespace keelson::packaged {

namespace {

// Returns a line of names, and a line of values: the given ones, and zeros after them.
std::string two_lines(std::string_view protocol, std::string_view names, std::string values = "0") {
  for (auto more = std::ranges::count(names, ' ') - std::ranges::count(values, ' '); more > 0;
       --more) {
    values += " 0";
  }
  CHECK(std::ranges::count(names, ' ') == std::ranges::count(values, ' '));
  return fmt::format("{0}: {1}\n{0}: {2}\n", protocol, names, values);
}

std::string snmp(PortTable& tcp) {
  const auto connections = std::ranges::count_if(tcp.sockets(), [](const auto& each) {
    return each.second->state() == TCP_ESTABLISHED || each.second->state() == TCP_CLOSE_WAIT;
  });
  return two_lines("Ip",
                   "Forwarding DefaultTTL InReceives InHdrErrors InAddrErrors ForwDatagrams "
                   "InUnknownProtos InDiscards InDelivers OutRequests OutDiscards OutNoRoutes "
                   "ReasmTimeout ReasmReqds ReasmOKs ReasmFails FragOKs FragFails FragCreates",
                   "2 64") +
         two_lines("Icmp", "InMsgs InErrors InCsumErrors InDestUnreachs OutMsgs OutErrors") +
         two_lines("Tcp",
                   "RtoAlgorithm RtoMin RtoMax MaxConn ActiveOpens PassiveOpens AttemptFails "
                   "EstabResets CurrEstab InSegs OutSegs RetransSegs InErrs OutRsts InCsumErrors",
                   fmt::format("1 200 120000 -1 0 0 0 0 {}", connections)) +
         two_lines("Udp",
                   "InDatagrams NoPorts InErrors OutDatagrams RcvbufErrors SndbufErrors "
                   "InCsumErrors IgnoredMulti MemErrors");
}

std::string netstat() {
  return two_lines("TcpExt",
                   "SyncookiesSent SyncookiesRecv SyncookiesFailed EmbryonicRsts PruneCalled TW "
                   "DelayedACKs ListenOverflows ListenDrops TCPTimeouts TCPSynRetrans") +
         two_lines("IpExt",
                   "InNoRoutes InTruncatedPkts InMcastPkts OutMcastPkts InOctets OutOctets");
}

std::ptrdiff_t sockets_of(PortTable& ports, int family) {
  return std::ranges::count_if(
      ports.sockets(), [&](const auto& each) { return each.second->kind.family == family; });
}

std::string sockstat(PortTable& tcp, PortTable& udp) {
  int waiting = 0;
  tcp.for_each_time_wait([&](const PortTable::Connection&, const TimeWait&) { ++waiting; });
  return fmt::format(
      "sockets: used {}\nTCP: inuse {} orphan 0 tw {} alloc {} mem 0\nUDP: inuse {} mem 0\n"
      "RAW: inuse 0\nFRAG: inuse 0 memory 0\n",
      tcp.sockets().size() + udp.sockets().size(), sockets_of(tcp, AF_INET), waiting,
      tcp.sockets().size(), sockets_of(udp, AF_INET));
}

// The files of /proc/net that count sockets and packets. Packets are not simulated, so their counts
// are 0.
// Returns nothing unless the name is "netstat", "snmp", "sockstat" or "sockstat6".
std::optional<std::string> protocol_counts(std::string_view name, PortTable& tcp, PortTable& udp) {
  if (name == "netstat") return netstat();
  if (name == "snmp") return snmp(tcp);
  if (name == "sockstat") return sockstat(tcp, udp);
  if (name != "sockstat6") return std::nullopt;
  return fmt::format("TCP6: inuse {}\nUDP6: inuse {}\nRAW6: inuse 0\nFRAG6: inuse 0 memory 0\n",
                     sockets_of(tcp, AF_INET6), sockets_of(udp, AF_INET6));
}

// /proc/net shows an address as words of 32 bits in the processor's byte order.
std::string proc_address(BytesView packed) {
  std::string text;
  for (; !packed.empty(); packed.remove_prefix(4)) text += fmt::format("{:08X}", read_u32(packed));
  return text;
}

std::string proc_endpoint(int family, const IpEndpoint& endpoint) {
  const Bytes packed =
      family == AF_INET ? Bytes(endpoint.address.packed()) : packed_value(endpoint.address);
  return fmt::format("{}:{:04X}", proc_address(packed), endpoint.port);
}

std::string proc_inet_sockets(PortTable& ports, int family) {
  std::string text =
      "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout "
      "inode\n";
  int count = 0;
  const auto add = [&](const PortTable::Connection& ends, int state, const Socket* socket) {
    text += fmt::format(
        "{:4}: {} {} {:02X} {:08X}:{:08X} 00:00000000 00000000 {:5}        0 {} 1 0000000000000000 "
        "0\n",
        count++, proc_endpoint(family, ends.first), proc_endpoint(family, ends.second), state,
        socket ? socket->unsent_size() : 0, socket ? socket->unread_size() : 0,
        socket ? socket->owner : 0, socket ? socket->inode : 0);
  };
  for (const auto& [key, socket] : ports.sockets()) {
    const bool is_hidden = socket->kind.type == SOCK_STREAM && socket->state() == TCP_CLOSE;
    if (socket->kind.family != family || is_hidden) continue;
    add({socket->local(), socket->remote()}, socket->state(), socket);
  }
  ports.for_each_time_wait([&](const PortTable::Connection& ends, const TimeWait& wait) {
    if (wait.family == family) add(ends, TCP_TIME_WAIT, nullptr);
  });
  return text;
}

std::string proc_unix_sockets(const UnixSockets& sockets) {
  std::string text = "Num       RefCount Protocol Flags    Type St Inode Path\n";
  for (const auto& [inode, socket] : sockets.by_inode) {
    std::string path = socket->path().empty() ? "" : " " + socket->path();
    std::ranges::replace(path, '\0', '@');
    text += fmt::format("0000000000000000: 00000002 00000000 {:08X} {:04X} {:02X} {:5}{}\n",
                        socket->is_listening() ? 0x10000 : 0, socket->kind.type,
                        socket->has_peer() ? 3 : 1, inode, path);
  }
  return text;
}

std::string proc_routes(const Interfaces& interfaces) {
  std::string text =
      "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n";
  if (!interfaces.is_online()) return text;
  text += fmt::format("{}\t00000000\t{}\t0003\t0\t0\t0\t00000000\t0\t0\t0\n",
                      interfaces.outer().name, proc_address(interfaces.gateway().packed()));
  for (const NetworkInterface& each : interfaces.all()) {
    if (each.address.is_loopback()) continue;
    text += fmt::format("{}\t{}\t00000000\t0001\t0\t0\t0\t{}\t0\t0\t0\n", each.name,
                        proc_address(each.network().packed()),
                        proc_address(IpAddress::v4(each.mask()).packed()));
  }
  return text;
}

// Traffic is not counted.
std::string proc_devices(const Interfaces& interfaces) {
  std::string text =
      "Inter-|   Receive                                                |  Transmit\n"
      " face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs "
      "drop "
      "fifo colls carrier compressed\n";
  for (const NetworkInterface& each : interfaces.all()) {
    text += fmt::format("{:>6}: 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n", each.name);
  }
  return text;
}

// Reads the numbers of a sysctl, if the container sets it.
template <typename... Numbers>
void read_sysctl(const Container& container, const std::string& path, Numbers&... numbers) {
  const auto found = container.sysctls.find(path);
  if (found != container.sysctls.end()) (std::istringstream(found->second) >> ... >> numbers);
}

}  // namespace

NetworkStack::NetworkStack(Kernel& kernel, const Program* program)
    : interfaces_(std::make_unique<Interfaces>(
          kernel, program != nullptr ? program->container.get() : nullptr)),
      tcp_(std::make_unique<Tcp>(kernel, *interfaces_)),
      udp_(std::make_unique<Udp>(kernel, *interfaces_)),
      icmp_(std::make_unique<Icmp>(kernel, *interfaces_)),
      unix_sockets_(std::make_unique<UnixSockets>()) {
  if (program == nullptr) return;
  if (interfaces_->is_online()) tcp_->forwarding = program->port_forwarding;
  if (NameServer::is_needed_for_wildcards(*program)) {
    name_server_ = std::make_unique<NameServer>(*program, kernel.machine.name());
  }
  if (!program->container) return;
  const Container& container = *program->container;
  read_sysctl(container, "net/ipv4/ip_unprivileged_port_start", first_unprivileged_port);
  read_sysctl(container, "net/ipv4/ping_group_range", icmp_->first_group, icmp_->last_group);
  const std::string& machine = kernel.machine.name();
  if (container.networks && container.networks->contains(machine) && interfaces_->is_online()) {
    name_server_ = std::make_unique<NameServer>(*program, machine);
  }
}

// Unix sockets that were passed to each other keep each other alive after all processes are gone.
NetworkStack::~NetworkStack() {
  std::vector<std::shared_ptr<Description>> left;
  for (const auto& [inode, socket] : unix_sockets_->by_inode)
    left.push_back(socket->shared_from_this());
  for (const auto& socket : left) static_cast<UnixSocket&>(*socket).purge();
  left.clear();
  CHECK(unix_sockets_->by_inode.empty());
  CHECK(tcp_->ports.sockets().empty() && udp_->ports.sockets().empty());
}

NameServer* NetworkStack::name_server_at(const IpEndpoint& endpoint) const {
  return endpoint == NameServer::endpoint() ? name_server_.get() : nullptr;
}

std::map<std::string, std::map<std::string, std::string>> NetworkStack::sys_files() const {
  std::map<std::string, std::map<std::string, std::string>> files;
  for (const NetworkInterface& each : interfaces_->all()) {
    files[std::string(each.name)] = {
        {"address", fmt::format("{:02x}\n", fmt::join(each.hardware_address, ":"))},
        {"ifindex", fmt::format("{}\n", each.index)},
        {"mtu", fmt::format("{}\n", each.mtu)},
        {"operstate", each.address.is_loopback() ? "unknown\n" : "up\n"}};
  }
  return files;
}

std::vector<std::string> NetworkStack::proc_file_names() {
  return {"dev",       "if_inet6", "ipv6_route", "netstat", "route", "snmp", "sockstat",
          "sockstat6", "tcp",      "tcp6",       "udp",     "udp6",  "unix"};
}

std::optional<std::string> NetworkStack::proc_file(std::string_view name) const {
  const int family = name.ends_with('6') ? AF_INET6 : AF_INET;
  if (name == "tcp" || name == "tcp6") return proc_inet_sockets(tcp_->ports, family);
  if (name == "udp" || name == "udp6") return proc_inet_sockets(udp_->ports, family);
  if (name == "unix") return proc_unix_sockets(*unix_sockets_);
  if (name == "route") return proc_routes(*interfaces_);
  if (name == "dev") return proc_devices(*interfaces_);
  if (name == "if_inet6") return fmt::format("{:032x} 01 80 10 80       lo\n", 1);
  if (name == "ipv6_route") {
    return fmt::format(
        "{0:032x} 80 {1:032x} 00 {1:032x} 00000000 00000002 00000000 80200001       lo\n", 1, 0);
  }
  return protocol_counts(name, tcp_->ports, udp_->ports);
}

}  // namespace keelson::packaged
