#include "tools/engine/subprocess.h"

#include <fcntl.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <utility>

#include "core/base/check.h"
#include "tools/engine/this_program.h"

namespace keelson::simulate {

std::string file_to_start(const std::string& program) {
  // The kernel sets AT_BASE only if it has loaded the loader for another program.
  const char* const launcher = std::getenv("KEELSON_LAUNCHER");
  const bool is_launched = launcher != nullptr && getauxval(AT_BASE) == 0;
  return program == kThisProgram && is_launched ? launcher : program;
}

pid_t start_child(const std::string& path, std::vector<std::string> arguments, int input,
                  int output) {
  std::vector<char*> words;
  for (std::string& argument : arguments) words.push_back(argument.data());
  words.push_back(nullptr);
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child != 0) return child;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  const bool has_input = input < 0 || dup2(input, STDIN_FILENO) >= 0;
  if (getppid() == parent && has_input && dup2(output, STDOUT_FILENO) >= 0) {
    execv(path.c_str(), words.data());
  }
  _exit(127);
}

pid_t fork_child(bool may_print) {
  std::cout.flush();  // The child would print it again.
  std::fflush(nullptr);
  const pid_t parent = getpid();
  const pid_t child = fork();
  CHECK(child >= 0);
  if (child != 0) return child;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(1);
  if (!may_print) {
    const int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
    dup2(nowhere, STDOUT_FILENO);
    dup2(nowhere, STDERR_FILENO);
  }
  return 0;
}

void write_to_pipe(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = TEMP_FAILURE_RETRY(write(descriptor, bytes.data(), bytes.size()));
    if (count <= 0) return;
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
}

std::optional<std::string> output_of(const std::string& program,
                                     std::vector<std::string> arguments) {
  int output[2];
  CHECK(pipe2(output, O_CLOEXEC) == 0);
  // What the program prints for people names it as they know it.
  arguments.insert(arguments.begin(), program == kThisProgram ? this_program().called_as : program);
  const pid_t pid = start_child(file_to_start(program), std::move(arguments), -1, output[1]);
  close(output[1]);
  std::string text;
  if (pid > 0) {
    std::vector<char> chunk(1 << 16);
    for (ssize_t count; (count = read(output[0], chunk.data(), chunk.size())) > 0;) {
      text.append(chunk.data(), static_cast<std::size_t>(count));
    }
  }
  close(output[0]);
  int status = 0;
  if (pid < 0 || waitpid(pid, &status, 0) != pid || text.empty()) return std::nullopt;
  return text;
}

}  // namespace keelson::simulate
