#include "tools/gtest/forked_run.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstring>
#include <iostream>

#include "core/base/check.h"
#include "tools/gtest/child_run.h"

namespace keelson::gtest {

namespace {

void flush_output() {
  std::cout.flush();
  std::fflush(nullptr);
}

[[noreturn]] void be_child(const SimulatedTest& test, const Case& input, const ForkOptions& options,
                           int to_parent) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (options.is_quiet) {
    const int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
    dup2(nowhere, STDOUT_FILENO);
    dup2(nowhere, STDERR_FILENO);
  }
  run_and_exit(test, input, options.repeat, [to_parent](CaseResult result) {
    const std::string bytes = encode(std::move(result));
    for (std::string_view rest = bytes; !rest.empty();) {
      const ssize_t size = TEMP_FAILURE_RETRY(write(to_parent, rest.data(), rest.size()));
      if (size <= 0) break;
      rest.remove_prefix(size);
    }
    flush_output();
  });
}

std::string read_to_end(int descriptor) {
  std::string bytes;
  char part[16384];
  while (true) {
    const ssize_t size = TEMP_FAILURE_RETRY(read(descriptor, part, sizeof part));
    if (size <= 0) return bytes;
    bytes.append(part, size);
  }
}

}  // namespace

CaseResult run_forked(const SimulatedTest& test, const Case& input, const ForkOptions& options) {
  flush_output();  // The child would print it again.
  int ends[2];
  CHECK(pipe2(ends, O_CLOEXEC) == 0);
  const pid_t child = fork();
  CHECK(child >= 0);
  if (child == 0) be_child(test, input, options, ends[1]);
  close(ends[1]);
  std::optional<CaseResult> result = decode(read_to_end(ends[0]));
  close(ends[0]);
  int status = 0;
  TEMP_FAILURE_RETRY(waitpid(child, &status, 0));
  if (result) return *std::move(result);
  const std::string how = WIFSIGNALED(status) ? strsignal(WTERMSIG(status))
                                              : fmt::format("exit status {}", WEXITSTATUS(status));
  return {.ending = Ending::failed,
          .message = "the run ended its process: " + how,
          .fingerprint = "process/" + how,
          .is_lost = true};
}

}  // namespace keelson::gtest
