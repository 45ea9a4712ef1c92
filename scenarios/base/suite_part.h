// SuitePart: some tests of a command, which a seed runs without the others.
//
// The seed itself names its part, so it means the same run under every plan:
//
//   bit 52        is set. JSON's numbers end above it
//   bits 36-51    a hash of the tests' file or program
//   bits 23-35    0 for all tests there. Otherwise a 1, and the first bits of the names' hashes
//   bits 0-22     count the seeds of the part
//
// If bits 20 to 22 are all set, bits 9 to 19 are a focus, and only the rest count. Such a seed
// delays threads only near one place. The focus is the end of its offset, or of its line's hash.
//
// Hashes keep a test in its part when other tests come and go. This is a stored format.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace keelson::scenarios {

struct PartKey {
  static constexpr int kFileBits = 16;
  static constexpr int kNameBits = 12;
  static constexpr std::uint64_t kSeeds = 1 << 23;
  static constexpr std::uint64_t kFirstSeed = std::uint64_t{1} << 52;

  std::uint64_t file = 0;
  std::uint64_t names = 0;

  static PartKey of_seed(std::uint64_t seed) {
    const std::uint64_t both = (seed - kFirstSeed) / kSeeds;
    return {both >> (kNameBits + 1), both % (2 << kNameBits)};
  }
  std::uint64_t first_seed() const {
    return kFirstSeed + ((file << (kNameBits + 1)) + names) * kSeeds;
  }
};

inline bool names_part(std::uint64_t seed) {
  return seed / PartKey::kFirstSeed == 1;
}

using Foci = std::set<std::uint64_t>;
inline constexpr std::uint64_t kFoci = 1 << 11;
inline constexpr std::uint64_t kSeedsOfFocus = 1 << 9;
inline constexpr std::uint64_t kSeedsWithoutFocus = PartKey::kSeeds - kFoci * kSeedsOfFocus;

inline std::optional<std::uint64_t> focus_of(std::uint64_t seed) {
  if (!names_part(seed) || seed % PartKey::kSeeds < kSeedsWithoutFocus) return std::nullopt;
  return seed / kSeedsOfFocus % kFoci;
}

// Returns the seed with this number that runs the same tests as `like`. It has no focus.
inline std::uint64_t seed_in_part_of(std::uint64_t like, std::uint64_t number) {
  return names_part(like) ? like - like % PartKey::kSeeds + number % kSeedsWithoutFocus : number;
}

// Consecutive numbers take turns with the foci. REQUIRES: there is one, and `like` names a part.
inline std::uint64_t focused_seed(std::uint64_t like, const Foci& foci, std::uint64_t number) {
  const std::uint64_t focus =
      *std::next(foci.begin(), static_cast<std::int64_t>(number % foci.size()));
  // The first seeds of all foci would otherwise delay threads in the same way.
  return seed_in_part_of(like, 0) + kSeedsWithoutFocus + focus * kSeedsOfFocus +
         (number / foci.size() + focus) % kSeedsOfFocus;
}

struct SuitePart {
  std::uint64_t first_seed = 0;  // It is 0 for the command as it was given.
  bool is_whole = true;          // It has all tests that the command would run beside its own.
  std::uint64_t weight = 1;      // The parts share the time in this proportion.
  std::uint64_t cost = 1;        // It counts system calls, so every computer makes the same plan.
  std::vector<std::string> tests = {};
  std::uint64_t changed_tests = 0;  // So many of them reach changed lines.
  bool has_rivals = false;  // It is a subset whose tests have threads, processes or requests.
  Foci foci = {};           // They are those of the changed lines that its tests reach.
};

// The paths are relative to the command's folder.
using ChangedLines = std::map<std::string, std::set<int>>;

}  // namespace keelson::scenarios
