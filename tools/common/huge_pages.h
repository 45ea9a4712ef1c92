// With hundreds of clients, a request's memory has left the processor's caches when it goes on, and
// so have the translations of its addresses. Huge pages save the second miss. The many fibers of a
// simulated cluster fare alike.
#pragma once

#include <sys/mman.h>

#include <cstddef>
#include <cstdlib>

namespace keelson {

// Asks for huge pages in the first part of the heap, on systems that give them only on request.
// tcmalloc keeps the freed range for later allocations. It takes no memory until it is used.
inline void prefer_huge_pages() {
  constexpr std::size_t kHugePageBytes = std::size_t{2} << 20;
  constexpr std::size_t kRangeBytes = 64 * kHugePageBytes;
  void* const range = std::aligned_alloc(kHugePageBytes, kRangeBytes);
  if (range != nullptr) (void)madvise(range, kRangeBytes, MADV_HUGEPAGE);
  std::free(range);
}

}  // namespace keelson
