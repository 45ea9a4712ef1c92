// Tested by tests/sim/kernel/program_test.cc and tests/scenarios/programs/test_hosts.py.
#include "sim/kernel/tracing/memory.h"

#include <sys/mman.h>
#include <sys/syscall.h>

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/vdso/clock_page.h"

namespace keelson::packaged {

namespace {

constexpr std::uint64_t kUserSpaceEnd = 0x7ffffffff000;
constexpr std::uint64_t kNoFile = ~std::uint64_t{0};
static_assert(kReservedBegin < kVdsoAddress && kClockPageAddress < kReservedEnd);

long call_in_new_process(Tracee& tracee, long number, const std::array<std::uint64_t, 6>& values) {
  return tracee.call(tracee.registers().rip, number, values);
}

void map_clock_file(Tracee& tracee, std::uint64_t address, std::uint64_t protection,
                    std::uint64_t offset) {
  const long mapped = call_in_new_process(
      tracee, SYS_mmap,
      {address, kPageBytes, protection, MAP_SHARED | MAP_FIXED, kClockFile, offset});
  CHECK(mapped == static_cast<long>(address));
}

// With more than the usual 28 random bits, the real kernel may begin below the reservation.
bool finds_room_at_reservation(Tracee& tracee) {
  const auto page = static_cast<std::uint64_t>(call_in_new_process(
      tracee, SYS_mmap, {0, kPageBytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, kNoFile, 0}));
  call_in_new_process(tracee, SYS_munmap, {page, kPageBytes});
  return page == kReservedBegin - kPageBytes;
}

}  // namespace

std::optional<std::string> read_text(const Tracee& tracee, std::uint64_t address) {
  std::string text;
  constexpr std::size_t kMost = 128 << 10;  // As long as an argument of a program may be.
  while (text.size() < kMost) {
    // The next page may not be there.
    const std::uint64_t at = address + text.size();
    const std::size_t size = std::min<std::uint64_t>(256, kPageBytes - at % kPageBytes);
    const std::size_t before = text.size();
    text.resize(before + size);
    if (!tracee.read(at, std::span(text).subspan(before))) return std::nullopt;
    const std::size_t end = text.find('\0', before);
    if (end == std::string::npos) continue;
    text.resize(end);
    return text;
  }
  return std::nullopt;
}

std::optional<std::vector<std::string>> read_texts(const Tracee& tracee, std::uint64_t address) {
  std::vector<std::string> texts;
  if (address == 0) return texts;
  while (true) {
    const auto place = read_value<std::uint64_t>(tracee, address);
    if (!place) return std::nullopt;
    if (*place == 0) return texts;
    const auto text = read_text(tracee, *place);
    if (!text) return std::nullopt;
    CHECK(!text->contains('\0'));
    texts.push_back(*text);
    address += sizeof *place;
  }
}

bool lay_out_memory(Tracee& tracee, bool is_randomised) {
  // The real kernel's stack and vDSO are of no use, and go with these two calls.
  const long reserved =
      call_in_new_process(tracee, SYS_mmap,
                          {kReservedBegin, kReservedEnd - kReservedBegin, PROT_NONE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED | MAP_NORESERVE, kNoFile, 0});
  call_in_new_process(tracee, SYS_munmap, {kReservedEnd, kUserSpaceEnd - kReservedEnd});
  map_clock_file(tracee, kVdsoAddress, PROT_READ | PROT_EXEC, 0);
  map_clock_file(tracee, kClockPageAddress, PROT_READ | PROT_WRITE, kPageBytes);
  return !is_randomised || (reserved > 0 && finds_room_at_reservation(tracee));
}

}  // namespace keelson::packaged
