// Tested by tests/scenarios/programs/test_aimed_faults.py.
#include "sim/kernel/calls/sites.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/syscall.h>

#include <algorithm>
#include <array>

#include "sim/kernel/calls/table.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/network/interfaces.h"
#include "sim/kernel/network/network_stack.h"
#include "sim/kernel/network/socket.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

// Replaces each run of hexadecimal digits that has a decimal one with '#'.
std::string pattern_of_path(std::string_view path) {
  std::string pattern;
  while (!path.empty()) {
    const std::string_view run =
        path.substr(0, std::max<std::size_t>(path.find_first_not_of("0123456789abcdef"), 1));
    pattern += run.find_first_of("0123456789") == std::string_view::npos ? run : "#";
    path.remove_prefix(run.size());
  }
  return pattern;
}

std::optional<Site> site_at_path(Thread& thread, const Arguments& call, std::size_t argument) {
  const std::optional<std::string> path = read_text(thread.tracee(), call[argument]);
  if (!path || is_kernel_file(*path)) return std::nullopt;
  return Site{.name = fmt::format("{} {}", name_of_call(call.number), pattern_of_path(*path)),
              .is_on_disk = true};
}

std::optional<Site> site_at_file(Thread& thread, const Arguments& call) {
  const auto file = thread.process.descriptors.find(call.as_int(0));
  if (!file || file->can_be_polled()) return std::nullopt;
  const std::string path = file->name();
  if (!path.starts_with('/') || is_kernel_file(path)) return std::nullopt;
  return Site{.name = fmt::format("{} {}", name_of_call(call.number), pattern_of_path(path)),
              .is_on_disk = true};
}

std::optional<Site> site_at_peer(Thread& thread, const Arguments& call) {
  const auto socket = thread.process.descriptors.find_as<Socket>(call.as_int(0));
  if (!socket || !socket->has_peer()) return std::nullopt;
  const Bytes name = socket->peer_name();
  const int family = family_in(name);
  if (family != AF_INET && family != AF_INET6) return std::nullopt;
  const IpAddress peer = endpoint_in(family, name).address;
  if (!peer.is_v4()) return std::nullopt;
  const auto machine = thread.kernel.network().interfaces().machine_at(peer);
  if (!machine) return std::nullopt;
  return Site{.name = fmt::format("{} {}", name_of_call(call.number), *machine)};
}

// Programs use different bytes of one file as different locks, so each byte is a site.
std::optional<Site> site_at_lock(Thread& thread, const Arguments& call) {
  constexpr std::array kCommands = {F_SETLK, F_SETLKW, F_OFD_SETLK, F_OFD_SETLKW};
  if (std::ranges::count(kCommands, call.as_int(1)) == 0) return std::nullopt;
  const auto lock = read_value<struct flock>(thread.tracee(), call[2]);
  const std::optional<Site> file = site_at_file(thread, call);
  if (!lock || !file) return std::nullopt;
  const char* const verb = lock->l_type == F_UNLCK   ? "unlock"
                           : lock->l_type == F_RDLCK ? "share"
                                                     : "lock";
  return Site{.name = fmt::format("{} ({} byte {})", file->name, verb, lock->l_start)};
}

}  // namespace

bool is_kernel_file(std::string_view path) {
  return path.starts_with("/dev/") || path.starts_with("/proc/") || path.starts_with("/sys/");
}

std::optional<Site> site_of(Thread& thread, const Arguments& call) {
  switch (call.number) {
    case SYS_write:
    case SYS_writev:
      if (auto site = site_at_file(thread, call)) return site;
      return site_at_peer(thread, call);
    case SYS_read:
    case SYS_readv:
    case SYS_recvfrom:
    case SYS_recvmsg:
    case SYS_sendto:
    case SYS_sendmsg:
    case SYS_sendfile:
      return site_at_peer(thread, call);
    case SYS_pwrite64:
    case SYS_pwritev:
    case SYS_pwritev2:
    case SYS_fsync:
    case SYS_fdatasync:
    case SYS_sync_file_range:
    case SYS_ftruncate:
    case SYS_fallocate:
    case SYS_flock:
      return site_at_file(thread, call);
    case SYS_io_submit:
    case SYS_msync:
    case SYS_munmap:
      return Site{.name = name_of_call(call.number)};
    case SYS_fcntl:
      return site_at_lock(thread, call);
    case SYS_open:
      return (call[1] & O_CREAT) != 0 ? site_at_path(thread, call, 0) : std::nullopt;
    case SYS_openat:
      return (call[2] & O_CREAT) != 0 ? site_at_path(thread, call, 1) : std::nullopt;
    case SYS_creat:
    case SYS_truncate:
    case SYS_rename:
    case SYS_link:
    case SYS_unlink:
    case SYS_mkdir:
    case SYS_rmdir:
      return site_at_path(thread, call, 0);
    case SYS_renameat:
    case SYS_renameat2:
    case SYS_linkat:
    case SYS_unlinkat:
    case SYS_mkdirat:
      return site_at_path(thread, call, 1);
    default:
      return std::nullopt;
  }
}

}  // namespace keelson::packaged
