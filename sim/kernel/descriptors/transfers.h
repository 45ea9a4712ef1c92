// Transfers: octets between a program's memory and what its descriptors refer to.
#pragma once

#include <sys/uio.h>

#include <memory>
#include <vector>

#include "core/base/bytes.h"
#include "sim/kernel/processes/thread.h"
#include "sim/posix/description.h"

namespace keelson::packaged {

// They do the work of read() and write(), and of all calls like them. `flags` are MSG_DONTWAIT and
// its like. Both suspend where the description blocks.
Outcome read_into(Thread& thread, const std::shared_ptr<posix::Description>& from,
                  const std::vector<iovec>& parts, int flags = 0);
Outcome write_from(Thread& thread, const std::shared_ptr<posix::Description>& to,
                   const std::vector<iovec>& parts, int flags = 0);
// The same for octets that the kernel has already.
Outcome write_all(Thread& thread, const std::shared_ptr<posix::Description>& to, BytesView octets,
                  int flags = 0);

// Copies octets into the parts of a program's memory, or out of them. False: EFAULT.
bool scatter(const Tracee& tracee, BytesView octets, const std::vector<iovec>& parts);
bool gather(const Tracee& tracee, const std::vector<iovec>& parts, Bytes& octets);
std::size_t size_of(const std::vector<iovec>& parts);

// The parts of a call with one buffer.
inline std::vector<iovec> one_part(std::uint64_t address, std::uint64_t size) {
  return {{.iov_base = reinterpret_cast<void*>(address), .iov_len = size}};
}

}  // namespace keelson::packaged
