// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/calls/call_text.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/futex.h>
#include <sys/mman.h>
#include <sys/un.h>

#include <algorithm>
#include <cstring>
#include <initializer_list>

#include "sim/kernel/calls/table.h"
#include "sim/kernel/core/signals.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

struct Named {
  std::uint64_t value;
  std::string_view name;
};

#define KEELSON_NAMED(constant) (Named{constant, #constant})

std::string one_of(std::uint64_t value, std::initializer_list<Named> names) {
  const auto* const found = std::ranges::find(names, value, &Named::value);
  return found != names.end() ? std::string(found->name) : std::to_string(value);
}

// `first` names a part that is no set of bits.
std::string flags_of(std::string first, std::uint64_t value, std::initializer_list<Named> names) {
  std::string text = std::move(first);
  const auto add = [&text](std::string_view name) { text.append(text.empty() ? "" : "|") += name; };
  for (const auto& [bits, name] : names) {
    if ((value & bits) != bits) continue;
    add(name);
    value &= ~bits;
  }
  if (value != 0 || text.empty()) add(fmt::format("{:#x}", value));
  return text;
}

// Returns an empty text for a kind that has no constants.
std::string constants_of(char kind, std::uint32_t value) {
  // clang-format off
  switch (kind) {
    case 'F':
      return flags_of(
          one_of(value & O_ACCMODE, {KEELSON_NAMED(O_RDONLY), KEELSON_NAMED(O_WRONLY),
                                     KEELSON_NAMED(O_RDWR)}),
          value & ~O_ACCMODE,
          {KEELSON_NAMED(O_CREAT), KEELSON_NAMED(O_EXCL), KEELSON_NAMED(O_TRUNC),
           KEELSON_NAMED(O_APPEND), KEELSON_NAMED(O_NONBLOCK), KEELSON_NAMED(O_SYNC),
           KEELSON_NAMED(O_DSYNC), KEELSON_NAMED(O_DIRECT), KEELSON_NAMED(O_TMPFILE),
           KEELSON_NAMED(O_DIRECTORY), KEELSON_NAMED(O_NOFOLLOW), KEELSON_NAMED(O_CLOEXEC),
           KEELSON_NAMED(O_PATH), KEELSON_NAMED(O_NOCTTY)});
    case 'P':
      return flags_of(value == 0 ? "PROT_NONE" : "", value,
                      {KEELSON_NAMED(PROT_READ), KEELSON_NAMED(PROT_WRITE),
                       KEELSON_NAMED(PROT_EXEC)});
    case 'M':
      return flags_of("", value,
                      {KEELSON_NAMED(MAP_SHARED), KEELSON_NAMED(MAP_PRIVATE),
                       KEELSON_NAMED(MAP_FIXED),
                       KEELSON_NAMED(MAP_ANONYMOUS), KEELSON_NAMED(MAP_NORESERVE),
                       KEELSON_NAMED(MAP_DENYWRITE), KEELSON_NAMED(MAP_STACK)});
    case 'a':
      return one_of(value, {KEELSON_NAMED(AF_UNIX), KEELSON_NAMED(AF_INET), KEELSON_NAMED(AF_INET6),
                            KEELSON_NAMED(AF_NETLINK)});
    case 'k':
      return flags_of(one_of(value & 0xf, {KEELSON_NAMED(SOCK_STREAM), KEELSON_NAMED(SOCK_DGRAM),
                                           KEELSON_NAMED(SOCK_RAW), KEELSON_NAMED(SOCK_SEQPACKET)}),
                      value & ~0xfU, {KEELSON_NAMED(SOCK_NONBLOCK), KEELSON_NAMED(SOCK_CLOEXEC)});
    case 'c':
      return one_of(value, {KEELSON_NAMED(F_DUPFD), KEELSON_NAMED(F_GETFD), KEELSON_NAMED(F_SETFD),
                            KEELSON_NAMED(F_GETFL), KEELSON_NAMED(F_SETFL), KEELSON_NAMED(F_GETLK),
                            KEELSON_NAMED(F_SETLK), KEELSON_NAMED(F_SETLKW),
                            KEELSON_NAMED(F_OFD_SETLK), KEELSON_NAMED(F_DUPFD_CLOEXEC)});
    case 'w':
      return one_of(value, {KEELSON_NAMED(SEEK_SET), KEELSON_NAMED(SEEK_CUR),
                            KEELSON_NAMED(SEEK_END)});
    case 'y':
      return flags_of(one_of(value & FUTEX_CMD_MASK,
                             {KEELSON_NAMED(FUTEX_WAIT), KEELSON_NAMED(FUTEX_WAKE),
                              KEELSON_NAMED(FUTEX_WAIT_BITSET), KEELSON_NAMED(FUTEX_WAKE_BITSET)}),
                      value & ~FUTEX_CMD_MASK,
                      {KEELSON_NAMED(FUTEX_PRIVATE_FLAG), KEELSON_NAMED(FUTEX_CLOCK_REALTIME)});
    default:
      return "";
  }
  // clang-format on
}

