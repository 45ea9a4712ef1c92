// An ordinary program for Linux, which program_test.cc runs unchanged on simulated machines. Its
// first argument says what it does; it returns 0 if Linux kept its promises.
#include <fcntl.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace {

int say_hello() {
  std::printf("hello from %d\n", getpid());
  return 7;
}

int use_clocks() {
  using namespace std::chrono_literals;
  const auto begin = std::chrono::steady_clock::now();
  std::this_thread::sleep_for(1500ms);
  const auto slept = std::chrono::steady_clock::now() - begin;
  while (std::chrono::steady_clock::now() - begin < 1501ms)
    continue;  // Ends, as looking takes time.
  std::printf("%ld\n", static_cast<long>(std::time(nullptr)));
  return slept >= 1500ms && slept < 1600ms ? 0 : 1;
}

int use_threads() {
  std::mutex mutex;
  std::condition_variable changed;
  int count = 0;
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&] {
      for (int turn = 0; turn < 100; ++turn) {
        const std::lock_guard lock(mutex);
        ++count;
      }
      changed.notify_all();
    });
  }
  {
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return count == 400; });
  }
  for (std::thread& thread : threads) thread.join();
  return count == 400 ? 0 : 1;
}

// A thread ends and leaves a mutex locked, which the next owner is told.
int leave_mutex() {
  pthread_mutexattr_t kind;
  pthread_mutexattr_init(&kind);
  pthread_mutexattr_setrobust(&kind, PTHREAD_MUTEX_ROBUST);
  pthread_mutex_t mutex;
  pthread_mutex_init(&mutex, &kind);
  std::thread owner([&] {
    pthread_mutex_lock(&mutex);
    std::this_thread::sleep_for(std::chrono::seconds(1));
  });
  std::this_thread::sleep_for(std::chrono::milliseconds(500));
  const int outcome = pthread_mutex_lock(&mutex);
  owner.join();
  return outcome == EOWNERDEAD ? 0 : 1;
}

// The same with a mutex in memory that processes share, whose owner is killed.
int leave_shared_mutex() {
  pthread_mutexattr_t kind;
  pthread_mutexattr_init(&kind);
  pthread_mutexattr_setrobust(&kind, PTHREAD_MUTEX_ROBUST);
  pthread_mutexattr_setpshared(&kind, PTHREAD_PROCESS_SHARED);
  void* const memory =
      mmap(nullptr, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  auto* const mutex = static_cast<pthread_mutex_t*>(memory);
  pthread_mutex_init(mutex, &kind);
  const pid_t owner = fork();
  if (owner == 0) {
    pthread_mutex_lock(mutex);
    while (true) pause();
  }
  std::thread killer([owner] {
    std::this_thread::sleep_for(std::chrono::seconds(1));
    kill(owner, SIGKILL);
  });
  std::this_thread::sleep_for(std::chrono::milliseconds(500));
  const int outcome = pthread_mutex_lock(mutex);
  killer.join();
  waitpid(owner, nullptr, 0);
  return outcome == EOWNERDEAD ? 0 : 1;
}

// A thread ends after it has unlocked a mutex and before it has woken who waits for that.
int owe_wakeup() {
  struct {
    robust_list_head head;
    robust_list entry;
    std::uint32_t word;
  } held = {};
  held.head.list.next = &held.head.list;
  held.head.futex_offset =
      reinterpret_cast<char*>(&held.word) - reinterpret_cast<char*>(&held.entry);
  held.head.list_op_pending = &held.entry;
  std::thread owner([&held] {
    std::this_thread::sleep_for(std::chrono::seconds(1));
    syscall(SYS_set_robust_list, &held.head, sizeof held.head);
  });
  const timespec patience = {.tv_sec = 3, .tv_nsec = 0};
  const long outcome = syscall(SYS_futex, &held.word, FUTEX_WAIT, 0, &patience, nullptr, 0);
  owner.join();
  return outcome == 0 ? 0 : 1;
}

// One thread turns until another sets a flag, and makes no system call meanwhile.
int spin() {
  std::atomic<bool> flag = false;
  std::atomic<bool> is_waiting = false;
  std::thread waiter([&] {
    is_waiting = true;
    while (!flag.load()) continue;
  });
  while (!is_waiting) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  flag = true;
  waiter.join();
  return 0;
}

// Saves the processor's flags after one system call and restores them after the next, as Go does
// when it preempts a goroutine.
int save_flags() {
  std::thread rival([] { pause(); });
  rival.detach();
  for (int i = 0; i < 50; ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(30));
    const auto flags = __builtin_ia32_readeflags_u64();
    getppid();
    __builtin_ia32_writeeflags_u64(flags);
  }
  return 0;
}

