// A program that was written for Linux and knows nothing of Keelson: what program_test.cc runs on
// simulated machines. Its first argument says what it does; it exits with 0 if all was as POSIX
// has it, or says what was not.
#include "tests/sim/posix/guest.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <iostream>
#include <mutex>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace {

int starts = 0;  // Of this process: it must not see those of others.

int keep_files() {
  EXPECT(++starts == 1);
  EXPECT(mkdir("log", 0700) == 0 || errno == EEXIST);
  const int file = open("log/../log/1", O_RDWR | O_CREAT, 0600);
  EXPECT(file >= 3);
  struct stat about;
  EXPECT(fstat(file, &about) == 0 && S_ISREG(about.st_mode));
  const long before = about.st_size;
  EXPECT(pwrite(file, "a line\n", 7, before) == 7);
  EXPECT(fsync(file) == 0);
  const int directory = open("log", O_RDONLY | O_DIRECTORY);
  EXPECT(directory >= 0 && fsync(directory) == 0 && close(directory) == 0);
  char read_back[8] = {};
  EXPECT(lseek(file, before, SEEK_SET) == before && read(file, read_back, 7) == 7);
  EXPECT(strcmp(read_back, "a line\n") == 0);
  EXPECT(open("log/2", O_RDONLY) == -1 && errno == ENOENT);
  EXPECT(open("log/1", O_WRONLY | O_CREAT | O_EXCL, 0600) == -1 && errno == EEXIST);
  EXPECT(close(file) == 0 && close(file) == -1 && errno == EBADF);
  printf("%ld lines\n", (before + 7) / 7);
  return 0;
}

int write_and_read_a_stream() {
  FILE* file = fopen("words", "w");
  EXPECT(file != nullptr && fprintf(file, "%d words\n", 2) == 8);
  struct stat about;
  EXPECT(stat("words", &about) == 0 && about.st_size == 0);  // It is in the buffer.
  EXPECT(fclose(file) == 0 && stat("words", &about) == 0 && about.st_size == 8);
  file = fopen("words", "r");
  char line[20];
  EXPECT(file != nullptr && fgets(line, sizeof line, file) == line &&
         strcmp(line, "2 words\n") == 0);
  EXPECT(fgets(line, sizeof line, file) == nullptr && feof(file) != 0 && fclose(file) == 0);
  EXPECT(fopen("nothing", "r") == nullptr && errno == ENOENT);
  fputs("lost", fopen("lost", "w"));  // The process ends without an exit().
  _exit(0);
}

// --- what the C++ library makes of it ---

