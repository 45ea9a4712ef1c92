// NetlinkSocket: answers the queries of NETLINK_ROUTE about interfaces, addresses and routes.
// These never change, so a socket that subscribes to changes gets nothing.
#pragma once

#include <deque>

#include "sim/kernel/network/socket.h"

namespace keelson::packaged {

class NetlinkSocket : public Socket {
 public:
  NetlinkSocket(Kernel& kernel, SocketKind its_kind, uid_t its_owner);
  ~NetlinkSocket() override;

  Outcome bind(Thread& thread, BytesView name) override;
  Outcome connect(Thread& thread, BytesView name) override;
  Outcome send(Thread& thread, SocketMessage& message) override;
  Outcome receive(Thread& thread, SocketMessage& message) override;
  Bytes local_name() const override;
  Bytes peer_name() const override;
  bool has_peer() const override { return true; }
  std::size_t unread_size() const override {
    return answers_.empty() ? 0 : answers_.front().size();
  }
  std::uint32_t ready() const override;

 private:
  bool has_level(int level) const override { return level == SOL_NETLINK; }
  void ensure_port(const Thread& thread);
  void answer(BytesView request);

  NetworkStack& stack_;
  std::uint32_t port_ = 0;
  std::uint32_t groups_ = 0;
  std::deque<Bytes> answers_;
};

}  // namespace keelson::packaged
