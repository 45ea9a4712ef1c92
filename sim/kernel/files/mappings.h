// Mappings: the files that are mapped into one address space. The real kernel manages the memory.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/kernel/core/breakpoints.h"
#include "sim/kernel/core/calls.h"
#include "sim/kernel/core/description.h"
#include "sim/kernel/core/visit_counters.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

class CodeFile;
class RegularFile;

// A private and executable mapping of a file.
struct CodeArea {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  std::uint64_t base = 0;  // An offset in the file plus this is its address.
  std::string path;
};

struct MapRequest {
  std::uint64_t address = 0;
  std::uint64_t size = 0;
  int protection = 0;
  int flags = 0;
  std::uint64_t offset = 0;
};

// fork() copies it, vfork() shares it, and execve() begins with an empty one.
class Mappings {
 public:
  // These work like mmap() of a file and munmap(), and return their results. The thread may be at
  // a system call or between two instructions.
  Outcome map(Thread& thread, const std::shared_ptr<Description>& file, const MapRequest& request);
  Outcome unmap(Thread& thread, std::uint64_t address, std::uint64_t size);

  // Works like brk(). The real kernel's heap would begin at a random address.
  Outcome move_heap_end(Thread& thread, std::uint64_t wanted);

  // Returns nothing for private anonymous memory. Shared anonymous memory counts as a file.
  std::optional<MappedPlace> find(std::uint64_t address) const;

  // These work like the system calls for anonymous mmap(), mprotect(), mremap() and msync(). They
  // are for a thread that is at that call, and may return kLetGo.
  Outcome map_anonymous(Thread& thread, const MapRequest& request);
  Outcome protect(Thread& thread, std::uint64_t address, std::uint64_t size, int protection);
  Outcome remap(Thread& thread, const Arguments& call);
  Outcome sync(Thread& thread, std::uint64_t address, std::uint64_t size, int flags);
  // Forgets what munmap() with these arguments removes. The caller lets the real kernel do that.
  void forget(std::uint64_t address, std::uint64_t size);

  // Returns those that have become code after this many others.
  std::vector<CodeArea> code_areas(std::uint64_t after = 0) const;
  // Returns those that the owner has not been given in this round of its own.
  std::vector<CodeArea> take_new_code(Breakpoints::Owner owner, std::uint64_t round);
  // Returns null unless the address is in such an area.
  std::shared_ptr<CodeFile> code_at(std::uint64_t address);

  Breakpoints breakpoints;
  VisitCounters visit_counters;

 private:
  struct Area {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
    std::uint64_t offset = 0;
    std::shared_ptr<RegularFile> file = {};
    bool is_shared = false;
    bool is_anonymous = false;  // The file is empty, and only gives the memory an identity.
    bool is_code = false;       // prepare_code() has seen it.
    std::shared_ptr<void> writing = {};   // Set once programs may write to the file through it.
    std::uint64_t code_number = 0;        // It has become code as the nth area, from 1.
    std::shared_ptr<CodeFile> code = {};  // It is read at its first use.
  };

  // Returns the parts of areas that lie in the range.
  std::vector<Area> within(std::uint64_t address, std::uint64_t size) const;
  void put(Area area);
  // Does what it takes to use the area with this protection.
  void allow(Thread& thread, Area& area, int protection);

  std::map<std::uint64_t, Area> areas_;  // By their ends.
  std::uint64_t heap_end_ = kHeapBegin;
  std::uint64_t code_count_ = 0;
  // The value is an owner's round, and the code_count_ at its last question.
  std::map<Breakpoints::Owner, std::pair<std::uint64_t, std::uint64_t>> given_;
};

}  // namespace keelson::packaged
