// Tested by tests/sim/posix/program_test.cc.
#include "sim/posix/mappings.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <vector>

#include "core/base/check.h"
#include "sim/posix/regular_file.h"

namespace keelson::posix {

namespace {

constexpr std::size_t kPageSize = 4096;

std::size_t whole_pages(std::size_t size) {
  return (size + kPageSize - 1) / kPageSize * kPageSize;
}

Outcome outcome_of_errno(long result) {
  return result < 0 ? -errno : result;
}

}  // namespace

// A file in memory that the real kernel maps, and what of it the disk has.
class Mappings::Copy {
 public:
  Copy() : descriptor_(memfd_create("a mapped file", MFD_CLOEXEC)) {
    CHECK(descriptor_ >= 0);
    void* const all =
        mmap(nullptr, kLongest, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_NORESERVE, descriptor_, 0);
    CHECK(all != MAP_FAILED);
    memory_ = static_cast<char*>(all);
  }
  ~Copy() {
    munmap(memory_, kLongest);
    ::close(descriptor_);
  }
  Copy(const Copy&) = delete;
  Copy& operator=(const Copy&) = delete;

  int descriptor() const { return descriptor_; }

  // Suspends.
  Outcome load(RegularFile& file) {
    const Outcome size = file.size();
    if (size < 0) return size;
    if (static_cast<std::size_t>(size) > kLongest) return -ENOMEM;
    resize(static_cast<std::size_t>(size));
    for (std::size_t at = 0; at < on_disk_.size();) {
      Bytes part(std::min(kPart, on_disk_.size() - at), '\0');
      const Outcome got = file.read_through(part, at);
      if (got < 0) return got;
      if (got == 0) break;
      CHECK(static_cast<std::size_t>(got) <= part.size());
      write({part.data(), static_cast<std::size_t>(got)}, at);
      at += static_cast<std::size_t>(got);
    }
    return 0;
  }

  void resize(std::size_t size) {
    CHECK(size <= kLongest && ftruncate(descriptor_, static_cast<off_t>(size)) == 0);
    on_disk_.resize(size, '\0');
  }
  void write(BytesView octets, std::uint64_t offset) {
    CHECK(offset + octets.size() <= kLongest);
    if (on_disk_.size() < offset + octets.size()) resize(offset + octets.size());
    std::memcpy(memory_ + offset, octets.data(), octets.size());
    std::memcpy(on_disk_.data() + offset, octets.data(), octets.size());
  }

  // From now on it may change through memory, and what has changed goes to this file.
  void let_change(const std::shared_ptr<RegularFile>& file) {
    CHECK(file != nullptr);
    if (!file_) file_ = file;
  }

  // Suspends.
  Outcome write_back() {
    for (std::size_t at = 0; file_ && at < on_disk_.size(); at += kPageSize) {
      const std::size_t size = std::min(kPageSize, on_disk_.size() - at);
      if (std::memcmp(memory_ + at, on_disk_.data() + at, size) == 0) continue;
      const Bytes changed(memory_ + at, size);
      std::memcpy(on_disk_.data() + at, changed.data(), size);
      if (const Outcome written = file_->write_through(changed, at); written < 0) return written;
    }
    return 0;
  }

  Outcome make_durable() { return file_ ? file_->sync() : 0; }

 private:
  static constexpr std::size_t kLongest = std::size_t{1} << 36;
  static constexpr std::size_t kPart = std::size_t{1} << 20;

