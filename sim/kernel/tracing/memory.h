// A program's memory: its layout, and the arguments that lie in it. What cannot be read or written
// there is EFAULT.
#pragma once

#include <sys/uio.h>

#include <cerrno>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "sim/kernel/tracing/tracee.h"

namespace keelson::packaged {

template <typename Value>
requires std::is_trivially_copyable_v<Value> std::optional<Value> read_value(
    const Tracee& tracee, std::uint64_t address) {
  Value value = {};
  if (!tracee.read(address, {reinterpret_cast<char*>(&value), sizeof value})) return std::nullopt;
  return value;
}

// 0, or -EFAULT.
template <typename Value>
requires std::is_trivially_copyable_v<Value>
long write_value(const Tracee& tracee, std::uint64_t address, const Value& value) {
  const BytesView octets(reinterpret_cast<const char*>(&value), sizeof value);
  return tracee.write(address, octets) ? 0 : -EFAULT;
}

// A text that ends with a zero byte. Nothing if it is not there, or is longer than 128 KiB.
std::optional<std::string> read_text(const Tracee& tracee, std::uint64_t address);

// A list of addresses that ends with a null one, and the texts that they lead to.
std::optional<std::vector<std::string>> read_texts(const Tracee& tracee, std::uint64_t address);

// The layout of a simulated process's memory. It is the same on every host, whether or not the real
// kernel randomises addresses.
//
//   kHeapBegin       brk() grows upwards from here
//   kReservedBegin   mmap() finds room downwards from here
//   kVdsoAddress     our vDSO and its clock page, inside the reservation
//   kReservedEnd     the first thread's stack lies above
//
// The real kernel searches for room downwards from a random address. That address lies in the
// reservation, so each search ends below it. All these ranges are ones that sanitizers leave to the
// program.

// A new process has only one page of code, which lies here.
inline constexpr std::uint64_t kEmptyProgramAddress = 0x555700000000;
inline constexpr std::uint64_t kHeapBegin = kEmptyProgramAddress + kPageBytes;
inline constexpr std::uint64_t kReservedBegin = 0x7ef000000000;
inline constexpr std::uint64_t kReservedEnd = 0x7ffff7fff000;

// Gives this layout to a process that launch() has just started. Returns false if its addresses
// will be random all the same, which another process may not be.
bool lay_out_memory(Tracee& tracee, bool is_randomised);

// Tries whether launch() can do so on this computer.
bool launches_with_fixed_addresses();

}  // namespace keelson::packaged
