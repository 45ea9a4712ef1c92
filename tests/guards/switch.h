// The run-time switch that tests/guards compiles into its own copy of the code.
//
//   KEELSON_DROP_GUARD=N       condition N always has the value that makes it no guard
//   KEELSON_GUARD_COUNTS=FILE  counts, by condition, how often it had the other value
#pragma once

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <cstdlib>
#include <type_traits>

// The script defines both. These values let a linter read the files alone.
#ifndef KEELSON_GUARDS
#define KEELSON_GUARDS 1
#define KEELSON_RUN_SYMBOL "run_scenario"
#endif

namespace keelson::guards {

inline const long kDropped = [] {
  const char* const number = std::getenv("KEELSON_DROP_GUARD");
  return number == nullptr ? -1 : std::strtol(number, nullptr, 10);
}();

// The file is shared, so the counts of worker processes arrive, too.
inline std::uint64_t* const kCounts = []() -> std::uint64_t* {
  const char* const path = std::getenv("KEELSON_GUARD_COUNTS");
  if (path == nullptr) return nullptr;
  const int file = open(path, O_RDWR);
  void* const counts = mmap(nullptr, lseek(file, 0, SEEK_END), PROT_WRITE, MAP_SHARED, file, 0);
  if (counts == MAP_FAILED) std::abort();
  close(file);
  return static_cast<std::uint64_t*>(counts);
}();

// These are the counts of the present seed, for seed_hits.cc.
inline std::array<std::uint64_t, KEELSON_GUARDS> hits = {};

constexpr bool decide(long number, bool if_dropped, bool value) {
  if (std::is_constant_evaluated() || value == if_dropped) return value;
  ++hits[number];
  if (kCounts != nullptr) ++kCounts[number];
  return number == kDropped ? if_dropped : value;
}

}  // namespace keelson::guards
