// Tested by tests/core/aws/service_store_test.cc.
#include "core/aws/service_store.h"

#include "core/base/check.h"

namespace keelson::api {

namespace {

using Kind = StoreFailure::Kind;

Kind kind_of(StoreCall call, ErrorCode code) {
  const bool is_read = call == StoreCall::read;
  switch (code) {
    case ErrorCode::unavailable:
    case ErrorCode::not_leader:
    case ErrorCode::conflict:
    case ErrorCode::unsupported:
      return Kind::nothing_done;
    case ErrorCode::invalid_argument:
      return Kind::too_large;
    case ErrorCode::timed_out:
    case ErrorCode::connection_lost:
    case ErrorCode::no_space:
      return is_read ? Kind::nothing_done : Kind::unknown;
    case ErrorCode::not_found:
    case ErrorCode::io_error:
    case ErrorCode::corrupt:
      return is_read ? Kind::damaged : Kind::unknown;
  }
  CHECK(false);
  return Kind::unknown;
}

}  // namespace

StoreFailure failure_of(StoreCall call, const Error& error) {
  return {kind_of(call, error.code), error.message, error.code == ErrorCode::conflict};
}

bool has_changed_nothing(const Result<kv::BatchOutcome>& outcome) {
  if (outcome) return !outcome->applied;
  return kind_of(StoreCall::write, outcome.error().code) != Kind::unknown;
}

std::string StoreFailure::message() const {
  switch (kind) {
    case Kind::nothing_done:
      return "Nothing was done; try again (" + why + ")";
    case Kind::too_large:
      return "The request is larger than can be written at once (" + why + ")";
    case Kind::damaged:
      return why;
    case Kind::unknown:
      return "The outcome of this write is unknown: it may have happened, or may yet happen.";
  }
  CHECK(false);
  return {};
}

}  // namespace keelson::api
