// LastFailure: remembers the seed with which a test has failed, so that its next start runs it
// first.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace keelson::gtest {

class LastFailure {
 public:
  // The note is a file beside those of the failure.
  LastFailure(const std::string& folder, const std::string& test)
      : path_(folder + "/" + test + ".last") {}

  // Returns nothing unless the note can be read.
  std::optional<std::uint64_t> seed() const;
  // The verdict does not depend on these two, so they ignore errors.
  void remember(std::uint64_t seed) const;
  void forget() const;

 private:
  const std::string path_;
};

}  // namespace keelson::gtest
