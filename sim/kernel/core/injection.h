// Injection: the simulator makes a stopped thread execute real system calls, and changes its code.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

namespace keelson::packaged {

class Process;
class Thread;

// Makes the real kernel execute a call in the thread, and returns its result.
long call_in_program(Thread& thread, long number, const std::array<std::uint64_t, 6>& arguments);

// Returns a real descriptor in the thread's process for a file that the simulator has open, for
// mmap() alone; or a negative errno. It is valid until the next call of this function. `flags` is
// O_RDONLY or O_RDWR. Asking for the same file again costs nothing.
long open_in_program(Thread& thread, int descriptor, int flags);

// Code was mapped at `begin` from `offset` of the file that the simulator has open as `descriptor`.
// Replaces the instructions whose results do not come from the seed.
void prepare_code(Thread& thread, std::uint64_t begin, std::uint64_t size, int descriptor,
                  std::uint64_t offset, std::string_view path = {});

// Does the work of an instruction that trapped. False: the signal is the program's own.
bool emulate_instruction(Thread& thread);

// A range of a process's memory, as the real kernel lists it.
struct Region {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  std::string modes = {};  // Like "r-xp".
};
std::vector<Region> regions_of(const Process& process);

// Returns "libc.so.6+0x1234" for an address of the program's code.
std::string place_of(const Thread& thread, std::uint64_t address);

}  // namespace keelson::packaged
