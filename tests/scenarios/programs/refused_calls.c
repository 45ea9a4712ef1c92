// Makes calls that containers refuse, and prints their results.
#define _GNU_SOURCE
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

static void* make_calls(void* unused) {
  const long calls[] = {SYS_io_uring_setup, SYS_get_mempolicy, SYS_sethostname, SYS_clock_settime, SYS_mount, SYS_keyctl};
  for (unsigned i = 0; i < sizeof calls / sizeof *calls; ++i) {
    errno = 0;
    const long result = syscall(calls[i], 0, 0, 0, 0, 0, 0);
    printf("%ld: %ld %d\n", calls[i], result, errno);
  }
  return unused;
}

int main(void) {
  pthread_t other;
  pthread_create(&other, NULL, make_calls, NULL);
  make_calls(NULL);
  return pthread_join(other, NULL);
}
