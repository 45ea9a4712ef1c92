// Tested by tests/sim/posix/program_test.cc.
#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>
#include <string>

#include "core/base/check.h"
#include "sim/posix/calls.h"
#include "sim/posix/pipes.h"
#include "sim/posix/socket.h"

namespace keelson::posix {

namespace {

std::string family(int domain) {
  if (domain == AF_INET6) return "IPv6";
  return domain == AF_UNIX ? "AF_UNIX" : "the family " + std::to_string(domain);
}

void set_flags(Description& description, int type) {
  description.flags = O_RDWR | ((type & SOCK_NONBLOCK) != 0 ? O_NONBLOCK : 0);
}

// Calls what(socket) -> Outcome for a socket that is open.
template <typename What>
Outcome with_socket(Process& process, int descriptor, const What& what) {
  const auto socket = process.find_as<Socket>(descriptor);
  return socket ? what(*socket) : -ENOTSOCK;
}

// Nothing if it is none of IPv4.
const sockaddr_in* as_ipv4(const sockaddr* address, socklen_t size) {
  const bool is_one = size >= sizeof(sockaddr_in) && address->sa_family == AF_INET;
  return is_one ? reinterpret_cast<const sockaddr_in*>(address) : nullptr;
}

void give(const sockaddr_in& address, sockaddr* into, socklen_t* size) {
  if (into == nullptr) return;
  std::memcpy(into, &address, std::min<std::size_t>(*size, sizeof address));
  *size = sizeof address;
}

Outcome call_accept4(Process& process, int descriptor, sockaddr* address, socklen_t* size,
                     int type) {
  return with_socket(process, descriptor, [&](Socket& socket) -> Outcome {
    std::shared_ptr<Socket> accepted;
    const Outcome outcome = block(
        process, socket, [&] { return socket.accept(accepted); }, socket.read_limit);
    if (outcome < 0) return outcome;
    set_flags(*accepted, type);
    sockaddr_in from = {};
    if (accepted->remote(from) == 0) give(from, address, size);
    return process.open(accepted);
  });
}

Outcome call_connect(Process& process, int descriptor, const sockaddr* address, socklen_t size) {
  return with_socket(process, descriptor, [&](Socket& socket) -> Outcome {
    const sockaddr_in* const ipv4 = as_ipv4(address, size);
    if (ipv4 == nullptr) return -EAFNOSUPPORT;
    const Outcome begun = socket.connect(*ipv4);
    if (begun != -EINPROGRESS || (socket.flags & O_NONBLOCK) != 0) return begun;
    while (socket.is_connecting()) (void)process.wait_for_change(Deadline::never());
    return -socket.take_error();
  });
}

// Null: the option is none of those that limit how long a call waits.
Duration* limit_for(Description& socket, int level, int option) {
  if (level != SOL_SOCKET) return nullptr;
  if (option == SO_RCVTIMEO) return &socket.read_limit;
  return option == SO_SNDTIMEO ? &socket.write_limit : nullptr;
}

Outcome call_getsockopt(Process& process, int descriptor, int level, int option, void* value,
                        socklen_t* size) {
  return with_socket(process, descriptor, [&](Socket& socket) -> Outcome {
    if (*size < sizeof(int)) return -EINVAL;
    if (const Duration* const limit = limit_for(socket, level, option); limit != nullptr) {
      const std::int64_t us = std::chrono::duration_cast<std::chrono::microseconds>(*limit).count();
      const timeval span = {.tv_sec = us / 1'000'000, .tv_usec = us % 1'000'000};
      std::memcpy(value, &span, std::min<std::size_t>(*size, sizeof span));
      *size = sizeof span;
      return 0;
    }
    int told = 0;
    if (level == SOL_SOCKET && option == SO_ERROR) told = socket.take_error();
    if (level == SOL_SOCKET && option == SO_TYPE) told = SOCK_STREAM;
    if (level == SOL_SOCKET && option == SO_ACCEPTCONN) told = socket.is_listening() ? 1 : 0;
    std::memcpy(value, &told, sizeof told);
    *size = sizeof told;
    return 0;
  });
}

// All others change how fast a stream is, and not what comes of it.
Outcome call_setsockopt(Process& process, int descriptor, int level, int option, const void* value,
                        socklen_t size) {
  const auto open = process.find(descriptor);
  if (!open) return -EBADF;
  Duration* const limit = limit_for(*open, level, option);
  if (limit == nullptr) {
    const bool is_socket = std::dynamic_pointer_cast<Socket>(open) != nullptr;
    return is_socket ? 0 : -ENOTSOCK;
  }
  timeval span = {};
  if (size < sizeof span) return -EINVAL;
  std::memcpy(&span, value, sizeof span);
  if (span.tv_usec < 0 || span.tv_usec >= 1'000'000) return -EDOM;
  *limit = std::chrono::seconds(span.tv_sec) + std::chrono::microseconds(span.tv_usec);
  return 0;
}

// Pairs of sockets take these too.
Outcome receive(Process& process, int descriptor, std::span<char> into, int flags) {
  const auto found = process.find(descriptor);
  if (!found) return -EBADF;
  const auto attempt = [&](std::span<char> rest) -> Outcome {
    const auto once = [&] {
      return (flags & MSG_PEEK) != 0 ? found->peek(rest) : found->read(rest);
    };
    return (flags & MSG_DONTWAIT) != 0 ? once() : block(process, *found, once, found->read_limit);
  };
  Outcome total = 0;
  do {
    CHECK(static_cast<std::size_t>(total) <= into.size());
    const Outcome more = attempt(into.subspan(static_cast<std::size_t>(total)));
    if (more < 0) return total > 0 ? total : more;
    total += more;
    if (more == 0) break;
  } while ((flags & (MSG_WAITALL | MSG_PEEK)) == MSG_WAITALL &&
           total < static_cast<Outcome>(into.size()));
  return total;
}

Outcome send(Process& process, int descriptor, BytesView octets, int flags) {
  const auto found = process.find(descriptor);
  return found ? write_all(process, *found, octets, flags) : -EBADF;
}

Outcome call_recvmsg(Process& process, int descriptor, msghdr* message, int flags) {
  message->msg_controllen = 0;
  message->msg_flags = 0;
  const std::span parts(message->msg_iov, message->msg_iovlen);
  std::size_t size = 0;
  for (const iovec& part : parts) size += part.iov_len;
  Bytes all(size, '\0');
  const Outcome received = receive(process, descriptor, all, flags);
  const auto taken_in_all = static_cast<std::size_t>(std::max<Outcome>(received, 0));
  CHECK(taken_in_all <= all.size());
  BytesView rest = BytesView(all).substr(0, taken_in_all);
  for (const iovec& part : parts) {
    rest.remove_prefix(rest.copy(static_cast<char*>(part.iov_base), part.iov_len));
  }
  return received;
}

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

void add_calls_of_sockets(Calls& calls) {
  calls.answer({"socket"}, [](Process& process, int domain, int type, int) -> Outcome {
    if (domain != AF_INET) return process.refuse("socket() for " + family(domain), EAFNOSUPPORT);
    if ((type & 0xf) == SOCK_DGRAM) return process.refuse("socket() for UDP", EPROTONOSUPPORT);
    if ((type & 0xf) != SOCK_STREAM) return process.refuse("socket() without TCP", EPROTONOSUPPORT);
    const auto made = std::make_shared<Socket>(process);
    set_flags(*made, type);
    return process.open(made);
  });
  calls.answer({"socketpair"}, [](Process& process, int, int type, int, int* both) {
    const auto [first, second] = make_pair(process);
    set_flags(*first, type);
    set_flags(*second, type);
    both[0] = process.open(first);
    both[1] = process.open(second);
    return 0;
  });
  calls.answer({"bind"},
               [](Process& process, int descriptor, const sockaddr* address, socklen_t size) {
                 return with_socket(process, descriptor, [&](Socket& socket) -> Outcome {
                   const sockaddr_in* const ipv4 = as_ipv4(address, size);
                   return ipv4 != nullptr ? socket.bind(*ipv4) : -EAFNOSUPPORT;
                 });
               });
  calls.answer({"listen"}, [](Process& process, int descriptor, int) {
    return with_socket(process, descriptor, [](Socket& socket) { return socket.listen(); });
  });
  calls.answer({"accept"},
               [](Process& process, int descriptor, sockaddr* address, socklen_t* size) {
                 return call_accept4(process, descriptor, address, size, 0);
               });
  calls.answer<&call_accept4>({"accept4"});
  calls.answer<&call_connect>({"connect"});
  calls.answer({"shutdown"}, [](Process& process, int descriptor, int how) {
    return with_socket(process, descriptor, [how](Socket& socket) { return socket.shutdown(how); });
  });
  calls.answer<&call_getsockopt>({"getsockopt"});
  calls.answer<&call_setsockopt>({"setsockopt"});
  calls.answer({"getsockname"},
               [](Process& process, int descriptor, sockaddr* address, socklen_t* size) {
                 return with_socket(process, descriptor, [&](Socket& socket) {
                   give(socket.local(), address, size);
                   return Outcome{0};
                 });
               });
  calls.answer({"getpeername"},
               [](Process& process, int descriptor, sockaddr* address, socklen_t* size) {
                 return with_socket(process, descriptor, [&](Socket& socket) {
                   sockaddr_in remote = {};
                   const Outcome found = socket.remote(remote);
                   if (found == 0) give(remote, address, size);
                   return found;
                 });
               });
}

void add_calls_of_messages(Calls& calls) {
  calls.answer({"recv"}, [](Process& process, int descriptor, char* into, size_t size, int flags) {
    return receive(process, descriptor, {into, size}, flags);
  });
  calls.answer({"recvfrom"}, [](Process& process, int descriptor, char* into, size_t size,
                                int flags, sockaddr*, socklen_t* address_size) {
    if (address_size != nullptr) *address_size = 0;  // A stream has no sender for each piece.
    return receive(process, descriptor, {into, size}, flags);
  });
  calls.answer<&call_recvmsg>({"recvmsg"});
  // What else sendto() takes is for sockets that are not connected.
  calls.answer({"send", "sendto"},
               [](Process& process, int descriptor, const char* octets, size_t size, int flags) {
                 return send(process, descriptor, {octets, size}, flags);
               });
  calls.answer({"sendmsg"}, [](Process& process, int descriptor, const msghdr* message, int flags) {
    Bytes all;
    for (const iovec& part : std::span(message->msg_iov, message->msg_iovlen)) {
      all.append(static_cast<const char*>(part.iov_base), part.iov_len);
    }
    return send(process, descriptor, all, flags);
  });
}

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
