// IcmpSocket: a raw or datagram socket of ICMP, as `ping` uses it. Icmp answers echo requests, and
// takes messages to these sockets. Between machines a message is a datagram from port 0 to port 0.
#pragma once

#include <bitset>
#include <deque>
#include <map>

#include "sim/kernel/network/inet_socket.h"
#include "sim/network/datagrams.h"

namespace keelson::packaged {

class IcmpSocket;

struct IcmpPacket {
  IpAddress from;
  IpAddress to;
  Bytes message;          // It has at least its header of 8 bytes.
  Duration arrived = {};  // On the wall clock.
};

class Icmp : public sim::DatagramReceiver {
 public:
  Icmp(Kernel& kernel, const Interfaces& interfaces);
  ~Icmp() override;

  void send(IcmpPacket packet);
  bool on_datagram(const sim::Datagram& datagram) override;
  void on_refused(const sim::Datagram&) override {}

  PortTable ports;  // The port of a datagram socket is the identifier in its messages.
  std::map<std::uint64_t, IcmpSocket*> sockets;  // By inode.
  // net.ipv4.ping_group_range: these groups may make datagram sockets.
  unsigned first_group = 0;
  unsigned last_group = INT32_MAX;

 private:
  void deliver(IcmpPacket packet);

  Kernel& kernel_;
  const Interfaces& interfaces_;
  sim::Datagrams& network_;
};

class IcmpSocket : public InetSocket {
 public:
  // Returns 0 if the thread may make a socket of this type, SOCK_RAW or SOCK_DGRAM.
  static Outcome check_permission(const Thread& thread, int type);

  IcmpSocket(Kernel& kernel, SocketKind its_kind, uid_t its_owner);
  ~IcmpSocket() override;

  Outcome connect(Thread& thread, BytesView name) override;
  Outcome send(Thread& thread, SocketMessage& message) override;
  Outcome receive(Thread& thread, SocketMessage& message) override;
  Outcome set_option(Thread& thread, int level, int name, BytesView value) override;
  bool has_peer() const override { return is_connected_; }
  std::size_t unread_size() const override;
  std::uint32_t ready() const override;
  int state() const override;

  // Keeps the packet if it is meant for this socket.
  void on_packet(const IcmpPacket& packet);

 private:
  Bytes as_read(const IcmpPacket& packet) const;

  bool is_connected_ = false;
  std::bitset<256> blocked_types_;
  std::deque<IcmpPacket> queue_;
  std::size_t charged_ = 0;
};

}  // namespace keelson::packaged
