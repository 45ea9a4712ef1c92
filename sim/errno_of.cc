#include "sim/errno_of.h"

#include <cerrno>

namespace keelson::sim {

int errno_of(const Error& error) {
  switch (error.code) {
    case ErrorCode::not_found:
      return ENOENT;
    case ErrorCode::invalid_argument:
      return EINVAL;
    case ErrorCode::no_space:
      return ENOSPC;
    case ErrorCode::timed_out:
      return ETIMEDOUT;
    case ErrorCode::unavailable:
      return ECONNREFUSED;
    case ErrorCode::connection_lost:
      return ECONNRESET;
    case ErrorCode::unsupported:
      return EOPNOTSUPP;
    case ErrorCode::io_error:
    case ErrorCode::corrupt:
    case ErrorCode::conflict:
    case ErrorCode::not_leader:
      break;
  }
  return EIO;
}

}  // namespace keelson::sim
