// Tested by tests/tools/test_hot_code.py.
#include "sim/kernel/core/visit_counters.h"

#include <sys/mman.h>
#include <sys/syscall.h>

#include <cstring>

#include "core/base/check.h"
#include "sim/kernel/code/instructions.h"
#include "sim/kernel/core/injection.h"
#include "sim/kernel/core/thread.h"

namespace keelson::packaged {

namespace {

constexpr std::uint64_t kCountersOfBlock = 32767;
constexpr std::uint64_t kScratchAt = kCountersOfBlock * sizeof(std::uint64_t);
// A store to a page of code is slow.
constexpr std::uint64_t kStubsAt = kScratchAt + sizeof(std::uint64_t) + kPageBytes;
constexpr std::uint64_t kStubBytes = 80;
constexpr std::uint64_t kCounterBlockBytes = kStubsAt + kCountersOfBlock * kStubBytes;
constexpr std::int64_t kBlockSpacing = 256 << 20;
constexpr std::size_t kJumpBytes = 5;

// Machine code that will lie at `begin`.
struct StubWriter {
  // Appends an instruction, and lets the distance at its byte `at` lead to the target.
  void add(BytesView instruction, std::size_t at, std::uint64_t target) {
    CHECK(at + sizeof(std::int32_t) <= instruction.size());
    at += code.size();
    code += instruction;
    const auto distance = static_cast<std::int64_t>(target - (begin + code.size()));
    reaches = reaches && distance == static_cast<std::int32_t>(distance);
    std::memcpy(&code[at], &distance, sizeof(std::int32_t));
  }
  void add(BytesView opcode, std::uint64_t target) {
    add(Bytes(opcode) + Bytes(sizeof(std::int32_t), '\0'), opcode.size(), target);
  }

  std::uint64_t begin = 0;
  Bytes code = {};
  bool reaches = true;
};

// `next` is the address after the place's instruction.
void write_stub(StubWriter& stub, const MovableInstruction& moved, std::uint64_t next,
                std::uint64_t value, std::uint64_t scratch) {
  constexpr BytesView kStoreRcx = "\x48\x89\x0d", kLoadRcx = "\x48\x8b\x0d", kPush = "\xff\x35";
  stub.add(kStoreRcx, scratch);
  stub.add(kLoadRcx, value);
  stub.code += "\xe3?";  // jrcxz
  const std::size_t after_branch = stub.code.size();
  stub.code += "\x48\x8d\x49\xff";  // lea -1(%rcx), %rcx
  stub.add(kStoreRcx, value);
  stub.add(kLoadRcx, scratch);
  // Unwinders must find the program's own return address.
  if (moved.was_call) stub.add(kPush, stub.begin + kStubBytes - sizeof next);
  if (moved.distance_at == 0) {
    stub.code += moved.bytes;
  } else {
    std::int32_t distance = 0;
    std::memcpy(&distance, &moved.bytes[moved.distance_at], sizeof distance);
    stub.add(moved.bytes, moved.distance_at, next + distance);
  }
  stub.add("\xe9", next);
  stub.code[after_branch - 1] = static_cast<char>(stub.code.size() - after_branch);
  stub.add(kLoadRcx, scratch);
  CHECK(stub.code.size() < kStubBytes - sizeof next);
  stub.code.resize(kStubBytes - sizeof next, '\xcc');
  stub.code.append(reinterpret_cast<const char*>(&next), sizeof next);
}

}  // namespace

std::optional<Breakpoints::Detour> VisitCounters::add(Thread& thread, std::string_view code,
                                                      const Counter& counter) {
  const std::optional<MovableInstruction> moved = as_movable(code);
  if (!moved || moved->bytes.size() < kJumpBytes) return std::nullopt;
  Block* const block = block_near(thread, counter.address);
  if (block == nullptr) return std::nullopt;
  const std::uint64_t value = block->begin + block->counters.size() * sizeof(std::uint64_t);
  StubWriter stub{block->begin + kStubsAt + block->counters.size() * kStubBytes};
  write_stub(stub, *moved, counter.address + moved->bytes.size(), value, block->begin + kScratchAt);
  StubWriter jump{counter.address};
  jump.add("\xe9", stub.begin);
  CHECK(jump.reaches);
  if (!stub.reaches || !thread.tracee().write(stub.begin, stub.code)) return std::nullopt;
  block->counters.push_back(counter);
  return Breakpoints::Detour{Bytes(code.substr(0, kJumpBytes)), jump.code, value};
}

// The addresses lie far from those that the program gets, which therefore stay the same.
VisitCounters::Block* VisitCounters::block_near(Thread& thread, std::uint64_t address) {
  for (const int steps : {-4, 4, -6, 6}) {
    const std::int64_t slot = static_cast<std::int64_t>(address) / kBlockSpacing + steps;
    if (slot <= 0) continue;
    const auto begin = static_cast<std::uint64_t>(slot * kBlockSpacing);
    for (Block& block : blocks_) {
      if (block.begin == begin) return block.counters.size() < kCountersOfBlock ? &block : nullptr;
    }
    const long mapped =
        call_in_program(thread, SYS_mmap,
                        {begin, kCounterBlockBytes, PROT_READ | PROT_WRITE | PROT_EXEC,
                         MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE, UINT64_MAX, 0});
    if (static_cast<std::uint64_t>(mapped) == begin) return &blocks_.emplace_back(Block{begin});
  }
  return nullptr;
}

std::optional<std::uint64_t> VisitCounters::place_of_stub(std::uint64_t address) const {
  for (const Block& block : blocks_) {
    const std::uint64_t nth = (address - block.begin - kStubsAt) / kStubBytes;
    if (nth < block.counters.size()) return block.counters[nth].address;
  }
  return std::nullopt;
}

void VisitCounters::read(const Tracee& thread, bool is_due,
                         const std::function<void(const Counter&)>& report) {
  constexpr std::uint64_t kEffortOfCopy = 256, kFreeEffort = 8 << 20;
  if (++reads_ % (1 + effort_ / kFreeEffort) != 0 && !is_due) return;
  for (Block& block : blocks_) {
    CHECK(block.counters.size() <= kCountersOfBlock);
    std::vector<std::uint64_t> values(block.counters.size());
    effort_ += kEffortOfCopy + values.size();
    const std::span bytes(reinterpret_cast<char*>(values.data()), values.size() * sizeof values[0]);
    if (!thread.read(block.begin, bytes)) continue;
    for (std::size_t i = 0; i < values.size(); ++i) {
      if (values[i] >= block.counters[i].left) continue;
      block.counters[i].left = values[i];
      report(block.counters[i]);
    }
  }
}

}  // namespace keelson::packaged
