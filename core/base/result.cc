#include "core/base/result.h"

namespace keelson {

const char* name_of(ErrorCode code) {
  switch (code) {
    case ErrorCode::timed_out: return "timed_out";
    case ErrorCode::unavailable: return "unavailable";
    case ErrorCode::connection_lost: return "connection_lost";
    case ErrorCode::not_leader: return "not_leader";
    case ErrorCode::conflict: return "conflict";
    case ErrorCode::invalid_argument: return "invalid_argument";
    case ErrorCode::not_found: return "not_found";
    case ErrorCode::io_error: return "io_error";
    case ErrorCode::no_space: return "no_space";
    case ErrorCode::unsupported: return "unsupported";
    case ErrorCode::corrupt: return "corrupt";
  }
  return "?";
}

void fail_without_value(const Error* error) {
  const std::string text = std::string(name_of(error->code)) + ": " + error->message;
  fail_without_value(&text);
}

void fail_without_value(const std::string* error) {
  std::string text = "has_value()";
  if (error != nullptr) text += ", but the Result holds the error '" + *error + "'";
  check_failed(text.c_str(), __FILE__, __LINE__);
}

}  // namespace keelson
