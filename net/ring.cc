// Tested by tests/net/older_kernels_test.cc and tests/net/posix_disk_test.cc.
#include "net/ring.h"

#include <cstring>
#include <string>

#include "net/liburing.h"

namespace keelson {

namespace {

// Makes an empty call and returns its errno. A kernel or a seccomp profile may permit setting up a
// ring and then refuse its use.
int try_out(io_uring* ring) {
  io_uring_prep_nop(io_uring_get_sqe(ring));
  const int submitted = io_uring_submit_and_wait(ring, 1);
  if (submitted < 0) return -submitted;
  io_uring_cqe* completion = nullptr;
  if (io_uring_peek_cqe(ring, &completion) != 0) return EIO;
  const int result = completion->res;
  io_uring_cqe_seen(ring, completion);
  return -result;
}

Error not_permitted(int error) {
  return {ErrorCode::invalid_argument,
          std::string("io_uring is not permitted: ") + std::strerror(error)};
}

}  // namespace

void CloseRing::operator()(io_uring* ring) const {
  io_uring_queue_exit(ring);
  delete ring;
}

Result<Ring> open_ring(unsigned entries) {
  auto memory = std::make_unique<io_uring>();
  io_uring_params params{};
  const int error = io_uring_queue_init_params(entries, memory.get(), &params);
  if (error != 0) return not_permitted(-error);
  Ring ring(memory.release());
  if (const int refused = try_out(ring.get()); refused != 0) return not_permitted(refused);
  return ring;
}

bool supports(const Ring& ring, int operation) {
  io_uring_probe* const probe = io_uring_get_probe_ring(ring.get());
  if (probe == nullptr) return false;
  const bool is_supported = io_uring_opcode_supported(probe, operation) != 0;
  io_uring_free_probe(probe);
  return is_supported;
}

}  // namespace keelson
