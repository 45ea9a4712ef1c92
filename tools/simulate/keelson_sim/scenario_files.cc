// Tested by tests/scenarios/compose.
#include "tools/simulate/keelson_sim/scenario_files.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <memory>
#include <optional>
#include <random>
#include <utility>

#include "scenarios/aws/extension/with_aws.h"
#include "scenarios/run/scenario_file.h"
#include "scenarios/stage/search.h"
#include "scenarios/system/compose/description.h"
#include "scenarios/system/compose/project.h"
#include "scenarios/system/images/real_files.h"
#include "sim/kernel/host_stamps.h"
#include "sim/kernel/tracing/abilities.h"
#include "tools/common/files.h"
#include "tools/simulate/command.h"
#include "tools/simulate/crashes/watchdog.h"
#include "tools/simulate/keelson_sim/baseline_folder.h"
#include "tools/simulate/keelson_sim/command_keys.h"
#include "tools/simulate/subprocess.h"
#include "tools/simulate/workers/inputs.h"

namespace keelson::simulate {

namespace {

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
  if (!spec.is_command()) return compose::read_description(spec.source, process_environment());
  TRY(programs::System system, system_of(spec.command));
  auto digest = [host = system.machines.front()] { return digest_command(host); };
  return compose::Description{std::move(system), std::move(digest)};
}

// Workers inherit it.
std::string id_of_this_call() {
  constexpr const char* kVariable = "KEELSON_CALL";
  static const std::string own = fmt::format("{} {}", getpid(), std::random_device()());
  setenv(kVariable, own.c_str(), this_program().is_worker ? 0 : 1);
  return process_environment()[kVariable];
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
  const auto cache = compose::cache_folder(process_environment());
  system.search->set_up(
      {.store = open_baseline_folder(cache ? *cache : "", context_of_baselines(spec, system)),
       .list_sources = list_sources,
       .on_test = Watchdog::enter_test,
       .skipped = spec.skipped});
}

int print_normal_form(const std::vector<std::string>& files) {
  const compose::Variables environment = process_environment();
  const Result<std::vector<std::string>> all =
      files.size() == 1 ? compose::with_override_files(files.front(), environment) : files;
  if (!all) return usage(all.error().message);
  const Result<compose::Project> project = compose::read_project(*all, environment);
  if (!project) return usage(project.error().message);
  fmt::print("{}\n", compose::to_json(project->document));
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

compose::Variables process_environment() {
  compose::Variables variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const std::size_t equals = text.find('=');
    if (equals != text.npos) variables.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return variables;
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
