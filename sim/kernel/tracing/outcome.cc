#include "sim/kernel/tracing/outcome.h"

#include "sim/errno_of.h"

namespace keelson::packaged {

Outcome outcome_of(const Error& error) {
  return -sim::errno_of(error);
}

Outcome outcome_of(const Result<void>& done) {
  return done ? 0 : outcome_of(done.error());
}

}  // namespace keelson::packaged
