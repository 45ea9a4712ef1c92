#include "tools/engine/this_program.h"

#include <utility>

namespace keelson::simulate {

namespace {

ThisProgram& instance() {
  static ThisProgram program;
  return program;
}

}  // namespace

const ThisProgram& this_program() {
  return instance();
}

void set_this_program(ThisProgram program) {
  instance() = std::move(program);
}

std::string program_name() {
  const std::string& path = this_program().called_as;
  return path.substr(path.rfind('/') + 1);
}

}  // namespace keelson::simulate
