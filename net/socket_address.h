// "host:port" as the kernel takes it, and back. Only addresses that need no resolver: a literal
// IPv4 address, a literal IPv6 address in brackets, or "localhost". Names: net/host_names.h.
#pragma once

#include <sys/socket.h>

#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/runtime/network.h"

namespace keelson {

struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = sizeof(sockaddr_storage);

  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
  std::uint16_t port() const;
  void set_port(std::uint16_t port);
};

// Errors: invalid_argument, with a message that quotes the address.
Result<SocketAddress> parse_address(const Address& address);

// "127.0.0.1:80", "[::1]:80".
Address print_address(const SocketAddress& address);

// Every IPv4 address of this machine.
SocketAddress any_address(std::uint16_t port);

// The address that a socket is bound to.
SocketAddress local_address(int descriptor);

// Where to listen when people give the name of a host.
// `found` is what the resolver says of `host`; the result is tried in its order. Addresses that
// other machines reach come first.
//
// Debian gives a machine's own name the address 127.0.1.1 in /etc/hosts, and no other one. Whoever
// listens by that name means the address by which others find it, which this machine need not know:
// it listens on all. `own_name` is gethostname()'s; either may be with or without its domain.
std::vector<SocketAddress> places_to_listen(std::string_view host, std::string_view own_name,
                                            std::vector<SocketAddress> found);

}  // namespace keelson
