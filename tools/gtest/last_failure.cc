// Tested by tests/tools/gtest/test_settings.py.
#include "tools/gtest/last_failure.h"

#include <cstdio>

#include "core/base/number.h"
#include "tools/common/files.h"

namespace keelson::gtest {

std::optional<std::uint64_t> LastFailure::seed() const {
  const Result<std::string> text = files::read(path_);
  return text ? parse_number(text->substr(0, text->find('\n'))) : std::nullopt;
}

void LastFailure::remember(std::uint64_t seed) const {
  (void)files::write(path_, std::to_string(seed) + "\n");
}

void LastFailure::forget() const {
  std::remove(path_.c_str());
}

}  // namespace keelson::gtest
