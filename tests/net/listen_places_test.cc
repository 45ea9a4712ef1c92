#include "net/socket_address.h"

#include <gtest/gtest.h>

#include <string>

namespace keelson {
namespace {

std::string places(std::string_view host, std::string_view own_name,
                   const std::vector<Address>& found) {
  std::vector<SocketAddress> addresses;
  for (const Address& each : found) addresses.push_back(*parse_address(each));
  std::string text;
  for (const SocketAddress& place : places_to_listen(host, own_name, std::move(addresses))) {
    text += (text.empty() ? "" : " ") + print_address(place);
  }
  return text;
}

TEST(ListenPlacesTest, AMachinesOwnNameMeansTheAddressByWhichOthersFindIt) {
  const struct {
    const char* host;
    const char* own_name;
    std::vector<Address> found;
    const char* places;
  } kCases[] = {
      // The /etc/hosts that Debian's installer writes.
      {"db1", "db1", {"127.0.1.1:7000"}, "0.0.0.0:7000"},
      {"db1.example.org", "db1", {"127.0.1.1:7000"}, "0.0.0.0:7000"},
      {"db1", "db1.example.org", {"127.0.1.1:7000"}, "0.0.0.0:7000"},
      {"db1", "db1", {"[::1]:7000", "127.0.0.1:7000"}, "0.0.0.0:7000"},
      // The name server knows the address as well.
      {"db1", "db1", {"127.0.1.1:7000", "10.0.0.1:7000"}, "10.0.0.1:7000 127.0.1.1:7000"},
      {"db1", "db1", {"10.0.0.1:7000", "[fd00::1]:7000"}, "10.0.0.1:7000 [fd00::1]:7000"},
      // A name that somebody has given a loopback address, of which there are many.
      {"node-a", "db1", {"127.0.0.2:7000"}, "127.0.0.2:7000"},
      {"db10", "db1", {"127.0.0.2:7000"}, "127.0.0.2:7000"},
      {"db1", "", {"127.0.0.2:7000"}, "127.0.0.2:7000"},
  };
  for (const auto& each : kCases) {
    EXPECT_EQ(places(each.host, each.own_name, each.found), each.places) << each.host;
  }
}

}  // namespace
}  // namespace keelson
