// The first of many threads faults again in its handler of SIGSEGV, so Linux kills the process.
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <sys/mman.h>
#include <unistd.h>

static volatile char* forbidden;

static void fault(int signal) {
  *forbidden = (char)signal;
}

static void* idle(void* unused) {
  pause();
  return unused;
}

int main(void) {
  forbidden = mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  for (int count = 0; count < 100; ++count) {
    pthread_t thread;
    pthread_create(&thread, NULL, idle, NULL);
  }
  signal(SIGSEGV, fault);
  fault(0);
  return 0;
}
