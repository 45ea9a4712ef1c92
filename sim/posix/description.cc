#include "sim/posix/description.h"

#include <cerrno>

#include "sim/posix/kernel.h"

#include "sim/errno_of.h"

namespace keelson::posix {

Outcome outcome_of(const Error& error) {
  return -sim::errno_of(error);
}

Outcome outcome_of(const Result<void>& done) {
  return done ? 0 : outcome_of(done.error());
}

Outcome Description::read(std::span<char>) {
  return -EINVAL;
}

Outcome Description::write(BytesView) {
  return -EINVAL;
}

Outcome Description::peek(std::span<char>) {
  return -ENOTSOCK;
}

void Description::fill(struct stat& about) const {
  about.st_mode = S_IFIFO | 0600;
}

void Description::changed() {
  ++edges_;
  kernel_.changed();
}

}  // namespace keelson::posix
