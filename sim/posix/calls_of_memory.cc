// Tested by tests/sim/posix/program_test.cc.
#include <sys/mman.h>

#include <cstddef>
#include <cstdint>
#include <cstring>

#include "sim/posix/calls.h"
#include "sim/posix/regular_file.h"

namespace keelson::posix {

namespace {

constexpr std::size_t kMemoryBytes = std::size_t{4} << 30;  // Of a machine.

// malloc() and its like, with their own idea of an alignment. Null: there is not so much.
void* allocate(Call& call, std::size_t size, std::size_t alignment = alignof(std::max_align_t)) {
  if (size > kMemoryBytes) return call.tell(-ENOMEM), nullptr;
  return call.process().heap.allocate(size, alignment);
}

Outcome call_mmap(Process& process, void* wanted, size_t size, int protection, int flags,
                  int descriptor, off_t offset) {
  std::shared_ptr<RegularFile> file;
  if ((flags & MAP_ANONYMOUS) == 0) {
    const auto found = process.find(descriptor);
    if (!found) return -EBADF;
    file = std::dynamic_pointer_cast<RegularFile>(found);
    if (!file) return -ENODEV;
  }
  return process.mappings.map(wanted, size, protection, flags, file,
                              static_cast<std::uint64_t>(offset));
}

}  // namespace

void add_calls_of_memory(Calls& calls) {
  calls.answer({"malloc"}, [](Call& call, size_t size) { return allocate(call, size); });
  calls.answer({"calloc"}, [](Call& call, size_t count, size_t size) {
    const bool is_too_much = size != 0 && count > kMemoryBytes / size;
    void* const block = allocate(call, is_too_much ? SIZE_MAX : count * size);
    return block == nullptr ? nullptr : std::memset(block, 0, count * size);
  });
  calls.answer({"realloc"}, [](Call& call, void* block, size_t size) -> void* {
    if (size > kMemoryBytes) return call.tell(-ENOMEM), nullptr;
    return call.process().heap.reallocate(block, size);
  });
  calls.answer({"free", "cfree"},
               [](Process& process, void* block) { process.heap.give_back(block); });
  calls.answer({"aligned_alloc", "memalign"}, [](Call& call, size_t alignment, size_t size) {
    return allocate(call, size, alignment);
  });
  calls.answer({"posix_memalign"}, [](Call& call, void** block, size_t alignment, size_t size) {
    *block = allocate(call, size, alignment);
    return *block == nullptr ? ENOMEM : 0;
  });
  calls.answer({"valloc", "pvalloc"},
               [](Call& call, size_t size) { return allocate(call, size, 4096); });
  calls.answer({"malloc_usable_size"},
               [](Process&, void* block) { return sim::Heap::size_of(block); });
  calls.answer({"mallopt"}, [](Process&, int, int) { return 1; });
  calls.ignore({"malloc_trim", "malloc_stats"});
}

void add_calls_of_mappings(Calls& calls) {
  calls.answer<&call_mmap>({"mmap", "mmap64"});
  calls.answer({"munmap"}, [](Process& process, void* begin, size_t size) {
    return process.mappings.unmap(begin, size);
  });
  calls.answer({"mprotect"}, [](Process& process, void* begin, size_t size, int protection) {
    return process.mappings.protect(begin, size, protection);
  });
  calls.answer({"madvise"}, [](Process& process, void* begin, size_t size, int advice) {
    return process.mappings.advise(begin, size, advice);
  });
  calls.answer({"mremap"}, [](Process& process, void* begin, size_t size, size_t new_size,
                              int flags, void* wanted) {
    return process.mappings.resize(begin, size, new_size, flags, wanted);
  });
  calls.answer({"msync"}, [](Process& process, void* begin, size_t size, int flags) {
    const Outcome outcome = process.mappings.sync(begin, size);
    if (outcome != 0 || (flags & MS_SYNC) == 0) return outcome;
    return process.mappings.make_durable(begin);
  });
  calls.ignore({"mlock", "munlock", "mlockall", "munlockall", "posix_madvise"});
}

}  // namespace keelson::posix
