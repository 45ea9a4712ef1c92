// Tested by tests/sim/posix/program_test.cc.
#include <arpa/inet.h>
#include <netdb.h>
#include <sys/socket.h>

#include <cstring>
#include <string>

#include "sim/posix/calls.h"

namespace keelson::posix {

namespace {

struct Found {
  addrinfo info;
  sockaddr_in address;
};

int call_getaddrinfo(Process& process, const char* name, const char* service, const addrinfo* hints,
                     addrinfo** found) {
  if (hints != nullptr && hints->ai_family == AF_INET6) {
    process.refuse("getaddrinfo() for IPv6", EAFNOSUPPORT);
    return EAI_FAMILY;
  }
  in_addr number = {};  // 0.0.0.0, where no name is given.
  if (name != nullptr && inet_pton(AF_INET, name, &number) != 1) {
    std::string text = std::string_view(name) == "localhost" ? "127.0.0.1" : "";
    for (const auto& [address, host] : process.surroundings.hosts) {
      if (host == name) text = address;
    }
    if (inet_pton(AF_INET, text.c_str(), &number) != 1) return EAI_NONAME;
  }
  int port = 0;
  if (service != nullptr) {
    for (const char* digit = service; *digit != '\0'; ++digit) {
      if (*digit < '0' || *digit > '9') return EAI_SERVICE;
      port = port * 10 + (*digit - '0');
    }
  }
  void* const memory = process.heap.allocate(sizeof(Found));
  std::memset(memory, 0, sizeof(Found));
  auto* const one = static_cast<Found*>(memory);
  one->address.sin_family = AF_INET;
  one->address.sin_port = htons(static_cast<std::uint16_t>(port));
  one->address.sin_addr = number;
  one->info.ai_family = AF_INET;
  one->info.ai_socktype = SOCK_STREAM;
  one->info.ai_protocol = IPPROTO_TCP;
  one->info.ai_addrlen = sizeof one->address;
  one->info.ai_addr = reinterpret_cast<sockaddr*>(&one->address);
  *found = &one->info;
  return 0;
}

// A machine's name, or its address if it has none or the number is asked for.
int call_getnameinfo(Process& process, const sockaddr* address, socklen_t size, char* host,
                     socklen_t host_size, char* service, socklen_t service_size, int flags) {
  if (size < sizeof(sockaddr_in) || address->sa_family != AF_INET) return EAI_FAMILY;
  const auto& ipv4 = *reinterpret_cast<const sockaddr_in*>(address);
  char number[INET_ADDRSTRLEN];
  inet_ntop(AF_INET, &ipv4.sin_addr, number, sizeof number);
  std::string name = number;
  const auto& hosts = process.surroundings.hosts;
  const auto known = hosts.find(number);
  if ((flags & NI_NUMERICHOST) == 0 && known != hosts.end()) name = known->second;
  if (known == hosts.end() && (flags & NI_NAMEREQD) != 0) return EAI_NONAME;
  const std::string port = std::to_string(ntohs(ipv4.sin_port));
  const auto put = [](const std::string& text, char* into, socklen_t room) {
    if (into == nullptr || room == 0) return true;
    if (text.size() >= room) return false;
    std::strcpy(into, text.c_str());
    return true;
  };
  return put(name, host, host_size) && put(port, service, service_size) ? 0 : EAI_OVERFLOW;
}

}  // namespace

void add_calls_of_names(Calls& calls) {
  calls.answer<&call_getaddrinfo>({"getaddrinfo"});
  calls.answer<&call_getnameinfo>({"getnameinfo"});
  calls.answer({"freeaddrinfo"},
               [](Process& process, addrinfo* found) { process.heap.give_back(found); });
  calls.answer({"gethostname"}, [](Process& process, char* into, size_t size) {
    std::strncpy(into, process.surroundings.host.c_str(), size);
    return 0;
  });
}

}  // namespace keelson::posix
