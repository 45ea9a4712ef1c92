// A flag of `keelson serve` that names a file. The flag is told once, to add_file(): errors name
// it, and a recording keeps what the file says.
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"
#include "tools/common/command_line.h"

namespace keelson::server {

struct FileFlag {
  std::string path = {};  // Empty: the flag was not given.
  std::string flag = {};  // "--peer-cert".

  bool is_given() const { return !path.empty(); }
};

void add_file(cli::Command& app, const std::string& flag, FileFlag& file, const std::string& help);

// Returns the file flags that were given, in the order of their declaration.
std::vector<FileFlag> given_files(const cli::Command& app);

// The text of a small file. Errors: those of code_of_unreadable() and utf8_text(), naming the flag.
Result<std::string> read_text_file(const FileFlag& file);

// Returns a file of secrets, keys or certificates, which need not be UTF-8. Every release must take
// the same value from such a file, or an upgraded node would be cut off from its peers.
// Errors: those of code_of_unreadable() and bytes_after_signature(), naming the flag.
Result<std::string> read_key_file(const FileFlag& file);

// Returns the secrets of a file (core/base/secret_list.h), or one empty text if it has none.
// Errors: as above.
Result<std::vector<std::string>> read_secrets(const FileFlag& file);

}  // namespace keelson::server
