// Tested by tests/tools/server/launch_test.cc.
#include "tools/server/file_flag.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>

#include "core/base/secret_list.h"
#include "core/base/text.h"
#include "tools/server/start_failure.h"

namespace keelson::server {

namespace {

constexpr const char* kFile = "FILE";  // In --help, and how these options are known again.

Result<std::string> read_flagged_file(const FileFlag& file) {
  const auto& [path, flag] = file;
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> opened(std::fopen(path.c_str(), "re"),
                                                               &std::fclose);
  int error = opened == nullptr ? errno : 0;
  std::string bytes;
  char part[4096];
  while (error == 0) {
    const std::size_t count = std::fread(part, 1, sizeof part, opened.get());
    if (std::ferror(opened.get()) != 0) error = errno;
    if (count == 0) break;
    bytes.append(part, count);
  }
  if (error != 0) {
    return Error{code_of_unreadable(error),
                 fmt::format("{}: cannot read '{}': {}", flag, path, std::strerror(error))};
  }
  return bytes;
}

}  // namespace

void add_file(cli::Command& app, const std::string& flag, FileFlag& file, const std::string& help) {
  file.flag = flag;
  app.add(flag + " " + kFile, file.path, help).by_default("none");
}

std::vector<FileFlag> given_files(const cli::Command& app) {
  std::vector<FileFlag> files;
  for (const cli::Flag& flag : app.flags()) {
    if (flag.value_name != kFile || flag.value.value_or("").empty()) continue;
    files.push_back({.path = flag.value.value_or(""), .flag = flag.name});
  }
  return files;
}

Result<std::string> read_text_file(const FileFlag& file) {
  TRY(std::string bytes, read_flagged_file(file));
  return utf8_text(std::move(bytes), file.flag + ": " + file.path);
}

Result<std::string> read_key_file(const FileFlag& file) {
  TRY(std::string bytes, read_flagged_file(file));
  return bytes_after_signature(std::move(bytes), file.flag + ": " + file.path);
}

Result<std::vector<std::string>> read_secrets(const FileFlag& file) {
  TRY(const std::string text, read_key_file(file));
  std::vector<std::string> secrets = split_secrets(text);
  if (secrets.empty()) secrets.emplace_back();
  return secrets;
}

}  // namespace keelson::server