  const int descriptor_;
  char* memory_ = nullptr;
  Bytes on_disk_;
  std::shared_ptr<RegularFile> file_;  // Null: nobody writes through memory.
};

Mappings::~Mappings() {
  for (const auto& [begin, range] : ranges_) munmap(reinterpret_cast<void*>(begin), range.size);
}

bool Mappings::holds(const void* memory, std::size_t size) const {
  auto at = reinterpret_cast<std::uintptr_t>(memory);
  const std::uintptr_t end = at + size;
  while (at < end) {
    auto next = ranges_.upper_bound(at);
    if (next == ranges_.begin()) return false;
    --next;
    if (next->first + next->second.size <= at) return false;
    at = next->first + next->second.size;
  }
  return true;
}

void Mappings::cut(std::uintptr_t begin, std::size_t size) {
  CHECK(begin % kPageSize == 0 && size % kPageSize == 0);
  const std::uintptr_t end = begin + size;
  auto next = ranges_.upper_bound(begin);
  if (next != ranges_.begin()) --next;
  while (next != ranges_.end() && next->first < end) {
    const auto [at, range] = *next;
    const std::uintptr_t range_end = at + range.size;
    if (range_end <= begin) {
      ++next;
      continue;
    }
    next = ranges_.erase(next);
    if (at < begin) ranges_[at] = {.size = begin - at, .file = range.file};
    if (range_end > end) ranges_[end] = {.size = range_end - end, .file = range.file};
  }
}

Outcome Mappings::map(void* wanted, std::size_t size, int protection, int flags,
                      const std::shared_ptr<RegularFile>& file, std::uint64_t offset) {
  if (size == 0 || offset % kPageSize != 0) return -EINVAL;
  size = whole_pages(size);
  // Only over what is the program's: all else there is the simulator's.
  if ((flags & MAP_FIXED) != 0 && !holds(wanted, size)) return -ENOMEM;
  int descriptor = -1;
  if (file) {
    const int access = file->flags & O_ACCMODE;
    const bool is_shared = (flags & MAP_TYPE) != MAP_PRIVATE;
    const bool writes = is_shared && (protection & PROT_WRITE) != 0;
    if (access == O_WRONLY || (writes && access != O_RDWR)) return -EACCES;
    auto& copy = copies_[file->number()];
    if (!copy) {
      const auto made = std::make_shared<Copy>();
      if (const Outcome loaded = made->load(*file); loaded < 0) {
        copies_.erase(file->number());
        return loaded;
      }
      copy = made;
    }
    if (is_shared && access == O_RDWR) copy->let_change(file);
    descriptor = copy->descriptor();
  }
  void* const memory =
      mmap(wanted, size, protection, flags | MAP_NORESERVE, descriptor, static_cast<off_t>(offset));
  if (memory == MAP_FAILED) return -errno;
  const auto begin = reinterpret_cast<std::uintptr_t>(memory);
  cut(begin, size);
  ranges_[begin] = {.size = size, .file = file ? file->number() : 0};
  return static_cast<Outcome>(begin);
}

Outcome Mappings::unmap(void* memory, std::size_t size) {
  const auto begin = reinterpret_cast<std::uintptr_t>(memory);
  if (size == 0 || begin % kPageSize != 0) return -EINVAL;
  size = whole_pages(size);
  if (!holds(memory, size)) return 0;  // Linux succeeds, too, where nothing is mapped.
  const Outcome written = copies_.empty() ? 0 : write_back();
  if (munmap(memory, size) != 0) return -errno;
  cut(begin, size);
  std::erase_if(copies_, [this](const auto& copy) {
    return std::none_of(ranges_.begin(), ranges_.end(),
                        [&](const auto& range) { return range.second.file == copy.first; });
  });
  return std::min<Outcome>(written, 0);
}

Outcome Mappings::protect(void* begin, std::size_t size, int protection) {
  // Memory of malloc() too may be protected, and is what it was for all that programs notice.
  return holds(begin, size) ? outcome_of_errno(mprotect(begin, size, protection)) : 0;
}

Outcome Mappings::advise(void* begin, std::size_t size, int advice) {
  return holds(begin, size) ? outcome_of_errno(madvise(begin, size, advice)) : 0;
}

Outcome Mappings::resize(void* memory, std::size_t size, std::size_t new_size, int flags,
                         void* wanted) {
  size = whole_pages(size);
  new_size = whole_pages(new_size);
  if (size == 0 || new_size == 0 || !holds(memory, size)) return -EFAULT;
  if ((flags & MREMAP_FIXED) != 0 && !holds(wanted, new_size)) return -ENOMEM;
  const auto begin = reinterpret_cast<std::uintptr_t>(memory);
  CHECK(!ranges_.empty());
  const std::uint64_t file = std::prev(ranges_.upper_bound(begin))->second.file;
  void* const moved = mremap(memory, size, new_size, flags, wanted);
  if (moved == MAP_FAILED) return -errno;
  cut(begin, size);
  cut(reinterpret_cast<std::uintptr_t>(moved), new_size);
  ranges_[reinterpret_cast<std::uintptr_t>(moved)] = {.size = new_size, .file = file};
  return reinterpret_cast<Outcome>(moved);
}

Outcome Mappings::sync(void* begin, std::size_t size) {
  if (!holds(begin, size)) return -ENOMEM;
  return write_back();
}

Outcome Mappings::make_durable(void* begin) {
  if (!holds(begin, 1)) return -ENOMEM;
  const auto range = std::prev(ranges_.upper_bound(reinterpret_cast<std::uintptr_t>(begin)));
  const auto known = copies_.find(range->second.file);
  if (known == copies_.end()) return 0;
  const std::shared_ptr<Copy> copy = known->second;
  return copy->make_durable();
}

Outcome Mappings::write_back() {
  std::vector<std::shared_ptr<Copy>> all;  // Others may map and unmap meanwhile.
  for (const auto& [number, copy] : copies_) all.push_back(copy);
  Outcome failed = 0;
  for (const auto& copy : all) {
    if (const Outcome written = copy->write_back(); written < 0) failed = written;
  }
  return failed;
}

Outcome Mappings::write_back(std::uint64_t number) {
  const auto known = copies_.find(number);
  if (known == copies_.end()) return 0;
  const std::shared_ptr<Copy> copy = known->second;
  return copy->write_back();
}

void Mappings::written(std::uint64_t number, BytesView octets, std::uint64_t offset) {
  const auto known = copies_.find(number);
  if (known != copies_.end()) known->second->write(octets, offset);
}

void Mappings::truncated(std::uint64_t number, std::uint64_t size) {
  const auto known = copies_.find(number);
  if (known != copies_.end()) known->second->resize(size);
}

}  // namespace keelson::posix
