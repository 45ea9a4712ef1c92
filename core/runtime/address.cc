// Tested by tests/core/runtime/address_test.cc and tests/net/socket_address_test.cc.
#include "core/runtime/address.h"

#include <charconv>
#include <string_view>

namespace keelson {

namespace {

// Returns why the text cannot be a host in any world, or null. Without this check a typing mistake
// would pass for the name of another machine.
const char* mistake_in(std::string_view host) {
  if (host.find("://") != host.npos) return "expected host:port without a scheme such as http://";
  for (const char letter : host) {
    const auto byte = static_cast<unsigned char>(letter);
    if (byte <= ' ') return "the host contains a blank or a control character";
    if (byte > '~') return "the host contains a character that is not ASCII";
  }
  if (host.find_first_of(",;=@\"'") != host.npos) return "expected one host:port, without quotes";
  const bool is_bracketed = host.starts_with('[') && host.ends_with(']');
  if (!is_bracketed && host.find_first_of(":[]") != host.npos) {
    return "expected host:port, or [address]:port for IPv6";
  }
  return nullptr;
}

}  // namespace

Result<HostAndPort> split_address(const Address& address) {
  const auto bad = [&address](const char* why) {
    return Error{ErrorCode::invalid_argument, "\"" + address + "\" is not an address: " + why};
  };
  const std::size_t colon = address.rfind(':');
  if (colon == Address::npos || colon == 0) return bad("expected host:port");
  HostAndPort parts{.host = address.substr(0, colon), .port = 0};
  if (const char* const mistake = mistake_in(parts.host)) return bad(mistake);
  const char* const end = address.data() + address.size();
  const auto [stop, trouble] = std::from_chars(address.data() + colon + 1, end, parts.port);
  if (trouble != std::errc() || stop != end) {
    return bad("the port is not a number from 0 to 65535");
  }
  return parts;
}

AddressAndCore split_core(const Address& address) {
  const std::size_t slash = address.rfind('/');
  if (slash == Address::npos) return {address};
  std::uint8_t core = 0;
  const char* const end = address.data() + address.size();
  const auto [stop, trouble] = std::from_chars(address.data() + slash + 1, end, core);
  if (trouble != std::errc() || stop != end) return {address};
  return {address.substr(0, slash), core};
}

Address address_of_core(const Address& address, std::size_t core) {
  return address + "/" + std::to_string(core);
}

bool is_loopback(const HostAndPort& address) {
  // Of digits and dots only: "127.example.org" is a name like any other.
  const bool is_number = address.host.find_first_not_of("0123456789.") == std::string::npos;
  return address.host == "localhost" || address.host == "[::1]" ||
         (is_number && address.host.starts_with("127."));
}

}  // namespace keelson
