// When certificates end, so that somebody renews them before.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace keelson::raft {

// When the first of the certificates in this text ends, in milliseconds since 1970: with one
// between it and the authority, its own is worth nothing either. Nothing if there is none in PEM.
std::optional<std::int64_t> certificate_end_ms(const std::string& pem);

// Returns "expired on 2025-02-01" or "is not valid before 2031-01-01" for the first certificate of
// a PEM chain that is not valid at this time, or an empty string.
std::string validity_problem(const std::string& chain, std::int64_t wall_ms);

// The same for a set of authorities, of which one valid certificate is enough.
std::string validity_problem_of_all(const std::string& authorities, std::int64_t wall_ms);

}  // namespace keelson::raft
