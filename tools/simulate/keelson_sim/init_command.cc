// `keelson-sim init`. Tested by tests/tools/test_init.py.
#include "tools/simulate/keelson_sim/init_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <memory>

#include "tools/common/files.h"
#include "tools/simulate/keelson_sim/command_keys.h"
#include "tools/simulate/keelson_sim/scenario_files.h"
#include "tools/simulate/keelson_sim/scenario_text.h"
#include "tools/simulate/reports/wording.h"
#include "tools/simulate/runs/scenario_flags.h"

namespace keelson::simulate {

namespace {

// Docker Compose looks for these, in this order.
constexpr const char* kComposeFiles[] = {"compose.yaml", "compose.yml", "docker-compose.yaml",
                                         "docker-compose.yml"};

struct InitFlags {
  std::string what;
  std::uint16_t port = 0;
  std::string out_file = "scenario.toml";
};

Error init_refusal(std::string why) {
  return {ErrorCode::invalid_argument, std::move(why)};
}

// Returns the path as the new file has to name it.
std::string seen_from_file(const InitFlags& flags, const std::filesystem::path& path) {
  std::error_code ignored;
  const auto folder = std::filesystem::absolute(flags.out_file, ignored).parent_path();
  const auto whole = std::filesystem::absolute(path, ignored);
  return whole.lexically_normal().lexically_proximate(folder.lexically_normal());
}

Result<std::string> describe_command(const InitFlags& flags, CommandScenario command) {
  // This reports a program or a folder that does not exist.
  TRY(const programs::System system, system_of(command));
  const std::filesystem::path folder = system.machines.front().program.working_directory;
  if (flags.port == 0) {
    command.folder = seen_from_file(flags, folder);
    if (command.folder == ".") command.folder.clear();
    return text_for_command(command);
  }
  if (!command.check.empty()) return init_refusal("--check is for a command, and not with --port");
  const CommandScenario plain{.words = command.words,
                              .environment = command.environment,
                              .folder = command.folder,
                              .has_aws = command.has_aws};
  const auto has_value = [](const std::string& each) { return each.find('=') != each.npos; };
  if (plain != command || !std::ranges::all_of(plain.environment, has_value)) {
    return init_refusal("with --port, a command takes only --folder and --env NAME=VALUE");
  }
  std::string& program = command.words.front();
  if (program.find('/') != std::string::npos && !program.starts_with('/')) {
    program = seen_from_file(flags, folder / program);
  }
  command.folder = folder;
  return text_for_server(command, flags.port);
}

Result<std::string> describe_compose_file(const InitFlags& flags) {
  std::string file = flags.what;
  for (const char* const usual : kComposeFiles) {
    std::error_code ignored;
    if (file.empty() && std::filesystem::exists(usual, ignored)) file = usual;
  }
  if (!file.ends_with(".yaml") && !file.ends_with(".yml")) {
    return init_refusal(fmt::format(
        "name a Compose file, or a command after \"--\": {} init -- ./run-tests", program_name()));
  }
  if (flags.port != 0) return init_refusal("--port is for a command after \"--\"");
  TRY(const compose::Project project, compose::read_project({file}, process_environment()));
  return text_for_compose(project, seen_from_file(flags, file));
}

int run_init(const InitFlags& flags, const ScenarioFlags& shared) {
  const bool is_printed = flags.out_file == "-";
  if (!is_printed && !flags.out_file.ends_with(".toml")) return usage("--out must end with .toml");
  const CommandScenario& command = shared.command;
  if (!command.words.empty() && !flags.what.empty())
    return usage("name a Compose file or a command, and not both");
  if (command.words.empty() && shared.has_faults())
    return usage("--faults, --with and --without are for a command after \"--\"");
  const Result<std::string> text =
      command.words.empty() ? describe_compose_file(flags) : describe_command(flags, command);
  if (!text) return usage(text.error().message);
  if (is_printed) {
    fmt::print("{}", *text);
    return 0;
  }
  std::error_code ignored;
  if (std::filesystem::exists(std::filesystem::symlink_status(flags.out_file, ignored))) {
    return usage(flags.out_file + " exists already; remove it, or name another file with --out");
  }
  if (const auto written = files::write(flags.out_file, *text); !written) {
    return usage(written.error().message);
  }
  fmt::print("Wrote {}. Read it, and then run:\n  {} run {} --seeds 10\n", flags.out_file,
             shell_word(this_program().called_as), shell_word(flags.out_file));
  return 0;
}

}  // namespace

void add_init(cli::Command& app, Command& chosen, ScenarioFlags& shared) {
  const auto flags = std::make_shared<InitFlags>();
  cli::Command command =
      app.add_command("init", "Write a scenario file for a command, a server or a Compose file");
  command.add("file FILE", flags->what, "A Compose file; or put a command after \"--\"")
      .by_default("the Compose file of this folder");
  command.add("--port N", flags->port, "The command is a server that listens on this TCP port")
      .range(1, UINT16_MAX)
      .by_default("it is a test");
  command.add("--out FILE", flags->out_file, "The file to write; - is standard output");
  add_command_flags(command, shared.command);
  command.on_chosen([&, flags] { chosen = [&, flags] { return run_init(*flags, shared); }; });
}

}  // namespace keelson::simulate
