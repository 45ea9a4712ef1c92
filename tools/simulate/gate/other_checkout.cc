// Tested by tests/tools/test_before.py.
#include "tools/simulate/gate/other_checkout.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <sstream>

#include "scenarios/base/secrets/secrets.h"
#include "tools/common/files.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/specs/repro_location.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/inputs.h"

namespace keelson::simulate {

namespace {

std::string this_checkout() {
  std::error_code ignored;
  return std::filesystem::current_path(ignored);
}

// A path stays as it is if the other checkout lacks it, as it may lack a virtual environment.
std::string with_paths_in(const std::string& checkout, const std::string& list) {
  std::vector<std::string> paths;
  std::istringstream all(list + ":");
  for (std::string path; std::getline(all, path, ':');) {
    std::string there = path;
    replace_folder(there, this_checkout(), checkout);
    std::error_code ignored;
    paths.push_back(!path.starts_with('/') || std::filesystem::exists(there, ignored) ? there
                                                                                      : path);
  }
  return fmt::to_string(fmt::join(paths, ":"));
}

void move_command(CommandScenario& command, const std::string& checkout) {
  std::vector<std::string> variables = {"PATH",      "LD_LIBRARY_PATH", "PYTHONPATH", "GOPATH",
                                        "NODE_PATH", "CLASSPATH",       "RUBYLIB",    "PERL5LIB"};
  const std::size_t inherited = variables.size();
  std::ranges::move(std::exchange(command.environment, {}), std::back_inserter(variables));
  for (std::size_t i = 0; i < variables.size(); ++i) {
    const std::string& each = variables[i];
    const std::string name = each.substr(0, each.find('='));
    std::string holder = scenarios::kPrefixOfGivenVariable + name;
    if (i < inherited || std::getenv(holder.c_str()) == nullptr) holder = name;
    const char* const value = name == each ? std::getenv(holder.c_str()) : &each[name.size() + 1];
    if (value != nullptr && with_paths_in(checkout, value) != value) {
      command.environment.push_back(name + "=" + with_paths_in(checkout, value));
    } else if (i >= inherited) {
      command.environment.push_back(each);
    }
  }
  for (std::string& word : command.words) word = with_paths_in(checkout, word);
  replace_folder(command.check, this_checkout(), checkout);
}

// One checkout may lie inside the other.
struct Checkouts {
  std::string one;  // Both end with a slash.
  std::string other;

