// Tested by tests/tools/test_places.py.
#include "scenarios/programs/run/deployment/threads/source_texts.h"

#include <filesystem>
#include <fstream>
#include <utility>

#include "core/base/text.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::programs {

namespace {

// Java knows only the package of a file, so the usual folders of a project are tried.
std::vector<std::string> read_source(const std::string& name) {
  constexpr std::uintmax_t kMaxSourceBytes = 16 << 20;
  const sim::TripwireLifted lifted;
  std::vector<std::string> lines;
  for (const std::filesystem::path folder : {".", "src", "src/main/java", "src/test/java"}) {
    std::error_code not_regular;
    if (std::filesystem::file_size(folder / name, not_regular) > kMaxSourceBytes) continue;
    std::ifstream file(folder / name);
    for (std::string line; std::getline(file, line);) lines.push_back(line);
    break;
  }
  return lines;
}

}  // namespace

std::string SourceTexts::text_of(const packaged::SourceLine& line) {
  constexpr std::size_t kMaxLetters = 160;
  if (line.number <= 0) return "";
  const auto [file, is_new] = files_.try_emplace(line.file);
  if (is_new) file->second = read_source(line.file);
  // With -ffile-prefix-map=$PWD=, the compiler turns an absolute path into "/src/a.c".
  if (is_new && file->second.empty() && line.file.starts_with('/'))
    file->second = read_source(line.file.substr(1));
  if (std::cmp_greater(line.number, file->second.size())) return "";
  return std::string(without_margins(file->second[line.number - 1]).substr(0, kMaxLetters));
}

}  // namespace keelson::programs
