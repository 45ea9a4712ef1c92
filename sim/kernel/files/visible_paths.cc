// Tested by tests/sim/kernel/files_test.cc.
#include "sim/kernel/files/visible_paths.h"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>

#include "sim/kernel/program.h"

namespace keelson::packaged {

namespace {

enum class PlaceKind {
  temporary,  // A named path shows the whole folder that it has there.
  data,       // A named path shows itself, unless it is the folder of a service.
  served,     // A named path shows itself, and nothing else is there.
  output,     // Programs write what they name there, so arguments show nothing.
};

struct ChangingPlace {
  std::string_view path;
  PlaceKind kind;
};

constexpr ChangingPlace kChangingPlaces[] = {
    {"/tmp", PlaceKind::temporary},     {"/var/tmp", PlaceKind::temporary},
    {"/dev/shm", PlaceKind::temporary}, {"/var/lib", PlaceKind::data},
    {"/var/cache", PlaceKind::data},    {"/var/spool", PlaceKind::data},
    {"/var/mail", PlaceKind::data},     {"/var/backups", PlaceKind::data},
    {"/var/log", PlaceKind::output},    {"/var/crash", PlaceKind::output},
    {"/run", PlaceKind::output},        {"/var/run", PlaceKind::output},
    {"/var/lock", PlaceKind::output},   {"/srv", PlaceKind::served},
};

bool lies_in(std::string_view path, std::string_view folder) {
  return path.starts_with(folder) && (path.size() == folder.size() || path[folder.size()] == '/');
}

const ChangingPlace* changing_place_of(std::string_view path) {
  for (const ChangingPlace& place : kChangingPlaces) {
    if (lies_in(path, place.path)) return &place;
  }
  return nullptr;
}

// Returns 0 for the place itself, and 1 for its entries.
std::ptrdiff_t depth_in(const ChangingPlace& place, std::string_view path) {
  return std::ranges::count(path.substr(place.path.size()), '/');
}

std::string normal_path(const std::filesystem::path& path) {
  std::string text = path.lexically_normal().string();
  while (text.ends_with('/')) text.pop_back();
  return text;
}

}  // namespace

VisiblePaths::VisiblePaths(const Program& program) : data_(program.data_directories) {
  add(program.path, true);
  add(program.root, true);
  for (const std::string& path : program.visible_paths) add(path, true);
  add(program.working_directory, false);
  for (const std::string& argument : program.arguments) {
    if (argument.starts_with('/')) add(argument, false);  // It may have blanks.
    add_paths_in(argument);
  }
  for (const auto& [name, value] : program.environment) add_paths_in(value);
  for (const auto& [path, content] : program.files) add_paths_in(content);
  add_paths_in(program.input);
}

// The text may be an option, a list of paths, a shell script or a configuration file.
void VisiblePaths::add_paths_in(std::string_view text) {
  constexpr std::string_view kSeparators = " \t\r\n\"'`=:,;()<>[]{}|&@";
  bool is_own = false;  // A path that a script removes or creates is not this computer's.
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find_first_of(kSeparators, begin), text.size());
    std::string_view word = text.substr(begin, end - begin);
    if (word.size() > 2 && word[0] == '-') word.remove_prefix(2);  // An example is -I/path.
    is_own |= word == "rm" || word == "mkdir";
    if (word.starts_with('/') && (is_in_changing_place(word) || data_directory_of(word))) {
      const std::string path = normal_path(word);
      if (is_own) own_.insert(path);
      const auto is_above = [&](const std::string& own) { return lies_in(path, own); };
      if (std::ranges::none_of(own_, is_above)) add(path, false);
    }
    if (end < text.size() && std::string_view(";&|\n").contains(text[end])) {
      is_own = false;
    }
    begin = end + 1;
  }
}

void VisiblePaths::add(const std::string& path, bool is_of_program) {
  if (!path.starts_with('/')) return;
  std::error_code missing;
  const std::filesystem::path real = std::filesystem::canonical(path, missing);
  for (std::string each : {normal_path(path), normal_path(real)}) {
    if (const std::string* const data = data_directory_of(each)) {
      if (each != *data) named_.insert(each);
      continue;
    }
    const ChangingPlace* const place = changing_place_of(each);
    if (place == nullptr) {
      if (std::ranges::count(each, '/') > 1) named_.insert(each);
      continue;
    }
    const std::ptrdiff_t depth = depth_in(*place, each);
    if (depth == 0) continue;
    if (place->kind == PlaceKind::temporary) {
      each.resize(std::min(each.find('/', place->path.size() + 1), each.size()));
    } else if (!is_of_program && place->kind != PlaceKind::served) {
      if (place->kind == PlaceKind::output) continue;
      if (depth == 1 && std::filesystem::is_directory(each, missing)) continue;
    }
    named_.insert(each);
  }
}

bool VisiblePaths::is_in_changing_place(std::string_view path) {
  return changing_place_of(path) != nullptr;
}

const std::string* VisiblePaths::data_directory_of(std::string_view path) const {
  const auto found =
      std::ranges::find_if(data_, [&](const auto& each) { return lies_in(path, each); });
  return found == data_.end() ? nullptr : &*found;
}

bool VisiblePaths::is_named(std::string_view path) const {
  // A name above a data directory does not reach into it.
  const std::string* const data = data_directory_of(path);
  const std::size_t shortest = data == nullptr || path == *data ? 0 : data->size();
  for (; path.size() > shortest; path = path.substr(0, path.rfind('/'))) {
    if (named_.contains(path)) return true;
  }
  return false;
}

bool VisiblePaths::is_listed(std::string_view directory) const {
  const std::string* const data = data_directory_of(directory);
  if (data != nullptr) return directory != *data && is_named(directory);
  return !is_in_changing_place(directory) || is_named(directory);
}

bool VisiblePaths::is_visible(std::string_view path, mode_t type) const {
  const std::string* const data = data_directory_of(path);
  const bool is_data = data != nullptr && path != *data;
  const ChangingPlace* const place = changing_place_of(path);
  if ((!is_data && (place == nullptr || path == place->path)) || is_named(path)) return true;
  const auto below = named_.lower_bound(std::string(path) + "/");
  if (below != named_.end() && lies_in(*below, path)) return true;
  if (is_data || place->kind == PlaceKind::temporary || place->kind == PlaceKind::served)
    return false;
  const std::ptrdiff_t depth = depth_in(*place, path);
  return (type == S_IFDIR && depth == 1) || (type == S_IFLNK && depth <= 2);
}

}  // namespace keelson::packaged
