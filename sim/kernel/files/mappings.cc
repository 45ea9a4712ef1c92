// Tested by tests/sim/kernel/both/mappings_checks.py and tests/sim/kernel/files_test.cc.
#include "sim/kernel/files/mappings.h"

#include <sys/mman.h>
#include <sys/syscall.h>

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/code/code_file.h"
#include "sim/kernel/core/injection.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/regular_file.h"
#include "sim/kernel/files/special_files.h"

namespace keelson::packaged {

namespace {

constexpr std::uint64_t kAddressLimit = std::uint64_t{1} << 47;
// The effect of these flags depends on the limits and the free memory of this computer.
constexpr int kIgnoredMapFlags = MAP_LOCKED | MAP_POPULATE | MAP_SYNC;

std::uint64_t in_whole_pages(std::uint64_t size) {
  return (size + kPageBytes - 1) / kPageBytes * kPageBytes;
}

bool is_address_range(std::uint64_t address, std::uint64_t size) {
  return address % kPageBytes == 0 && address < kAddressLimit && size <= kAddressLimit - address;
}

bool asks_for_sharing(const MapRequest& request) {
  return (request.flags & MAP_SHARED) != 0;  // MAP_SHARED_VALIDATE includes this bit.
}

long real_mmap(Thread& thread, const MapRequest& request, long descriptor) {
  return call_in_program(
      thread, SYS_mmap,
      {request.address, request.size, static_cast<std::uint64_t>(request.protection),
       static_cast<std::uint64_t>(request.flags & ~kIgnoredMapFlags),
       static_cast<std::uint64_t>(descriptor), request.offset});
}

bool is_sealed_against_writes(const RegularFile& file) {
  return (file.inode().seals.value_or(0) & (F_SEAL_WRITE | F_SEAL_FUTURE_WRITE)) != 0;
}

Outcome check_may_map(const Description& file, const MapRequest& request) {
  if (request.size == 0 || (request.flags & MAP_HUGETLB) != 0) return -EINVAL;
  if ((request.flags & MAP_TYPE) == 0 || (request.flags & MAP_TYPE) > MAP_SHARED_VALIDATE)
    return -EINVAL;
  // The disk is no persistent memory.
  if ((request.flags & MAP_TYPE) == MAP_SHARED_VALIDATE && (request.flags & MAP_SYNC) != 0) {
    return -EOPNOTSUPP;
  }
  const bool writes = asks_for_sharing(request) && (request.protection & PROT_WRITE) != 0;
  return !file.is_readable() || (writes && !file.is_writable()) ? -EACCES : 0;
}

}  // namespace

Outcome Mappings::map(Thread& thread, const std::shared_ptr<Description>& description,
                      const MapRequest& request) {
  if (const Outcome may = check_may_map(*description, request); may < 0) return may;
  const auto* const device = dynamic_cast<OpenDevice*>(description.get());
  if (device != nullptr && device->device() == Device::zero) {
    MapRequest anonymous = request;
    anonymous.flags |= MAP_ANONYMOUS;
    const Outcome mapped = map_anonymous(thread, anonymous);
    return mapped == kLetGo ? real_mmap(thread, anonymous, -1) : mapped;
  }
  const auto file = std::dynamic_pointer_cast<RegularFile>(description);
  if (!file) return -ENODEV;
  const bool is_shared = asks_for_sharing(request);
  const bool is_sealed = is_sealed_against_writes(*file);
  if (is_shared && is_sealed && (request.protection & PROT_WRITE) != 0) return -EPERM;
  const Outcome source = file->data().descriptor_for_mapping();
  if (source < 0) return source;
  const bool may_write = is_shared && file->is_writable() && !is_sealed;
  const long real =
      open_in_program(thread, static_cast<int>(source), may_write ? O_RDWR : O_RDONLY);
  const long mapped = real < 0 ? real : real_mmap(thread, request, real);
  if (mapped < 0) return mapped;
  const auto begin = static_cast<std::uint64_t>(mapped);
  Area area{begin, begin + in_whole_pages(request.size), request.offset, file, is_shared};
  allow(thread, area, request.protection);
  put(std::move(area));
  file->inode().note_access();
  return mapped;
}

Outcome Mappings::map_anonymous(Thread& thread, const MapRequest& request) {
  if ((request.flags & MAP_HUGETLB) != 0) return -ENOMEM;  // The machine has no huge pages.
  const bool replaces =
      (request.flags & MAP_FIXED) != 0 && (request.flags & MAP_FIXED_NOREPLACE) == 0;
  if ((request.flags & MAP_TYPE) == MAP_PRIVATE && (request.flags & MAP_LOCKED) == 0 &&
      request.offset % kPageBytes == 0) {
    if (replaces) forget(request.address, request.size);
    return kLetGo;
  }
  const long mapped = real_mmap(thread, request, -1);
  if (mapped < 0) return mapped;
  const auto begin = static_cast<std::uint64_t>(mapped);
  forget(begin, request.size);
  if (asks_for_sharing(request)) {
    const auto file = thread.kernel.files().make_memory_file("dev/zero", 0);
    put({.begin = begin,
         .end = begin + in_whole_pages(request.size),
         .file = std::static_pointer_cast<RegularFile>(file),
         .is_shared = true,
         .is_anonymous = true});
  }
  return mapped;
}

void Mappings::allow(Thread& thread, Area& area, int protection) {
  if (area.is_anonymous) return;
  FileData& data = area.file->data();
  if (area.is_shared && (protection & PROT_WRITE) != 0 && area.file->is_writable()) {
    area.writing = data.allow_mapped_writes();
  }
  // Changing the code in a shared mapping would change the file.
  if (!area.is_shared && (protection & PROT_EXEC) != 0 && !std::exchange(area.is_code, true)) {
    const Outcome source = data.descriptor_for_mapping();
    if (source < 0) return;
    area.code_number = ++code_count_;
    prepare_code(thread, area.begin, area.end - area.begin, static_cast<int>(source), area.offset,
                 area.file->name());
  }
}

Outcome Mappings::unmap(Thread& thread, std::uint64_t address, std::uint64_t size) {
  const long outcome = call_in_program(thread, SYS_munmap, {address, size});
  if (outcome == 0) forget(address, size);
  return outcome;
}

Outcome Mappings::move_heap_end(Thread& thread, std::uint64_t wanted) {
  if (wanted < kHeapBegin || wanted >= kReservedBegin) return static_cast<Outcome>(heap_end_);
  const std::uint64_t from = in_whole_pages(heap_end_), to = in_whole_pages(wanted);
  const MapRequest more = {.address = from,
                           .size = to - from,
                           .protection = PROT_READ | PROT_WRITE,
                           .flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE};
  if (to < from) unmap(thread, to, from - to);
  if (to <= from || real_mmap(thread, more, -1) >= 0) heap_end_ = wanted;
  return static_cast<Outcome>(heap_end_);
}

Outcome Mappings::protect(Thread& thread, std::uint64_t address, std::uint64_t size,
                          int protection) {
  std::vector<Area> areas = within(address, size);
  std::erase_if(areas, [&](const Area& area) {
    const int needed =
        area.is_shared ? (area.writing ? 0 : PROT_WRITE) : (area.is_code ? 0 : PROT_EXEC);
    return area.is_anonymous || (protection & needed) == 0;
  });
  if (areas.empty()) return kLetGo;
  const long outcome = call_in_program(thread, SYS_mprotect,
                                       {address, size, static_cast<std::uint64_t>(protection)});
  // ENOMEM says that the range has a gap, and the part before that has changed.
  if (outcome != 0 && outcome != -ENOMEM) return outcome;
  for (Area& area : areas) {
    allow(thread, area, protection);
    put(std::move(area));
  }
  return outcome;
}

Outcome Mappings::remap(Thread& thread, const Arguments& call) {
  const std::uint64_t address = call[0], old_size = call[1], new_size = call[2];
  std::vector<Area> first = within(address, 1);
  if (within(address, old_size).empty() && first.empty() && (call[3] & MREMAP_FIXED) == 0)
    return kLetGo;
  const long moved = call_in_program(thread, SYS_mremap, call.values);
  if (moved < 0) return moved;
  if ((call[3] & MREMAP_DONTUNMAP) == 0) forget(address, old_size);
  const auto begin = static_cast<std::uint64_t>(moved);
  forget(begin, new_size);
  for (Area& area : first) {
    area.begin = begin;
    area.end = begin + in_whole_pages(new_size);
    put(std::move(area));
  }
  return moved;
}

Outcome Mappings::sync(Thread& thread, std::uint64_t address, std::uint64_t size, int flags) {
  if ((flags & ~(MS_ASYNC | MS_SYNC | MS_INVALIDATE)) != 0 || address % kPageBytes != 0 ||
      ((flags & MS_ASYNC) != 0 && (flags & MS_SYNC) != 0)) {
    return -EINVAL;
  }
  const std::vector<Area> areas = within(address, size);
  std::uint64_t covered = 0;
  for (const Area& area : areas) covered += area.end - area.begin;
  // Only the real kernel knows whether the rest is mapped.
  const Outcome outcome =
      covered < size ? call_in_program(thread, SYS_msync, {address, size, MS_ASYNC}) : 0;
  if ((flags & MS_SYNC) == 0) return outcome;
  for (const Area& area : areas) {
    if (!area.is_shared || !area.file->is_writable()) continue;
    const Outcome synced =
        area.file->sync_range({area.offset, area.offset + (area.end - area.begin)});
    if (synced < 0) return synced;
  }
  return outcome;
}

std::optional<MappedPlace> Mappings::find(std::uint64_t address) const {
  const auto found = areas_.upper_bound(address);
  if (found == areas_.end() || address < found->second.begin) return std::nullopt;
  const Area& area = found->second;
  const Inode& inode = area.file->inode();
  return MappedPlace{.file = {inode.device, inode.attributes().number},
                     .offset = area.offset + (address - area.begin),
                     .path = area.file->name(),
                     .is_shared = area.is_shared};
}

std::vector<CodeArea> Mappings::code_areas(std::uint64_t after) const {
  std::vector<CodeArea> found;
  if (after == code_count_) return found;
  for (const auto& [end, area] : areas_) {
    if (area.code_number <= after) continue;
    found.push_back({area.begin, end, area.begin - area.offset, area.file->name()});
  }
  return found;
}

std::vector<CodeArea> Mappings::take_new_code(Breakpoints::Owner owner, std::uint64_t round) {
  CHECK(round > 0);
  const auto [last_round, count] = std::exchange(given_[owner], {round, code_count_});
  return code_areas(last_round == round ? count : 0);
}

std::shared_ptr<CodeFile> Mappings::code_at(std::uint64_t address) {
  const auto found = areas_.upper_bound(address);
  if (found == areas_.end() || address < found->second.begin) return nullptr;
  Area& area = found->second;
  if (area.code_number == 0 || area.code) return area.code;
  const Outcome source = area.file->data().descriptor_for_mapping();
  CHECK(source >= 0);  // The file has been mapped through it.
  return area.code = CodeFile::open(static_cast<int>(source));
}

std::vector<Mappings::Area> Mappings::within(std::uint64_t address, std::uint64_t size) const {
  std::vector<Area> parts;
  if (size == 0 || !is_address_range(address, size)) return parts;
  const std::uint64_t end = address + in_whole_pages(size);
  for (auto next = areas_.upper_bound(address); next != areas_.end() && next->second.begin < end;
       ++next) {
    Area& part = parts.emplace_back(next->second);
    const std::uint64_t begin = std::max(part.begin, address);
    part.offset += begin - part.begin;
    part.begin = begin;
    part.end = std::min(part.end, end);
  }
  return parts;
}

void Mappings::forget(std::uint64_t address, std::uint64_t size) {
  for (const Area& part : within(address, size)) {
    const Area whole = std::move(areas_.extract(areas_.upper_bound(part.begin)).mapped());
    CHECK(whole.begin <= part.begin && part.end <= whole.end);
    breakpoints.forget(part.begin, part.end);
    if (whole.begin < part.begin) (areas_[part.begin] = whole).end = part.begin;
    if (part.end < whole.end) {
      Area& rest = areas_[whole.end] = whole;
      rest.begin = part.end;
      rest.offset += part.end - whole.begin;
    }
  }
}

void Mappings::put(Area area) {
  CHECK(area.begin < area.end);
  forget(area.begin, area.end - area.begin);
  const std::uint64_t end = area.end;
  areas_[end] = std::move(area);
}

}  // namespace keelson::packaged
