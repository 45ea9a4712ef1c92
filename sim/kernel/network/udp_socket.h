// UdpSocket: a socket of UDP, and Udp, which takes datagrams to the sockets of a machine.
#pragma once

#include <deque>
#include <optional>
#include <set>

#include "sim/kernel/network/inet_socket.h"
#include "sim/network/datagrams.h"

namespace keelson::packaged {

struct UdpPacket {
  IpEndpoint from;
  IpEndpoint to;
  Bytes payload;
  Duration arrived = {};  // On the wall clock.
  // The simulated network does not carry these two.
  int hop_limit = 64;
  int traffic_class = 0;
};

class Udp : public sim::DatagramReceiver {
 public:
  Udp(Kernel& kernel, const Interfaces& interfaces);
  ~Udp() override;

  // `loops`: a multicast also reaches this machine.
  void send(UdpPacket packet, bool loops);
  bool on_datagram(const sim::Datagram& datagram) override;
  void on_refused(const sim::Datagram& datagram) override;

  PortTable ports;

 private:
  void send_to_machine(const std::string& machine, const UdpPacket& packet, std::uint32_t group);
  bool deliver(UdpPacket packet);
  void refuse(const UdpPacket& packet);

  Kernel& kernel_;
  const Interfaces& interfaces_;
  sim::Datagrams& network_;
};

class UdpSocket : public InetSocket {
 public:
  UdpSocket(Kernel& kernel, int family, uid_t its_owner);

  Outcome connect(Thread& thread, BytesView name) override;
  Outcome shutdown(bool reading, bool writing) override;
  Outcome send(Thread& thread, SocketMessage& message) override;
  Outcome receive(Thread& thread, SocketMessage& message) override;
  Outcome set_option(Thread& thread, int level, int name, BytesView value) override;
  bool has_peer() const override { return is_connected_ && remote_.port != 0; }
  std::size_t unread_size() const override;
  std::uint32_t ready() const override;
  int state() const override;

  // How well the socket fits a packet between these ends. 0: not at all.
  int fit_between(const IpEndpoint& from, const IpAddress& to) const;
  bool is_member_of(const IpAddress& group) const { return groups_.contains(group); }
  void on_packet(const UdpPacket& packet);
  // The port to which this socket sent the packet is closed.
  void on_refused(const UdpPacket& packet);

 private:
  Outcome address_packet(const SocketMessage& message, UdpPacket& packet) const;
  Outcome check_broadcast(const IpAddress& destination) const;
  void describe(const UdpPacket& packet, SocketMessage& message) const;
  Outcome receive_error(SocketMessage& message);
  Outcome change_membership(bool joins, const IpAddress& group);

  bool is_connected_ = false;
  std::deque<UdpPacket> queue_;
  std::deque<UdpPacket> refused_;    // For MSG_ERRQUEUE.
  std::size_t charged_ = 0;          // Both queues count.
  std::optional<UdpPacket> corked_;  // Collects bytes under MSG_MORE or UDP_CORK.
  std::set<IpAddress> groups_;
};

}  // namespace keelson::packaged
