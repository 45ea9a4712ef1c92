// Other programs, run to their end.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::simulate {

// This program, as it was started.
inline constexpr const char* kThisProgram = "/proc/self/exe";

// Returns the file to execute for `program`. In the release archive, /proc/self/exe is the dynamic
// loader, so this program starts itself through tools/package/launcher.c.
std::string file_to_start(const std::string& program);

// What the program prints, or nothing if it cannot be run or prints nothing.
std::optional<std::string> output_of(const std::string& program,
                                     std::vector<std::string> arguments);

// Starts a program that is killed when this process ends, however that happens. It gets these two
// descriptors as standard input and output; an input of -1 stays as it is. Returns -1 on failure.
pid_t start_child(const std::string& path, std::vector<std::string> arguments, int input,
                  int output);

// Forks, and returns 0 in the child, which is killed when this process ends.
pid_t fork_child(bool may_print);

// Gives up if the reader is gone.
void write_to_pipe(int descriptor, std::string_view bytes);

}  // namespace keelson::simulate
