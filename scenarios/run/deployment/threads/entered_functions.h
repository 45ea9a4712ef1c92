// EnteredFunctions: gives a watcher all places that run, without reading the code that does not.
// Each function has a breakpoint at its entry, and gets its places when a thread comes there.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "sim/kernel/code/line_table.h"
#include "sim/kernel/places.h"

namespace keelson::programs {

class EnteredFunctions {
 public:
  virtual ~EnteredFunctions() = default;

  // See PlaceWatcher::places_in().
  packaged::Offsets places_in(const packaged::MappedCode& code, const packaged::Offsets& running);
  // Returns false if the visit is only to an entry, and not to a place.
  bool on_visit(packaged::Visit& visit);

 private:
  // By default, these two give the places of races.
  virtual bool watches_entry(packaged::CodeFile& file, const packaged::CodeFunction& function);
  virtual packaged::Offsets places_of(packaged::CodeFile& file,
                                      const packaged::CodeFunction& function);

  std::map<std::uint64_t, std::set<std::uint64_t>> entries_;  // By the shape of the file.
};

// Choices name code by its blocks, so this size is part of what a .repro file means.
inline constexpr std::uint64_t kBytesOfBlock = 1024;
// Leaves out the places of runtimes.
packaged::Offsets places_in_block(packaged::CodeFile& file, std::uint64_t begin);

// REQUIRES: a function has this offset.
packaged::Author author_at(const packaged::MappedCode& code, std::uint64_t offset);

}  // namespace keelson::programs
