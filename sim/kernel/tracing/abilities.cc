// Tested by tests/sim/kernel/calls_test.cc.
#include "sim/kernel/tracing/abilities.h"

#include <asm/prctl.h>
#include <fmt/format.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <memory>

#include "core/base/check.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

constexpr int kWorks = 0;
constexpr int kFails = 1;

// A process that calls one function. It shares this one's memory unless `flags` is 0, because a
// copy of that takes milliseconds.
class Probe {
 public:
  explicit Probe(bool (*attempt)(), int flags = CLONE_VM)
      : attempt_(attempt), id_(clone(begin, stack_.get() + kStackBytes, flags | SIGCHLD, this)) {}

  pid_t id() const { return id_; }
  // Waits for its end.
  bool has_worked() const {
    int status = kFails << 8;
    CHECK(WEXITSTATUS(status) == kFails);
    while (id_ > 0 && waitpid(id_, &status, 0) < 0 && errno == EINTR) continue;
    return status == kWorks;
  }

 private:
  static constexpr std::size_t kStackBytes = 1 << 20;
  static int begin(void* given) {
    const Probe& probe = *static_cast<Probe*>(given);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    // A parent that died before this call sends no signal.
    return getppid() == probe.parent_ && probe.attempt_() ? kWorks : kFails;
  }

  const pid_t parent_ = getpid();
  const std::unique_ptr<char[]> stack_ = std::make_unique_for_overwrite<char[]>(kStackBytes);
  bool (*const attempt_)();
  const pid_t id_;
};

bool can_trace() {
  const Probe probe([]() -> bool {
    while (true) pause();
  });
  const pid_t child = probe.id();
  const bool is_traced = child > 0 && ptrace(PTRACE_SEIZE, child, nullptr, PTRACE_O_EXITKILL) == 0;
  if (child > 0) {
    kill(child, SIGKILL);
    waitpid(child, nullptr, 0);
  }
  return is_traced;
}

bool can_filter_calls() {
  return Probe([] {
           sock_filter allow[] = {{BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW}};
           const sock_fprog filter = {.len = 1, .filter = allow};
           return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
                  syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &filter) == 0;
         })
      .has_worked();
}

bool can_fix_addresses() {
  return Probe([] { return personality(ADDR_NO_RANDOMIZE) >= 0; }).has_worked() ||
         Probe(launches_with_fixed_addresses, 0).has_worked();
}

bool can_trap_cpuid() {
  return Probe([] { return syscall(SYS_arch_prctl, ARCH_SET_CPUID, 0) == 0; }).has_worked();
}

// Virtual machines may accept the wish and do nothing.
bool can_trap_clock_instructions() {
  const Probe probe([] {
    std::signal(SIGSEGV, [](int) { syscall(SYS_exit, kWorks); });
    if (prctl(PR_SET_TSC, PR_TSC_SIGSEGV) == 0) __builtin_ia32_rdtsc();
    return false;
  });
  return probe.has_worked();
}

bool can_name_open_files() {
  return access(fmt::format("/proc/{}/fd", getpid()).c_str(), X_OK) == 0;
}

rlim_t hard_limit(__rlimit_resource resource) {
  rlimit limit = {};
  CHECK(getrlimit(resource, &limit) == 0);
  return limit.rlim_max;
}

constexpr const char* kNoProgramRuns = "packaged programs do not run here";

}  // namespace

std::vector<Ability> tight_limits() {
  const std::string never = kNoProgramRuns;
  std::vector<Ability> abilities;
  if (hard_limit(RLIMIT_NOFILE) < kClockFile + 24) {
    abilities.push_back({.name = "1024 open files",
                         .is_there = false,
                         .is_needed = true,
                         .consequence = never + ". Raise the hard limit, `ulimit -Hn`"});
  }
  if (hard_limit(RLIMIT_AS) != RLIM_INFINITY || hard_limit(RLIMIT_DATA) != RLIM_INFINITY) {
    abilities.push_back({.name = "unlimited address space",
                         .is_there = false,
                         .is_needed = false,
                         .consequence = "runs differ from those of other hosts, and programs may "
                                        "fail for lack of memory. Lift `ulimit -Hv` and `-Hd`"});
  }
  return abilities;
}

std::vector<Ability> check_abilities() {
  const std::string never = kNoProgramRuns;
  std::vector<Ability> abilities = {
      {.name = "ptrace",
       .is_there = can_trace(),
       .is_needed = true,
       .consequence = never + ". Set kernel.yama.ptrace_scope to 1 or less, or give a container "
                              "--cap-add SYS_PTRACE"},
      {.name = "seccomp", .is_there = can_filter_calls(), .is_needed = true, .consequence = never},
      {.name = "/proc", .is_there = can_name_open_files(), .is_needed = true, .consequence = never},
      {.name = "fixed addresses",
       .is_there = can_fix_addresses(),
       .is_needed = false,
       .consequence = "programs that go by the addresses of their memory differ from run to run. "
                      "Allow personality(), in Docker with --security-opt seccomp=unconfined"},
      {.name = "trapping cpuid",
       .is_there = can_trap_cpuid(),
       .is_needed = false,
       .consequence = "its uses in files are replaced; code that is made at run time and asks for "
                      "its core's number repeats only on one core, as under `taskset -c 0`"},
      {.name = "trapping rdtsc",
       .is_there = can_trap_clock_instructions(),
       .is_needed = false,
       .consequence = "known uses in files are replaced; code that reads the processor's time in "
                      "another way, or is made at run time, differs from run to run"},
  };
  for (const Ability& limit : tight_limits()) abilities.push_back(limit);
  return abilities;
}

std::string missing(const std::vector<Ability>& abilities) {
  std::string text;
  for (const Ability& ability : abilities) {
    CHECK(!ability.name.empty());
    if (ability.is_there) continue;
    text += fmt::format("{}: not possible on this computer, so {}\n", ability.name,
                        ability.consequence);
  }
  return text;
}

bool are_enough(const std::vector<Ability>& abilities) {
  return std::ranges::all_of(
      abilities, [](const Ability& ability) { return ability.is_there || !ability.is_needed; });
}

}  // namespace keelson::packaged
