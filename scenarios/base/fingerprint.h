// Makes the lasting words of a failure, and decides whether it is one that was recorded before,
// perhaps with another build.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace keelson::scenarios {

// True for "/srv/state" and "data/log.txt", but not for "I/O".
bool looks_like_path(std::string_view word);

// Returns `line` without what varies between runs and builds with the same bug: numbers, times,
// addresses, paths, quoted values and line numbers. An assertion's condition stays. A place in the
// source becomes its function, if the line names that, or else is like "server.c:*".
std::string gist_of(std::string_view line);

enum class Likeness : std::uint8_t {
  different,
  moved,  // Only a place in the code differs, as it may after an edit.
  same,
};

// Both are fingerprints. Replicas that fail in the same way have the same failure.
Likeness likeness_of(std::string_view recorded, std::string_view present);

// The same for a fingerprint of 0.5.0 or before. It has line numbers and paths, and may lack the
// function and the reason.
Likeness likeness_to_former(std::string_view recorded, std::string_view present);

// True if an entry of a list of known failures means this failure. A place in the code may have
// moved, but a test in another folder is another test.
bool is_listed_as(std::string_view entry, std::string_view fingerprint);

}  // namespace keelson::scenarios
