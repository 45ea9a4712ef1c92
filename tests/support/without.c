// Runs a command as on a host that lacks some of the abilities that the simulator can do without.
//
//   without cpuid,rdtsc,listener,privileges COMMAND...
//
// Most AMD processors cannot trap cpuid. Some virtual machines accept the wish to trap rdtsc, and
// do nothing. A container runtime may hold the only seccomp listener. The name `privileges` stands
// for calls that a default Docker container refuses.
#include <asm/prctl.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

// The call returns `error` if this argument passes the test.
static const struct Lack {
  const char* name;
  unsigned call, argument, test, value, error;
} kLacks[] = {{"cpuid", SYS_arch_prctl, 0, BPF_JEQ, ARCH_SET_CPUID, ENODEV},
              {"rdtsc", SYS_prctl, 0, BPF_JEQ, PR_SET_TSC, 0},
              {"listener", SYS_seccomp, 1, BPF_JSET, SECCOMP_FILTER_FLAG_NEW_LISTENER, EBUSY},
              {"privileges", SYS_clone3, 0, BPF_JGE, 0, ENOSYS},
              {"privileges", SYS_io_uring_setup, 0, BPF_JGE, 0, EPERM},
              {"privileges", SYS_get_mempolicy, 0, BPF_JGE, 0, EPERM},
              {"privileges", SYS_sethostname, 0, BPF_JGE, 0, EPERM},
              {"privileges", SYS_clock_settime, 0, BPF_JGE, 0, EPERM},
              {"privileges", SYS_mount, 0, BPF_JGE, 0, EPERM},
              {"privileges", SYS_keyctl, 0, BPF_JGE, 0, EPERM},
              {NULL}};

static int refuse(const struct Lack* lack) {
  struct sock_filter steps[] = {
      {BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(struct seccomp_data, nr)},
      {BPF_JMP | BPF_JEQ | BPF_K, 0, 2, lack->call},
      {BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(struct seccomp_data, args) + 8 * lack->argument},
      {BPF_JMP | lack->test | BPF_K, 1, 0, lack->value},
      {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW},
      {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | lack->error}};
  const struct sock_fprog filter = {.len = 6, .filter = steps};
  return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &filter) == 0;
}

static int take_away(const char* name) {
  int count = 0;
  for (const struct Lack* lack = kLacks; lack->name != NULL; ++lack) {
    if (strcmp(lack->name, name) != 0) continue;
    if (!refuse(lack)) return 0;
    ++count;
  }
  return count;
}

int main(int argc, char** argv) {
  if (argc < 3) {
    fputs("usage: without cpuid,rdtsc,listener,privileges COMMAND...\n", stderr);
    return 2;
  }
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  for (const char* name = strtok(argv[1], ","); name != NULL; name = strtok(NULL, ",")) {
    if (take_away(name)) continue;
    fprintf(stderr, "without: cannot take '%s' away; it knows cpuid, rdtsc, listener and privileges\n", name);
    return 2;
  }
  execvp(argv[2], &argv[2]);
  perror(argv[2]);
  return 2;
}
