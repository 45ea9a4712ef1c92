// This file is compiled alone, so that tests/tools/test_rewording.py can replace it.
#include <utility>

#include "scenarios/base/failure.h"

namespace keelson::scenarios {

void add_to_message(Failure& failure, std::string words) {
  failure.message = std::move(failure.message) + std::move(words);
}

}  // namespace keelson::scenarios
