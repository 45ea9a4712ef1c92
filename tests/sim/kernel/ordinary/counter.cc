// An ordinary server for Linux with a file, threads and a TCP port: it counts. Each line that a
// client sends is answered with the next number, and no number is given twice, whatever happens.
//
// usage: counter PORT FILE [BUG]
//
// BUG plants one, for storms to find:
//   early-answer  a number is told before it is on the disk
//   race          two threads may count at once
//   fragile-lock  a thread that ends with the lock keeps it for ever
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>
#include <algorithm>

#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>

namespace {

struct Counter {
  pthread_mutex_t lock = {};
  int file = -1;
  long count = 0;  // The last number that was given.
  std::string bug;
};
Counter counter;

[[noreturn]] void give_up(const char* what) {
  std::perror(what);
  std::exit(1);
}

// The file has a line for each number, of one length. A loss of power can leave a part of the last.
constexpr int kLine = 12;

void read_file(const char* path) {
  counter.file = open(path, O_RDWR | O_CREAT, 0600);
  const int folder = open(".", O_RDONLY | O_DIRECTORY);
  if (counter.file < 0 || folder < 0 || fsync(folder) != 0) give_up(path);
  close(folder);
  char line[kLine + 1] = {};
  for (off_t at = 0; pread(counter.file, line, kLine, at) == kLine; at += kLine) {
    if (line[kLine - 1] == '\n') counter.count = std::max(counter.count, std::atol(line));
  }
}

std::string line_of(long number) {
  char line[kLine + 1] = {};
  std::snprintf(line, sizeof line, "%011ld\n", number);
  return line;
}

void save(long number, const std::string& line) {
  if (pwrite(counter.file, line.data(), kLine, (number - 1) * kLine) != kLine) give_up("write");
  if (fdatasync(counter.file) != 0) give_up("sync");
}

void lock() {
  const int outcome = pthread_mutex_lock(&counter.lock);
  // A thread has ended with the lock. What it left is whole: the count changes by one step.
  if (outcome == EOWNERDEAD) pthread_mutex_consistent(&counter.lock);
}

// Ends the thread if its client has gone.
void answer(int client, long number) {
  char next = 0;
  const bool has_gone = recv(client, &next, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
  char line[32] = {};
  const int size = std::snprintf(line, sizeof line, "%ld\n", number);
  const auto length = static_cast<std::size_t>(size);
  if (!has_gone && send(client, line, length, MSG_NOSIGNAL) == size) return;
  close(client);
  pthread_exit(nullptr);
}

void count_for(int client) {
  const bool locks = counter.bug != "race";
  if (locks) lock();
  const long number = counter.count + 1;
  const std::string line = line_of(number);
  counter.count = number;
  if (counter.bug == "early-answer") answer(client, number);
  save(number, line);
  if (counter.bug != "early-answer") answer(client, number);
  if (locks) pthread_mutex_unlock(&counter.lock);
}

void* serve(void* given) {
  const int client = static_cast<int>(reinterpret_cast<long>(given));
  char octets[256];
  for (ssize_t size; (size = read(client, octets, sizeof octets)) > 0;) {
    for (ssize_t i = 0; i < size; ++i) {
      if (octets[i] == '\n') count_for(client);
    }
  }
  close(client);
  return nullptr;
}

void make_lock() {
  pthread_mutexattr_t kind;
  pthread_mutexattr_init(&kind);
  if (counter.bug != "fragile-lock") pthread_mutexattr_setrobust(&kind, PTHREAD_MUTEX_ROBUST);
  pthread_mutex_init(&counter.lock, &kind);
}

}  // namespace

int main(int count, char** arguments) {
  if (count < 3) return 2;
  if (count > 3) counter.bug = arguments[3];
  make_lock();
  read_file(arguments[2]);
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(std::atoi(arguments[1])));
  if (bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0) give_up("bind");
  if (listen(listener, 16) != 0) give_up("listen");
  while (true) {
    const int client = accept(listener, nullptr, nullptr);
    if (client < 0) continue;
    pthread_t thread;
    if (pthread_create(&thread, nullptr, serve, reinterpret_cast<void*>(long{client})) != 0) {
      give_up("thread");
    }
    pthread_detach(thread);
  }
}