std::string in_quotes(BytesView bytes) {
  std::string text = "\"";
  for (const char byte : bytes) {
    const std::size_t special = BytesView("\"\\\n\r\t").find(byte);
    if (special != BytesView::npos) {
      text.append("\\") += "\"\\nrt"[special];
    } else if (byte >= ' ' && byte <= '~') {
      text += byte;
    } else {
      text += fmt::format("\\x{:02x}", static_cast<unsigned char>(byte));
    }
  }
  return text + '"';
}

std::string socket_address(const Tracee& tracee, std::uint64_t address) {
  const auto family = read_value<sa_family_t>(tracee, address).value_or(AF_UNSPEC);
  char host[INET6_ADDRSTRLEN] = {};
  if (const auto in = read_value<sockaddr_in>(tracee, address); in && family == AF_INET) {
    inet_ntop(AF_INET, &in->sin_addr, host, sizeof host);
    return fmt::format("{}:{}", host, ntohs(in->sin_port));
  }
  if (const auto in = read_value<sockaddr_in6>(tracee, address); in && family == AF_INET6) {
    inet_ntop(AF_INET6, &in->sin6_addr, host, sizeof host);
    return fmt::format("[{}]:{}", host, ntohs(in->sin6_port));
  }
  if (family != AF_UNIX) return "";
  return in_quotes(read_text(tracee, address + offsetof(sockaddr_un, sun_path)).value_or(""));
}

// Returns what a pointer leads to, or an empty text.
std::string content_of(const Tracee& tracee, char kind, std::uint64_t address, std::uint64_t next,
                       Outcome outcome) {
  constexpr std::uint64_t kMostShown = 48;
  if (outcome < 0 && (kind == 'R' || kind == 'B' || kind == 'D')) return "";
  if (kind == 'A' || kind == 'B') return socket_address(tracee, address);
  if (kind == 'W' || kind == 'R') {
    const std::uint64_t size = kind == 'W' ? next : std::min<std::uint64_t>(next, outcome);
    Bytes bytes(std::min(size, kMostShown), '\0');
    return tracee.read(address, bytes) ? in_quotes(bytes) + (size > kMostShown ? "..." : "") : "";
  }
  if (kind == 's') {
    const auto text = read_text(tracee, address);
    return text ? in_quotes(*text) : "";
  }
  if (kind == 'V') {
    auto texts = read_texts(tracee, address).value_or(std::vector<std::string>());
    for (std::string& text : texts)
      text = in_quotes(text.substr(0, kMostShown)) + (text.size() > kMostShown ? "..." : "");
    return fmt::format("[{}]", fmt::join(texts, ", "));
  }
  if (const auto both = read_value<std::array<int, 2>>(tracee, address); both && kind == 'D') {
    return fmt::format("[{}, {}]", (*both)[0], (*both)[1]);
  }
  const auto time = kind == 't' ? read_value<timespec>(tracee, address) : std::nullopt;
  return time ? fmt::format("{}.{:09}s", time->tv_sec, time->tv_nsec) : "";
}

std::string text_of_argument(const Tracee& tracee, char kind, const Arguments& call,
                             std::size_t index, Outcome outcome) {
  const std::uint64_t value = call[index];
  const int number = call.as_int(index);
  if (kind == 'd' && number == AT_FDCWD) return "AT_FDCWD";
  if (kind == 'g' && number != 0) return name_of_signal(number);
  if (BytesView("ifdg").find(kind) != BytesView::npos) return std::to_string(number);
  if (kind == 'l') return std::to_string(call.as_long(index));
  if (kind == 'u') return std::to_string(value);
  if (kind == 'o') return fmt::format("{:#o}", number);
  if (kind == 'x') return value == 0 ? "0" : fmt::format("{:#x}", value);
  if (std::string text = constants_of(kind, number); !text.empty()) return text;
  if (value == 0) return "NULL";
  const std::uint64_t next = index + 1 < call.values.size() ? call[index + 1] : 0;
  const std::string content = content_of(tracee, kind, value, next, outcome);
  return content.empty() ? fmt::format("{:#x}", value) : content;
}

}  // namespace

std::string text_of_call(const Tracee& tracee, const Arguments& call, Outcome outcome) {
  std::vector<std::string> arguments;
  for (const char kind : system_call(call.number).arguments) {
    arguments.push_back(text_of_argument(tracee, kind, call, arguments.size(), outcome));
  }
  return fmt::format("{}({})", name_of_call(call.number), fmt::join(arguments, ", "));
}

std::string text_of_outcome(Outcome outcome) {
  constexpr Outcome kLowestShownAsAddress = 1L << 32;
  if (outcome == kLetGo) return "? (the real kernel answers)";
  if (outcome == kIsAnswered) return "0";
  if (outcome == kInterrupted || outcome == kEndsWait) return "? (interrupted by a signal)";
  if (outcome >= kLowestShownAsAddress) return fmt::format("{:#x}", outcome);
  const char* const name = outcome < 0 ? strerrorname_np(static_cast<int>(-outcome)) : nullptr;
  if (name == nullptr) return std::to_string(outcome);
  return fmt::format("-1 {} ({})", name, strerrordesc_np(static_cast<int>(-outcome)));
}

}  // namespace keelson::packaged
