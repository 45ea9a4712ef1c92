// keelson-gate: keelson-sim with only the storms over the node. It is built sooner, for tools/fuzz.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <string>
#include <string_view>

#include "tools/engine/subprocess.h"
#include "tools/tester/built_in_storms.h"

namespace {

bool names_simulated_aws(std::string_view word) {
  const std::string file = std::filesystem::path(word).filename();
  return std::ranges::any_of(std::array{"aws_promises", "aws_referee"}, [&](const char* name) {
    return word == name || word == std::string("--scenario=") + name ||
           (file.starts_with(name) && file.ends_with(".repro"));
  });
}

// Release 0.9.0 had the scenarios of the simulated AWS in this program, so their commands still
// work.
int hand_to_keelson_sim(char** argv) {
  std::error_code ignored;
  std::string program = std::filesystem::read_symlink(keelson::simulate::kThisProgram, ignored)
                            .replace_filename("keelson-sim");
  fmt::print(stderr, "keelson-gate: the scenarios of the simulated AWS run in {}\n", program);
  argv[0] = program.data();
  execv(program.c_str(), argv);
  fmt::print(stderr, "keelson-gate: build that program with `tools/build keelson-sim`\n");
  return 2;
}

}  // namespace

int main(int argc, char** argv) {
  if (std::any_of(argv + 1, argv + argc, names_simulated_aws)) return hand_to_keelson_sim(argv);
  return keelson::simulate::run_program(argc, argv, keelson::simulate::built_in_storms());
}
