// Tested by tests/scenarios/compose and tests/tools/test_kept_baselines.py.
#include "tools/tester/scenario_files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <utility>

#include "core/base/bytes.h"
#include "scenarios/aws/extension/with_aws.h"
#include "scenarios/base/search.h"
#include "scenarios/base/secrets/secrets.h"
#include "scenarios/programs/command/environment.h"
#include "scenarios/programs/readers/compose/description.h"
#include "scenarios/programs/readers/compose/project.h"
#include "scenarios/programs/readers/images/real_files.h"
#include "scenarios/programs/readers/scenario_file.h"
#include "sim/kernel/host_stamps.h"
#include "sim/kernel/tracing/abilities.h"
#include "sim/tripwire/tripwire.h"
#include "tools/common/files.h"
#include "tools/engine/crashes/watchdog.h"
#include "tools/engine/subprocess.h"
#include "tools/engine/workers/inputs.h"
#include "tools/simulate/command.h"
#include "tools/tester/command_keys.h"

namespace keelson::simulate {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kDigitsOfHash = 16;

std::string hash_as_text(std::string_view text) {
  return fmt::format("{:016x}", hash64(text));
}

// It creates the file. The kernel ends the lock if its holder is killed.
class EntryLock {
 public:
  explicit EntryLock(const fs::path& path)
      : descriptor_(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)) {
    TEMP_FAILURE_RETRY(flock(descriptor_, LOCK_EX));
    futimens(descriptor_, nullptr);
  }
  ~EntryLock() {
    flock(descriptor_, LOCK_UN);  // A forked child may still have the descriptor.
    close(descriptor_);
  }
  EntryLock(const EntryLock&) = delete;
  EntryLock& operator=(const EntryLock&) = delete;

 private:
  const int descriptor_;
};

// A gate that is under way may still need an entry of the last hours.
void remove_old_entries(const fs::path& folder) {
  constexpr std::uintmax_t kMaxBytes = std::uintmax_t{1} << 30;
  std::multimap<fs::file_time_type::duration, fs::path> by_age;
  std::error_code error;
  std::error_code ignored;
  for (fs::directory_iterator entry(folder, error), end; !error && entry != end;
       entry.increment(error)) {
    const fs::file_time_type used = entry->last_write_time(ignored);
    if (!ignored) by_age.emplace(fs::file_time_type::clock::now() - used, entry->path());
  }
  std::uintmax_t bytes = 0;
  for (const auto& [age, path] : by_age) {
    bytes += fs::file_size(path, ignored);
    if (age > std::chrono::hours(bytes > kMaxBytes ? 6 : 7 * 24)) fs::remove(path, ignored);
  }
}

class BaselineFolder final : public scenarios::BaselineStore {
 public:
  BaselineFolder(fs::path folder, std::string context)
      : folder_(std::move(folder)), context_(std::move(context)) {}

  void share(const std::string& key, const std::function<bool(const std::string&)>& take,
             const std::function<std::string()>& make) override {
    const std::string name = hash_as_text(context_ + key) + hash_as_text(key + context_);
    const EntryLock lock(path_of(name));
    const std::optional<std::string> text = read(name);
    if (!text || !take(*text)) write(name, make());
  }

  std::string put_file(const std::string& content) override {
    const sim::TripwireLifted lifted;
    std::string name = hash_as_text(content);
    const EntryLock lock(path_of(name));
    if (!read(name)) write(name, content);
    return name;
  }
  bool has_file(const std::string& name) override { return file(name).has_value(); }
  std::optional<std::string> file(const std::string& name) override {
    const EntryLock lock(path_of(name));
    return read(name);
  }

 private:
  fs::path path_of(const std::string& name) const {
    return folder_.empty() ? folder_ : folder_ / name;
  }

  // A file begins with the hash of the rest, so a torn or damaged one is only a miss.
  std::optional<std::string> read(const std::string& name) const {
    if (unwritten_.contains(name)) return unwritten_.at(name);
    const Result<std::string> bytes = files::read(path_of(name));
    if (!bytes || bytes->size() < kDigitsOfHash) return std::nullopt;
    std::string text = bytes->substr(kDigitsOfHash);
    if (!bytes->starts_with(hash_as_text(text))) return std::nullopt;
    return text;
  }

  void write(const std::string& name, const std::string& text) {
    if (!std::exchange(has_made_room_, true)) remove_old_entries(folder_);
    if (!files::write(path_of(name), hash_as_text(text) + text)) unwritten_[name] = text;
  }

  const fs::path folder_;
  const std::string context_;
  std::map<std::string, std::string> unwritten_;
  bool has_made_room_ = false;
};

// The store of baselines: a folder in the tester's cache, with one file for each entry.
// `context` has all that a baseline depends on, apart from its command and the files that it uses.
// If `cache` is empty or cannot be written, the entries stay in this process.
std::shared_ptr<scenarios::BaselineStore> open_baseline_folder(const fs::path& cache,
                                                               std::string context) {
  // The simulator does not list such a name, so a cache inside the project changes no run.
  const fs::path folder = cache.empty() ? cache : cache / "keelson-seed-baselines";
  std::error_code ignored;
  fs::create_directories(cache, ignored);
  mkdir(folder.c_str(), 0700);
  return std::make_shared<BaselineFolder>(folder, std::move(context));
}

