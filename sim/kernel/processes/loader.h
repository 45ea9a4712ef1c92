// Loader: what is done to a program that has just been loaded, so that each run of it is alike.
//
// It finds our clocks in the place of the kernel's vDSO, and fixed bytes where the kernel gives it
// random ones. Instructions that read the processor's time trap; where they cannot (abilities.h),
// those that are found in its code are replaced by one that does.
#pragma once

#include <cstdint>
#include <string>

#include "sim/kernel/processes/thread.h"
#include "sim/kernel/tracing/time_instructions.h"

namespace keelson::packaged {

// REQUIRES: the thread is at the first instruction of a new program.
void prepare_program(Thread& thread);

// Code of a file was mapped there: replaces the instructions that read the processor's time.
// `source` is null if the file is not one of this computer.
void prepare_code(Thread& thread, std::uint64_t begin, std::uint64_t size, const FileRange* source);

// Does the work of an instruction that trapped. False: the signal is the program's own.
bool emulate_instruction(Thread& thread);

// Has the thread open a file of the simulator's. Returns a real descriptor, for mmap() alone.
long open_in_program(Thread& thread, int descriptor, int flags);

// Makes the real kernel execute a call in the thread.
long call_in_program(Thread& thread, long number, const std::array<std::uint64_t, 6>& arguments);

// "libc.so.6+0x1234" for an address of the program's code.
std::string place_of(Thread& thread, std::uint64_t address);

}  // namespace keelson::packaged
