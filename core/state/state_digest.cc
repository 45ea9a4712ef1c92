// Tested by tests/core/state/state_store_test.cc, against the model.
#include "core/state/state_digest.h"

namespace keelson::kv {

void FieldDigest::add(std::uint64_t number) {
  value_ = hash64(FixedInts(number).view(), value_);
}

void FieldDigest::add(BytesView bytes) {
  add(std::uint64_t{bytes.size()});
  value_ = hash64(bytes, value_);
}

void FieldDigest::add(const BatchOutcome& outcome) {
  add(std::uint64_t{outcome.applied});
  add(std::uint64_t{outcome.failed_condition});
  add(outcome.version);
}

}  // namespace keelson::kv
