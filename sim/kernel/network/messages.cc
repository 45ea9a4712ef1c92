// Tested by tests/sim/kernel/nginx_test.cc.
#include "sim/kernel/network/messages.h"

#include <sys/socket.h>

#include <algorithm>
#include <cstring>
#include <optional>

#include "core/base/check.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/network/local_socket.h"
#include "sim/kernel/calls/memory.h"
#include "sim/kernel/descriptors/transfers.h"

namespace keelson::packaged {

namespace {

struct Message {
  msghdr head;
  std::vector<iovec> parts;
};

std::optional<Message> read_message(const Thread& thread, std::uint64_t address) {
  const auto head = read_value<msghdr>(thread.tracee(), address);
  if (!head) return std::nullopt;
  auto parts = read_parts(thread.tracee(), reinterpret_cast<std::uint64_t>((*head).msg_iov),
                          (*head).msg_iovlen);
  if (!parts) return std::nullopt;
  return Message{*head, *std::move(parts)};
}

// Finds what the descriptors in the message's control data refer to.
Outcome find_rights(const Thread& thread, const msghdr& head, LocalSocket::Descriptions& rights) {
  constexpr std::size_t kMost = 64 << 10;
  Bytes control(std::min<std::size_t>(head.msg_controllen, kMost), '\0');
  if (!thread.tracee().read(reinterpret_cast<std::uint64_t>(head.msg_control), control)) {
    return -EFAULT;
  }
  for (std::size_t at = 0; at + sizeof(cmsghdr) <= control.size();) {
    cmsghdr item = {};
    std::memcpy(&item, control.data() + at, sizeof item);
    if (item.cmsg_len < sizeof item || at + item.cmsg_len > control.size()) return -EINVAL;
    const bool has_rights = item.cmsg_level == SOL_SOCKET && item.cmsg_type == SCM_RIGHTS;
    for (std::size_t next = at + CMSG_LEN(0);
         has_rights && next + sizeof(int) <= at + item.cmsg_len; next += sizeof(int)) {
      int descriptor = -1;
      std::memcpy(&descriptor, control.data() + next, sizeof descriptor);
      rights.push_back(thread.process.find(descriptor));
      if (!rights.back()) return -EBADF;
    }
    at += CMSG_ALIGN(item.cmsg_len);
  }
  return 0;
}

// Opens them, and writes their numbers to the message's control data.
Outcome give_rights(Thread& thread, msghdr& head, const LocalSocket::Descriptions& rights,
                    bool closes_on_exec) {
  const std::size_t room = head.msg_controllen;
  head.msg_controllen = 0;
  if (rights.empty()) return 0;
  if (room < CMSG_LEN(sizeof(int))) {
    head.msg_flags |= MSG_CTRUNC;
    return 0;
  }
  const std::size_t count = std::min(rights.size(), (room - CMSG_LEN(0)) / sizeof(int));
  Bytes control(CMSG_SPACE(count * sizeof(int)), '\0');
  const cmsghdr item = {
      .cmsg_len = CMSG_LEN(count * sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
  std::memcpy(control.data(), &item, sizeof item);
  for (std::size_t i = 0; i < count; ++i) {
    const int descriptor = thread.process.open(rights[i], closes_on_exec);
    std::memcpy(control.data() + CMSG_LEN(i * sizeof(int)), &descriptor, sizeof descriptor);
  }
  control.resize(std::min(control.size(), room));
  head.msg_controllen = control.size();
  const auto into = reinterpret_cast<std::uint64_t>(head.msg_control);
  return thread.tracee().write(into, control) ? 0 : -EFAULT;
}

}  // namespace

Outcome send_message(Thread& thread, int descriptor, std::uint64_t address, int flags) {
  const auto message = read_message(thread, address);
  if (!message) return -EFAULT;
  const auto open = thread.process.find(descriptor);
  if (const auto local = std::dynamic_pointer_cast<LocalSocket>(open)) {
    LocalSocket::Descriptions rights;
    const Outcome found = find_rights(thread, (*message).head, rights);
    if (found < 0) return found;
    local->send_along(std::move(rights));
  }
  return write_from(thread, open, (*message).parts, flags);
}

Outcome receive_message(Thread& thread, int descriptor, std::uint64_t address, int flags) {
  auto message = read_message(thread, address);
  if (!message) return -EFAULT;
  const auto open = thread.process.find(descriptor);
  const Outcome size = read_into(thread, open, (*message).parts, flags);
  if (size < 0) return size;
  msghdr& head = (*message).head;
  head.msg_namelen = 0;
  head.msg_flags = 0;
  LocalSocket::Descriptions rights;
  if (const auto local = std::dynamic_pointer_cast<LocalSocket>(open)) {
    rights = local->take_received();
  }
  const Outcome given = give_rights(thread, head, rights, (flags & MSG_CMSG_CLOEXEC) != 0);
  if (given < 0) return given;
  return write_value(thread.tracee(), address, head) < 0 ? -EFAULT : size;
}

}  // namespace keelson::packaged