int use_files() {
  const int file = open("/srv/log", O_RDWR | O_CREAT | O_APPEND, 0600);
  if (file < 0) return errno;
  struct stat about = {};
  if (fstat(file, &about) != 0) return 1;
  std::printf("%ld octets\n", static_cast<long>(about.st_size));
  if (write(file, "entry\n", 6) != 6 || fsync(file) != 0) return 2;
  char back[6] = {};
  const int directory = open("/srv", O_RDONLY | O_DIRECTORY);
  if (fsync(directory) != 0) return 5;
  if (pread(file, back, sizeof back, about.st_size) != 6) return 3;
  if (std::memcmp(back, "entry\n", 6) != 0) return 4;
  if (write(file, "not synced\n", 11) != 11) return 6;
  while (true) pause();
}

volatile std::sig_atomic_t signals = 0;

int use_signals() {
  std::signal(SIGALRM, [](int) { signals = signals + 1; });
  alarm(2);
  if (pause() != -1 || errno != EINTR || signals != 1) return 1;
  std::signal(SIGUSR1, [](int) { signals = signals + 1; });
  raise(SIGUSR1);
  if (signals != 2) return 2;
  std::signal(SIGTERM, SIG_DFL);
  while (true) pause();
}

int use_children() {
  const pid_t child = fork();
  if (child == 0) _exit(3);
  int status = 0;
  if (waitpid(child, &status, 0) != child || WEXITSTATUS(status) != 3) return 1;
  FILE* const echo = popen("echo from a shell", "r");
  char line[64] = {};
  if (echo == nullptr || std::fgets(line, sizeof line, echo) == nullptr) return 2;
  std::printf("%s", line);
  return pclose(echo) == 0 ? 0 : 3;
}

int fail() {
  *static_cast<volatile int*>(nullptr) = 1;
  return 0;
}

// Does what no simulator can repeat: the processor itself gives the number.
int be_random() {
  unsigned long number = 0;
  asm volatile("rdrand %0" : "=r"(number) : : "cc");
  close(static_cast<int>(1000 + number % 1'000'000));
  return 0;
}

int ask_too_much() {
  return syscall(999) == -1 && errno == ENOSYS && vhangup() == -1 && errno == ENOSYS ? 0 : 1;
}

// For 32 bits, call 10 is unlink(); for 64 bits it is mprotect(), which the real kernel executes.
int call_with_32_bits() {
  int result = 10;
  __asm__ volatile("int $0x80" : "+a"(result) : "b"(0) : "memory");
  return result == -ENOSYS ? 0 : 1;
}

}  // namespace

int main(int count, char** arguments) {
  const std::string task = count > 1 ? arguments[1] : "";
  if (task == "hello") return say_hello();
  if (task == "clocks") return use_clocks();
  if (task == "threads") return use_threads();
  if (task == "mutex") return leave_mutex();
  if (task == "shared mutex") return leave_shared_mutex();
  if (task == "owed wakeup") return owe_wakeup();
  if (task == "spin") return spin();
  if (task == "flags") return save_flags();
  if (task == "files") return use_files();
  if (task == "signals") return use_signals();
  if (task == "children") return use_children();
  if (task == "fail") return fail();
  if (task == "32 bits") return call_with_32_bits();
  if (task == "too much") return ask_too_much();
  if (task == "chance") return be_random();
  return 99;
}