int use_the_standard_library() {
  std::mutex mutex;
  std::vector<std::string> words;
  std::vector<std::thread> threads;
  for (int i = 0; i < 3; ++i) {
    threads.emplace_back([&, i] {
      thread_local int calls = 0;
      std::this_thread::sleep_for(std::chrono::milliseconds(3 - i));
      const std::lock_guard lock(mutex);
      words.push_back("a word that is too long to be kept in place, " + std::to_string(++calls));
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT(words.size() == 3 && words[0] == words[1] && words[1] == words[2]);
  try {
    (void)std::stoi("none");
  } catch (const std::invalid_argument& error) {
    std::cout << error.what() << std::endl;
    return 0;
  }
  return 1;
}

// --- threads ---

struct Shared {
  pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
  sem_t done;
  int count = 0;
};

void* add_a_hundred(void* argument) {
  auto* const shared = static_cast<Shared*>(argument);
  for (int i = 0; i < 100; ++i) {
    pthread_mutex_lock(&shared->mutex);
    const int seen = shared->count;
    usleep(100);
    shared->count = seen + 1;
    pthread_cond_signal(&shared->changed);
    pthread_mutex_unlock(&shared->mutex);
  }
  sem_post(&shared->done);
  return argument;
}

int use_threads() {
  Shared shared;
  EXPECT(sem_init(&shared.done, 0, 0) == 0);
  timespec began, ended;
  clock_gettime(CLOCK_MONOTONIC, &began);
  pthread_t threads[3];
  for (pthread_t& thread : threads) {
    EXPECT(pthread_create(&thread, nullptr, add_a_hundred, &shared) == 0);
  }
  timespec now = began;  // Whoever looks at the clock in a loop sees it go on.
  while (now.tv_nsec == began.tv_nsec) clock_gettime(CLOCK_MONOTONIC, &now);
  pthread_mutex_lock(&shared.mutex);
  while (shared.count < 300) pthread_cond_wait(&shared.changed, &shared.mutex);
  timespec soon;
  clock_gettime(CLOCK_REALTIME, &soon);
  soon.tv_sec += 1;
  EXPECT(pthread_cond_timedwait(&shared.changed, &shared.mutex, &soon) == ETIMEDOUT);
  pthread_mutex_unlock(&shared.mutex);
  for (const pthread_t thread : threads) {
    void* result = nullptr;
    EXPECT(sem_wait(&shared.done) == 0);
    EXPECT(pthread_join(thread, &result) == 0 && result == &shared);
  }
  clock_gettime(CLOCK_MONOTONIC, &ended);
  EXPECT(ended.tv_sec - began.tv_sec >= 1);
  return 0;
}

// --- sockets ---

int address_of(const char* host, const char* port, sockaddr_in& address) {
  addrinfo* found = nullptr;
  if (getaddrinfo(host, port, nullptr, &found) != 0) return -1;
  memcpy(&address, found->ai_addr, sizeof address);
  freeaddrinfo(found);
  return 0;
}

// Gives back what it is sent, one client after the other.
int serve() {
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_port = htons(7000);
  EXPECT(bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0);
  EXPECT(listen(listener, 8) == 0);
  while (true) {
    const int client = accept(listener, nullptr, nullptr);
    EXPECT(client >= 0);
    char octets[100];
    for (ssize_t size; (size = read(client, octets, sizeof octets)) > 0;) {
      EXPECT(write(client, octets, static_cast<size_t>(size)) == size);
    }
    close(client);
  }
}

int ask(const char* host) {
  sockaddr_in address;
  EXPECT(address_of(host, "7000", address) == 0);
  EXPECT(address_of("nobody", "7000", address) == -1);
  EXPECT(address_of(host, "7001", address) == 0);
  int stream = socket(AF_INET, SOCK_STREAM, 0);
  EXPECT(connect(stream, reinterpret_cast<sockaddr*>(&address), sizeof address) == -1);
  EXPECT(errno == ECONNREFUSED && close(stream) == 0);

  EXPECT(address_of(host, "7000", address) == 0);
  stream = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
  EXPECT(connect(stream, reinterpret_cast<sockaddr*>(&address), sizeof address) == -1);
  EXPECT(errno == EINPROGRESS);
  const int poller = epoll_create1(0);
  epoll_event event = {};
  event.events = EPOLLOUT;
  EXPECT(epoll_ctl(poller, EPOLL_CTL_ADD, stream, &event) == 0);
  EXPECT(epoll_wait(poller, &event, 1, 5000) == 1 && event.events == EPOLLOUT);
  int error = -1;
  socklen_t size = sizeof error;
  EXPECT(getsockopt(stream, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0);
  char words[] = "some ", more[] = "words";
  const iovec parts[] = {{words, 5}, {more, 5}};
  EXPECT(writev(stream, parts, 2) == 10);
  char answer[11] = {};
  for (int got = 0; got < 10;) {
    event.events = EPOLLIN;
    EXPECT(epoll_ctl(poller, EPOLL_CTL_MOD, stream, &event) == 0);
    EXPECT(epoll_wait(poller, &event, 1, 5000) == 1);
    const ssize_t some = read(stream, answer + got, static_cast<size_t>(10 - got));
    EXPECT(some > 0);
    got += static_cast<int>(some);
  }
  EXPECT(strcmp(answer, "some words") == 0);
  EXPECT(read(stream, answer, 10) == -1 && errno == EAGAIN);
  EXPECT(shutdown(stream, SHUT_WR) == 0 && fcntl(stream, F_SETFL, 0) == 0);
  EXPECT(read(stream, answer, 10) == 0);
  return 0;
}

// --- polling ---

int poll_counters_and_timers() {
  const int poller = epoll_create1(0);
  const int counter = eventfd(0, EFD_NONBLOCK), timer = timerfd_create(CLOCK_MONOTONIC, 0);
  epoll_event event = {};
  event.events = EPOLLIN;
  event.data.fd = counter;
  EXPECT(epoll_ctl(poller, EPOLL_CTL_ADD, counter, &event) == 0);
  event.data.fd = timer;
  EXPECT(epoll_ctl(poller, EPOLL_CTL_ADD, timer, &event) == 0);
  itimerspec every = {};
  every.it_value.tv_nsec = every.it_interval.tv_nsec = 10'000'000;
  EXPECT(timerfd_settime(timer, 0, &every, nullptr) == 0);
  EXPECT(epoll_wait(poller, &event, 1, 5) == 0);
  EXPECT(epoll_wait(poller, &event, 1, 100) == 1 && event.data.fd == timer);
  unsigned long times = 0;
  EXPECT(read(timer, &times, sizeof times) == sizeof times && times == 1);
  const unsigned long two = 2;
  EXPECT(write(counter, &two, sizeof two) == sizeof two);
  EXPECT(epoll_wait(poller, &event, 1, 0) == 1 && event.data.fd == counter);
  EXPECT(read(counter, &times, sizeof times) == sizeof times && times == 2);
  EXPECT(read(counter, &times, sizeof times) == -1 && errno == EAGAIN);
  return 0;
}

int stops = 0;

int wait_for_sigterm() {
  signal(SIGTERM, [](int) { ++stops; });
  while (stops == 0) usleep(1000);
  puts("stopped in good order");
  return 7;
}

// A compiler may leave out an allocation whose memory nobody uses.
void* kept(void* memory) {
  void* volatile seen = memory;
  return seen;
}

int ask_for_too_much() {
  volatile size_t most = static_cast<size_t>(-1) / 2;
  EXPECT(kept(malloc(most)) == nullptr && errno == ENOMEM);
  EXPECT(kept(calloc(most, 4)) == nullptr && kept(realloc(nullptr, most)) == nullptr);
  return 0;
}

int leak() {
  for (int i = 0; i < 1000; ++i) memset(kept(malloc(1000)), i, 1000);
  sleep(1000);
  return 0;
}

}  // namespace

int main(int count, char** arguments) {
  if (count < 2) return 2;
  const char* const what = arguments[1];
  if (strcmp(what, "files") == 0) return keep_files();
  if (strcmp(what, "threads") == 0) return use_threads();
  if (strcmp(what, "serve") == 0) return serve();
  if (strcmp(what, "ask") == 0) return ask(arguments[2]);
  if (strcmp(what, "streams") == 0) return write_and_read_a_stream();
  if (strcmp(what, "c++") == 0) return use_the_standard_library();
  if (strcmp(what, "polling") == 0) return poll_counters_and_timers();
  if (strcmp(what, "stop") == 0) return wait_for_sigterm();
  if (strcmp(what, "leak") == 0) return leak();
  if (strcmp(what, "too much") == 0) return ask_for_too_much();
  if (strcmp(what, "fork") == 0 && fork() == 0) return 1;
  if (strcmp(what, "abort") == 0) abort();
  if (strcmp(what, "home") == 0) {
    puts(getenv("HOME"));
    unsigned char chance[4];
    return getrandom(chance, sizeof chance, 0) == sizeof chance ? rand() % 1 : 1;
  }
  return run_on_linux(what);
}
