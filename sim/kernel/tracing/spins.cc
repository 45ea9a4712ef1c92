// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/tracing/spins.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <map>
#include <tuple>
#include <vector>

#include "core/base/check.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

namespace {

constexpr int kMostSteps = 1500;
constexpr std::size_t kLongestRound = 4000;

struct Step {
  std::uint64_t address;
  std::uint64_t stack;
};

// Returns the instruction that comes least often, so that it means one state of the loop. Among
// those it prefers the outermost function, which other code is least likely to share.
std::uint64_t head_of_round(std::span<const Step> round) {
  std::map<std::uint64_t, std::size_t> visits;
  for (const Step& step : round) ++visits[step.address];
  const auto rank = [&](const Step& step) {
    return std::tuple(visits[step.address], ~step.stack, step.address);
  };
  return std::ranges::min(round, {}, rank).address;
}

std::uint64_t hash_registers(const Tracee& tracee) {
  user_regs_struct registers = tracee.registers();
  registers.orig_rax = 0;
  return hash64({reinterpret_cast<const char*>(&registers), sizeof registers});
}

std::uint64_t hash_pages(const Tracee& tracee, std::uint64_t begin,
                         const std::vector<std::uint64_t>& pages, std::uint64_t hash) {
  constexpr std::size_t kMostAtOnce = 256;
  constexpr int kPresentBits = 62;  // The page is in memory, or swapped out.
  std::string octets;
  for (std::size_t first = 0; first < pages.size();) {
    std::size_t last = first;
    while (last < pages.size() && last - first < kMostAtOnce && pages[last] >> kPresentBits != 0) {
      ++last;
    }
    octets.resize((last - first) * kPageBytes);
    if (tracee.read(begin + first * kPageBytes, octets)) hash = hash64(octets, hash);
    first = std::max(last, first + 1);
  }
  return hash;
}

// Of all memory that the process may write and has written.
std::uint64_t hash_memory(const Tracee& tracee) {
  const sim::TripwireLifted lifted;  // How the real kernel tells of the program.
  const int page_map =
      open(fmt::format("/proc/{}/pagemap", tracee.id()).c_str(), O_RDONLY | O_CLOEXEC);
  CHECK(page_map >= 0);
  std::ifstream maps(fmt::format("/proc/{}/maps", tracee.id()));
  std::uint64_t hash = 1;
  constexpr std::uint64_t kMostPages = 1 << 16;
  for (std::string line; std::getline(maps, line);) {
    std::uint64_t begin = 0, end = 0;
    char modes[8] = {};
    if (std::sscanf(line.c_str(), "%lx-%lx %7s", &begin, &end, modes) != 3) continue;
    // Only the shadow memory of a sanitizer is this large, and reading its map would take minutes.
    constexpr std::uint64_t kMaxRegionBytes = std::uint64_t{1} << 36;
    if (modes[1] != 'w' || end - begin > kMaxRegionBytes) continue;
    for (std::uint64_t at = begin; at < end;) {
      std::vector<std::uint64_t> pages(std::min((end - at) / kPageBytes, kMostPages));
      const ssize_t size = pread(page_map, pages.data(), pages.size() * sizeof(std::uint64_t),
                                 static_cast<off_t>(at / kPageBytes * sizeof(std::uint64_t)));
      if (size <= 0) break;
      hash = hash_pages(tracee, at, pages, hash);
      at += pages.size() * kPageBytes;
    }
  }
  close(page_map);
  return hash;
}

}  // namespace

bool is_spinning(Tracee& tracee) {
  std::map<std::uint64_t, std::size_t> seen;  // Registers, by their hash, and after how many steps.
  std::vector<Step> steps;
  for (int i = 0; i < kMostSteps; ++i) {
    const std::uint64_t registers = hash_registers(tracee);
    const auto [before, is_new] = seen.emplace(registers, steps.size());
    if (!is_new) {
      const std::span<const Step> round = std::span(steps).subspan(before->second);
      CHECK(!round.empty());
      const std::uint64_t memory = hash_memory(tracee);
      if (tracee.step(round.size()) != round.size()) return false;
      if (hash_registers(tracee) != registers || hash_memory(tracee) != memory) return false;
      const std::uint64_t head = head_of_round(round);
      while (tracee.registers().rip != head) {
        if (!tracee.step()) return false;
      }
      return true;
    }
    steps.push_back({tracee.registers().rip, tracee.registers().rsp});
    if (!tracee.step()) return false;
  }
  return false;
}

// An instruction belongs to the loop if it comes at least once in each kLongestRound steps. For a
// loop with regular rounds, that is so or not wherever the steps begin.
std::optional<BusyLoop> find_loop(Tracee& tracee) {
  struct Visits {
    std::size_t last = 0;
    std::uint64_t stack = 0;
    bool is_regular = true;
  };
  constexpr std::size_t kSteps = 3 * kLongestRound;
  std::map<std::uint64_t, Visits> by_address;
  for (std::size_t step = 1; step <= kSteps; ++step) {
    Visits& visits = by_address[tracee.registers().rip];
    visits.is_regular &= step - visits.last <= kLongestRound;
    visits.last = step;
    visits.stack = std::max<std::uint64_t>(visits.stack, tracee.registers().rsp);
    if (!tracee.step()) return std::nullopt;
  }
  BusyLoop loop;
  std::uint64_t outermost = 0;
  for (const auto& [address, visits] : by_address) {
    if (!visits.is_regular || kSteps - visits.last >= kLongestRound) continue;
    loop.addresses.push_back(address);
    if (visits.stack <= outermost) continue;
    outermost = visits.stack;
    loop.head = address;
  }
  if (loop.addresses.empty()) return std::nullopt;
  return loop;
}

}  // namespace keelson::packaged
