// The text of an Address, "host:port", taken apart. What a host may be is the world's to say.
#pragma once

#include <optional>

#include "core/base/result.h"
#include "core/runtime/network.h"

namespace keelson {

struct HostAndPort {
  std::string host;  // As written: "127.0.0.1", "[::1]", "localhost", "n1".
  std::uint16_t port = 0;
};

// Errors: invalid_argument, with a message that quotes the address.
Result<HostAndPort> split_address(const Address& address);

// The nodes of one machine share their ports. "host:port/2" names the node on core 2 alone.
struct AddressAndCore {
  Address address;
  std::optional<std::uint8_t> core = {};
};
AddressAndCore split_core(const Address& address);
Address address_of_core(const Address& address, std::size_t core);

// Whether what is sent there stays on its machine: 127.0.0.0/8, [::1] and localhost.
bool is_loopback(const HostAndPort& address);

}  // namespace keelson
