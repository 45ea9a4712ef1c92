// Measures how long data stays in the processor's caches when nobody reads it.
//
//   keelson-cache-bench
//
// On a virtual machine other guests evict it. That limits a node with many connections, because
// each connection's state is read only once per request.
#include <fmt/format.h>

#include <chrono>
#include <cstddef>
#include <vector>

#include "core/base/check.h"

namespace keelson::bench {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr std::size_t kLines = 16384;  // They make 1 MiB.
constexpr std::size_t kReads = 2000;
constexpr int kRounds = 50;

struct alignas(64) Line {
  const Line* volatile next = nullptr;
};

// The links form one cycle through all lines, in an order that a prefetcher cannot guess.
void link(std::vector<Line>& lines) {
  for (std::size_t i = 0; i < kLines; ++i) lines[i].next = &lines[(i * 6061 + 12345) % kLines];
}

double nanoseconds_per_read(const std::vector<Line>& lines, milliseconds pause) {
  steady_clock::duration spent{};
  const Line* at = lines.data();
  for (int round = 0; round < kRounds; ++round) {
    for (const Line& line : lines) CHECK(line.next != nullptr);  // This loads every line.
    // The pause is a busy wait, because a sleep would give the core and its caches to others.
    const auto resume_at = steady_clock::now() + pause;
    while (steady_clock::now() < resume_at) {
    }
    const auto start = steady_clock::now();
    for (std::size_t read = 0; read < kReads; ++read) at = at->next;
    spent += steady_clock::now() - start;
  }
  return std::chrono::duration<double, std::nano>(spent).count() / (kRounds * kReads);
}

}  // namespace
}  // namespace keelson::bench

int main() {
  using namespace keelson::bench;
  std::vector<Line> lines(kLines);
  link(lines);
  fmt::print("| pause, ms | ns per read |\n|---|---|\n");
  for (const int pause : {0, 1, 3, 7, 20}) {
    fmt::print("| {} | {:.0f} |\n", pause, nanoseconds_per_read(lines, milliseconds(pause)));
  }
}
