// Reads what [[machine]] and [[client]] have in common, and the keys that refer to machines.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string_view>

#include "scenarios/programs/description/system.h"
#include "scenarios/programs/readers/toml/toml_keys.h"
#include "sim/kernel/program.h"

namespace keelson::programs {

const Texts& host_keys();

// `position`, from 1, is that among all machines and clients. Folders are looked for `beside` the
// description.
Host read_host(const Keys& keys, std::size_t position, const std::filesystem::path& beside);

// Reads a command for `host`: a list of a program and its arguments, or a text for /bin/sh. The
// result is never empty.
Texts read_command(const Keys& keys, std::string_view key, const Host& host);

// Reads names of machines, or patterns such as "n*", and returns the machines that match, in the
// system's order. Without the key, it returns all machines.
Texts read_machine_names(const Keys& keys, std::string_view key, const System& system);

// Whether it has letters, digits, "-" and "_" alone.
bool is_name(std::string_view text);

// Returns the number of an address such as "10.0.0.1", or nothing for any other text.
std::optional<std::uint32_t> parse_ipv4(std::string_view text);

// Returns true if the name matches a shell pattern.
bool matches_pattern(const std::string& pattern, const std::string& name);

// Reads the key `files` of a machine: texts, and copies of this computer's files.

// Sets the `files` and `modes` of `settings`. Relative paths of this computer start at `beside`.
void read_files(const Keys& keys, const std::filesystem::path& beside, packaged::Program& settings);

// Returns true if the path is absolute and plain, like /etc/my.conf.
bool is_machine_path(const std::string& path);

}  // namespace keelson::programs
