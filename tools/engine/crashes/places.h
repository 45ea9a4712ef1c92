// Where a program is, in words: for reports of runs that end their process.
#pragma once

#include <cstdint>
#include <string>

namespace keelson::simulate {

// "raft_apply+0x1f of libraft.so.2": no layout of memory changes that. A function that other
// objects cannot call is named as by function_at(), so that a rebuild keeps a crash's kind.
std::string place_of(std::uintptr_t address);

// The same with the names that only the file's own table of symbols has, as people write them.
// Reads the file.
std::string function_at(std::uintptr_t address);

// Returns the function that a signal has interrupted, and its callers: a loop is often in one that
// only asks. `context` is what the signal's handler gets.
std::string functions_interrupted(const void* context);

// Returns the innermost functions on the calling stack that belong neither to the simulator nor to
// the standard library: "load(), called by serve()". The text is empty in a stripped program.
std::string callers_of_library();

// Returns whether std::terminate() is on the calling stack.
bool is_terminating();

// Returns the name of a symbol or a type as people write it.
std::string demangled(const char* name);

// The address at which a signal has interrupted the program, of the context that its handler gets.
std::uintptr_t interrupted_at(const void* context);

}  // namespace keelson::simulate