struct FileInputs {
  std::function<InputDigests()> digest;
  std::optional<InputDigests> digests = {};
};

// By the names of the scenarios that this process has read.
std::map<std::string, FileInputs>& inputs_of_files() {
  static std::map<std::string, FileInputs> inputs;
  return inputs;
}

// The inputs of a command are its programs, and the files that its arguments name.
InputDigests digest_command(const programs::Host& host) {
  InputDigests digests;
  const std::filesystem::path folder = host.program.working_directory;
  const auto add = [&](const std::string& name) {
    std::error_code ignored;
    if (!std::filesystem::is_regular_file(folder / name, ignored)) return;
    const Result<std::string> digest = images::digest_of_file(folder / name);
    if (digest) digests["file " + name] = *digest;
  };
  for (const packaged::Program& program : host.commands) {
    add(program.path);
    for (const std::string& argument : program.arguments) add(argument);
  }
  return digests;
}

Result<compose::Description> describe_scenario(const ScenarioSpec& spec) {
  if (!spec.is_command())
    return compose::read_description(spec.source, programs::variables_of_caller());
  TRY(programs::System system, system_of(spec.command));
  auto digest = [host = system.machines.front()] { return digest_command(host); };
  return compose::Description{std::move(system), std::move(digest)};
}

// Workers inherit it.
std::string id_of_this_call() {
  constexpr const char* kVariable = "KEELSON_CALL";
  static const std::string own = fmt::format("{} {}", getpid(), std::random_device()());
  setenv(kVariable, own.c_str(), this_program().is_worker ? 0 : 1);
  return programs::variables_of_caller()[kVariable];
}

// After a reboot, the kernel or the processor may be another. The files of a scenario's other
// machines are not watched, so such a baseline lasts for one call.
std::string context_of_baselines(const ScenarioSpec& spec, const programs::System& system) {
  std::error_code ignored;
  const std::string tester = std::filesystem::canonical(file_to_start(kThisProgram), ignored);
  const Result<std::string> boot = files::read("/proc/sys/kernel/random/boot_id");
  const bool is_alone =
      spec.is_command() || (system.machines.size() == 1 && system.clients.empty() && !system.aws);
  return fmt::format("{} {} {} {} {} {}", packaged::stamp_of_host_path(tester, false),
                     boot ? *boot : "", missing_abilities(), spec.name(),
                     spec.is_command() ? InputDigests() : inputs_of(spec),
                     is_alone ? "" : id_of_this_call());
}

void set_up_search(const ScenarioSpec& spec, const programs::System& system) {
  const auto cache = compose::cache_folder(programs::variables_of_caller());
  system.search->set_up(
      {.store = open_baseline_folder(cache ? *cache : "", context_of_baselines(spec, system)),
       .list_sources = list_sources,
       .on_test = Watchdog::enter_test,
       .skipped = spec.skipped});
}

Result<int> print_normal_form(const std::vector<std::string>& files) {
  const compose::Variables environment = programs::variables_of_caller();
  TRY(const std::vector<std::string> all,
      files.size() == 1 ? compose::with_override_files(files.front(), environment) : files);
  scenarios::Secrets shown;  // The values are what the user asks to see.
  TRY(const compose::Project project, compose::read_project(all, environment, shown));
  fmt::print("{}\n", compose::to_json(project.document));
  return 0;
}

// A user can lift a limit, so it is worth a warning. What the processor or the kernel lacks is
// named only by `doctor`, and when a run does not repeat.
void warn_of_tight_limits() {
  static bool has_checked = false;
  if (this_program().is_worker || std::exchange(has_checked, true)) return;
  const std::vector<packaged::Ability> limits = packaged::tight_limits();
  if (packaged::are_enough(limits)) fmt::print(stderr, "{}", packaged::missing(limits));
}

}  // namespace

std::string missing_abilities() {
  return packaged::missing(packaged::check_abilities());
}

Result<scenarios::Scenario> read_scenario_file(const ScenarioSpec& spec) {
  warn_of_tight_limits();
  TRY(compose::Description read, describe_scenario(spec));
  inputs_of_files()[spec.name()] = {std::move(read.digest_inputs)};
  if (read.system.search) set_up_search(spec, read.system);
  auto scenario =
      programs::scenario_of(spec.name(), programs::with_aws(std::move(read.system)), spec.faults);
  if (scenario || spec.is_command()) return scenario;
  return Error{scenario.error().code, spec.source + ": " + scenario.error().message};
}

InputDigests digest_inputs_of_file(const ScenarioSpec& spec) {
  FileInputs& inputs = inputs_of_files().at(spec.name());
  if (!inputs.digests) inputs.digests = inputs.digest();
  return *inputs.digests;
}

void add_config(cli::Command& app, Command& chosen) {
  const auto files = std::make_shared<std::vector<std::string>>();
  cli::Command command = app.add_command("config", "Print a Compose file as it was read, in JSON");
  command.add("files FILE", *files, "Compose files; later ones override earlier ones").required();
  command.on_chosen([&chosen, files] { chosen = [files] { return print_normal_form(*files); }; });
}

}  // namespace keelson::simulate
