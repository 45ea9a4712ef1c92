// Tested by tests/tools/test_suite_parts.py.
#include "tools/simulate/workers/sources.h"

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "core/base/bytes.h"
#include "core/base/text.h"
#include "sim/tripwire/tripwire.h"
#include "tools/common/files.h"
#include "tools/simulate/subprocess.h"

namespace keelson::simulate {

namespace {

std::string text_or_nothing(const std::string& path) {
  const Result<std::string> text = files::read(path);
  return text ? *text : "";
}

// The result is empty without Git, or outside a repository.
std::string ask_git(const std::string& folder, std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(),
                   {"-c", R"(git "$@" 2>/dev/null </dev/null)", "sh", "-C", folder});
  return output_of("/bin/sh", std::move(arguments)).value_or("");
}

// Hashes each line with its two neighbours. So the lines around a deletion count
// as changed, and so does a new copy of a common line.
std::vector<std::pair<int, std::uint64_t>> lines_in_context(const std::string& text) {
  std::vector<std::pair<int, std::uint64_t>> lines;
  std::istringstream all(text);
  int number = 1;
  for (std::string line; std::getline(all, line); ++number) {
    if (!without_margins(line).empty()) lines.emplace_back(number, hash64(without_margins(line)));
  }
  auto in_context = lines;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    for (std::size_t near = i < 1 ? 0 : i - 1; near < std::min(i + 2, lines.size()); ++near)
      in_context[i].second = in_context[i].second * 31 + lines[near].second;
  }
  return in_context;
}

void add_changes(const std::string& path, const std::string& old, const std::string& present,
                 scenarios::ChangedLines& changes) {
  if (old == present) return;
  std::map<std::uint64_t, int> surplus;
  const auto lines = lines_in_context(present);
  for (const auto& [number, hash] : lines) ++surplus[hash];
  for (const auto& [number, hash] : lines_in_context(old)) --surplus[hash];
  for (const auto& [number, hash] : lines) {
    if (surplus[hash] > 0) changes[path].insert(number);
  }
}

scenarios::ChangedLines changes_since(const std::string& folder, const std::string& revision) {
  constexpr std::size_t kMaxFiles = 200;
  scenarios::ChangedLines changes;
  std::istringstream paths(
      ask_git(folder, {"diff", "--name-only", "--relative", "-z", revision, "--"}));
  for (std::string path; std::getline(paths, path, '\0') && changes.size() < kMaxFiles;) {
    if (!is_source(path)) continue;
    add_changes(path, ask_git(folder, {"show", std::string(revision).append(":./").append(path)}),
                text_or_nothing(std::filesystem::path(folder) / path), changes);
  }
  return changes;
}

// Looking a line up takes a pass over a program's line table.
scenarios::ChangedLines sample_of(const scenarios::ChangedLines& changes) {
  constexpr std::size_t kMaxLines = 300;
  std::size_t count = 0;
  for (const auto& [path, lines] : changes) count += lines.size();
  scenarios::ChangedLines sample;
  std::size_t seen = 0;
  for (const auto& [path, lines] : changes) {
    for (const int line : lines) {
      if (seen++ % (1 + count / kMaxLines) == 0) sample[path].insert(line);
    }
  }
  return sample;
}

}  // namespace

bool is_source(const std::string& path) {
  constexpr std::string_view kEndings[] = {
      ".c",   ".cc",  ".cjs", ".cpp", ".cxx", ".go", ".h",  ".hpp", ".java", ".js", ".jsx", ".lua",
      ".mjs", ".php", ".pl",  ".pm",  ".py",  ".rb", ".rs", ".sh",  ".t",    ".ts", ".tsx"};
  return std::ranges::count(kEndings, std::filesystem::path(path).extension().string()) > 0;
}

std::vector<std::string> list_sources(const std::string& folder) {
  namespace fs = std::filesystem;
  constexpr std::string_view kOfOthers[] = {"node_modules", "site-packages", "target", "vendor"};
  constexpr std::size_t kMaxEntries = 200'000;
  const sim::TripwireLifted lifted;
  std::vector<std::string> sources;
  std::error_code error;
  fs::recursive_directory_iterator entry(folder, fs::directory_options::skip_permission_denied,
                                         error);
  for (std::size_t seen = 0; !error && entry != end(entry) && ++seen < kMaxEntries;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    std::error_code ignored;
    if (name.starts_with('.') || std::ranges::count(kOfOthers, name) > 0) {
      entry.disable_recursion_pending();
    } else if (is_source(name) && entry->is_regular_file(ignored)) {
      sources.push_back(entry->path().lexically_relative(folder));
    }
  }
  std::ranges::sort(sources);
  return sources;
}

scenarios::ChangedLines changed_lines(const std::string& folder, const std::string& before) {
  scenarios::ChangedLines changes;
  if (before.empty()) {
    changes = changes_since(folder, "HEAD");
    return sample_of(changes.empty() ? changes_since(folder, "HEAD~") : changes);
  }
  for (const std::filesystem::path path : list_sources(folder)) {
    if ((folder / path).string().starts_with(before + "/")) continue;
    add_changes(path, text_or_nothing(before / path), text_or_nothing(folder / path), changes);
  }
  return sample_of(changes);
}

}  // namespace keelson::simulate
