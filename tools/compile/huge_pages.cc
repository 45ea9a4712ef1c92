// The build preloads this library into GCC, to put the compiler's syntax trees on huge pages. GCC
// maps that memory itself, in pieces that are too small for them. The object code stays the same.
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstddef>

namespace {

constexpr std::size_t kRegionSize = std::size_t{128} << 20;

// The part of the newest region that is not handed out yet.
thread_local char* rest = nullptr;
thread_local std::size_t rest_size = 0;

void* kernel_mmap(void* address, std::size_t size, int protection, int flags, int file,
                  off_t offset) {
  return reinterpret_cast<void*>(syscall(SYS_mmap, address, size, protection, flags, file, offset));
}

}  // namespace

extern "C" void* mmap(void* address, std::size_t size, int protection, int flags, int file,
                      off_t offset) noexcept {
  const bool is_heap =
      !address && protection == (PROT_READ | PROT_WRITE) && flags == (MAP_PRIVATE | MAP_ANONYMOUS);
  if (!is_heap || size == 0 || size > kRegionSize || size % getpagesize() != 0) {
    return kernel_mmap(address, size, protection, flags, file, offset);
  }
  if (size > rest_size) {
    void* region = kernel_mmap(nullptr, kRegionSize, protection, flags, -1, 0);
    if (region == MAP_FAILED) return kernel_mmap(address, size, protection, flags, file, offset);
    // A kernel without huge pages refuses, which does no harm.
    madvise(region, kRegionSize, MADV_HUGEPAGE);
    rest = static_cast<char*>(region);
    rest_size = kRegionSize;
  }
  char* piece = rest;
  rest += size;
  rest_size -= size;
  return piece;
}
