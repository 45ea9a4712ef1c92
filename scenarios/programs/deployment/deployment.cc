#include "scenarios/programs/deployment/deployment.h"

#include "core/base/check.h"

namespace keelson::programs {

packaged::Program command_on(const Host& host, const std::vector<std::string>& words) {
  CHECK(!words.empty());
  packaged::Program program = host.program;
  program.path = words.front();
  program.arguments.assign(words.begin() + 1, words.end());
  program.input.clear();
  program.files.clear();  // The machine's kernel has written them.
  return program;
}

}  // namespace keelson::programs