  bool is_in_one(const std::string& path) const {
    return path.starts_with(one) && (one.size() > other.size() || !path.starts_with(other));
  }
  bool is_outside(const std::string& path) const {
    return !path.starts_with(one) && !path.starts_with(other);
  }
  // REQUIRES: is_in_one(path).
  bool differs_in_other(const std::string& path) const {
    const std::string counterpart = other + path.substr(one.size());
    std::error_code ignored;
    return std::filesystem::exists(counterpart, ignored) &&
           digest_of_content(path) != digest_of_content(counterpart);
  }
};

// The scripts of a virtual environment have its path, so they differ in each checkout.
bool is_script_of_environment(const std::filesystem::path& path) {
  std::error_code ignored;
  return std::filesystem::exists(path.parent_path().parent_path() / "pyvenv.cfg", ignored);
}

bool was_made_after(const std::string& path, const std::string& original) {
  struct stat made = {};
  struct stat written = {};
  return stat(path.c_str(), &made) == 0 && stat(original.c_str(), &written) == 0 &&
         made.st_ctime >= written.st_mtime;
}

// A checkout from an archive has files that seem older than the computer's programs.
bool is_unchanged_since_birth_of(const std::string& folder, const std::string& path) {
  const auto times_of = [](const std::string& file) {
    struct statx about = {};
    (void)statx(AT_FDCWD, file.c_str(), 0, STATX_BTIME | STATX_MTIME, &about);
    return about;
  };
  const struct statx program = times_of(path);
  // A file system that does not note births leaves them 0.
  return std::max(program.stx_btime.tv_sec, program.stx_mtime.tv_sec) <
         times_of(folder).stx_btime.tv_sec;
}

bool is_executable_file(const std::string& path) {
  std::string magic(4, 0);
  return std::ifstream(path).read(magic.data(), std::ssize(magic)) && magic == "\177ELF";
}

// Compilers note their folder in a program, unless it is stripped.
bool was_compiled_in_one(const std::string& path, const Checkouts& checkouts) {
  const bool is_of_system = path.starts_with("/usr/") && !path.starts_with("/usr/local/");
  if (is_of_system || !checkouts.is_outside(path) || !is_executable_file(path)) return false;
  const Result<std::string> bytes = files::read(path);
  const auto names = [&](const std::string& folder) {
    const std::string alone = '\0' + folder.substr(0, folder.size() - 1);
    return bytes->contains(alone + '/') || bytes->contains(alone + '\0');
  };
  return bytes && names(checkouts.one) && !names(checkouts.other);
}

// A scenario file names its programs, and a baseline finds the files of a command.
std::set<std::string> code_used_by(const ScenarioSpec& scenario, std::set<std::string> files) {
  files.merge(programs_of(scenario));
  std::erase_if(
      files, [](const std::string& path) { return !is_code("", path) && !path.contains(".so."); });
  return files;
}

// Returns the one of `used` that is a copy of a file which only `checkouts.one` has in that form.
std::optional<std::string> installed_copy_among(const std::set<std::string>& used,
                                                const Checkouts& checkouts) {
  namespace fs = std::filesystem;
  std::multimap<std::string, std::string> by_name;
  for (const std::string& path : used) {
    if (!checkouts.is_in_one(path)) by_name.emplace(fs::path(path).filename(), path);
  }
  std::error_code error;
  std::error_code ignored;
  fs::recursive_directory_iterator entry(checkouts.one,
                                         fs::directory_options::skip_permission_denied, error);
  for (; !error && entry != end(entry); entry.increment(error)) {
    const std::string original = entry->path();
    const std::string name = entry->path().filename();
    if (name == ".git" || name == "node_modules" || name == "site-packages" ||
        !checkouts.is_in_one(original + "/"))
      entry.disable_recursion_pending();
    for (auto [each, last] = by_name.equal_range(name); each != last; ++each) {
      const std::string& copy = each->second;
      const bool is_installed = checkouts.is_outside(copy) || copy.contains("/site-packages/");
      const std::uintmax_t size = entry->file_size(ignored);
      if (is_installed && was_made_after(copy, original) && size > 0 &&
          size == fs::file_size(copy, ignored) &&
          digest_of_content(copy) == digest_of_content(original) &&
          checkouts.differs_in_other(original))
        return copy;
    }
  }
  return std::nullopt;
}

// Returns the one of `used` that is code of `checkouts.one`, and differs in the other.
std::optional<std::string> code_of_one_among(const std::set<std::string>& used,
                                             const Checkouts& checkouts) {
  for (const std::string& path : used) {
    if (checkouts.is_in_one(path) && !is_script_of_environment(path) &&
        checkouts.differs_in_other(path))
      return path;
    if (was_compiled_in_one(path, checkouts)) return path;
  }
  return installed_copy_among(used, checkouts);
}

// `go install` and CMake leave no equal file in the checkout. Such a program has a later time than
// all that the run takes from `checkouts.one`, where a package keeps the time of its release.
std::optional<std::string> newer_program_among(const std::set<std::string>& used,
                                               const Checkouts& checkouts) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  fs::file_time_type built = fs::last_write_time(checkouts.one, ignored);
  for (const std::string& path : used) {
    if (checkouts.is_in_one(path)) built = std::max(built, fs::last_write_time(path, ignored));
  }
  for (const std::string& path : used) {
    if (!checkouts.is_outside(path) || path.contains("-packages/") ||
        fs::last_write_time(path, ignored) <= built ||
        is_unchanged_since_birth_of(checkouts.one, path))
      continue;
    if (is_executable_file(path)) return path;
  }
  return std::nullopt;
}

}  // namespace

Result<ScenarioSpec> scenario_in_checkout(ScenarioSpec scenario, const std::string& checkout) {
  namespace fs = std::filesystem;
  std::string& place = scenario.is_command() ? scenario.command.folder : scenario.source;
  std::error_code ignored;
  const fs::path relative = fs::relative(place.empty() ? "." : place, this_checkout(), ignored);
  if (relative.empty() || *relative.begin() == "..")
    return Error{ErrorCode::invalid_argument, "'" + place + "' is outside the working directory"};
  place = (checkout / relative).lexically_normal();
  if (scenario.is_command()) move_command(scenario.command, checkout);
  if (const auto found = look_up_scenario(scenario); !found) return found.error();
  return scenario;
}

Result<void> check_is_other_code(const ScenarioSpec& here, const ScenarioSpec& there,
                                 const std::string& checkout, const std::set<std::string>& files) {
  const Checkouts earlier{checkout + "/", this_checkout() + "/"};
  const std::set<std::string> used = code_used_by(there, files);
  if (const auto path = code_of_one_among(used, {earlier.other, earlier.one}))
    return Error{ErrorCode::invalid_argument, "the command there still uses the changed " + *path};
  if (const auto path = newer_program_among(used, earlier)) {
    return bad_input("the command there uses " + *path + ", which was installed after its build");
  }
  const auto is_there = [&](const std::string& path) { return earlier.is_in_one(path); };
  if (std::ranges::any_of(files, is_there) ||
      (!here.is_command() && inputs_of(here) != inputs_of(there)))
    return {};
  return Error{ErrorCode::invalid_argument, "the scenario takes no program or file from there"};
}

Result<void> check_is_present_code(const ScenarioSpec& here, const std::string& checkout,
                                   const std::set<std::string>& files) {
  const auto path =
      code_of_one_among(code_used_by(here, files), {checkout + "/", this_checkout() + "/"});
  if (!path) return {};
  return Error{
      ErrorCode::invalid_argument,
      fmt::format("--before: the gate would test {}, which is code from before the change; "
                  "build and install the change last, and keep that checkout outside yours",
                  *path)};
}

}  // namespace keelson::simulate
