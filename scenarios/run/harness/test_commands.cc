// Tested by tests/scenarios/programs/test_antithesis.py.
#include "scenarios/run/harness/test_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <set>

#include "scenarios/run/harness/python_catalog.h"
#include "scenarios/system/host_files.h"
#include "sim/kernel/channel.h"

namespace keelson::programs {

namespace {

constexpr const char* kTemplates = "/opt/antithesis/test/v1";

std::optional<TestCommand::Kind> kind_of_command(std::string_view name) {
  using Kind = TestCommand::Kind;
  constexpr std::pair<std::string_view, Kind> kPrefixes[] = {
      {"first_", Kind::first},
      {"parallel_driver_", Kind::parallel_driver},
      {"serial_driver_", Kind::serial_driver},
      {"singleton_driver_", Kind::singleton_driver},
      {"anytime_", Kind::anytime},
      {"eventually_", Kind::eventually},
      {"finally_", Kind::finally}};
  for (const auto& [prefix, kind] : kPrefixes) {
    if (name.starts_with(prefix)) return kind;
  }
  return std::nullopt;
}

// Returns the names of the files in all templates that the host comes with.
std::set<std::string> template_files_of(const Host& host) {
  std::set<std::string> names;
  const HostFiles files(host);
  for (const std::string& each : files.list(kTemplates)) {
    names.merge(files.list(fmt::format("{}/{}", kTemplates, each)));
  }
  return names;
}

}  // namespace

std::string TestCommand::path() const {
  return fmt::format("{}/{}", kTemplates, label());
}

Result<std::vector<TestCommand>> find_test_commands(Deployment& deployment) {
  using Type = packaged::ListedFile::Type;
  std::vector<TestCommand> commands;
  std::string not_executable;
  for (const Host& host : deployment.system().machines) {
    const sim::Machine& machine = deployment.machine(host.name);
    for (const packaged::ListedFile& directory : packaged::list_files(machine, kTemplates)) {
      if (directory.name.starts_with("helper_")) continue;
      const std::string path = fmt::format("{}/{}", kTemplates, directory.name);
      for (const packaged::ListedFile& file : packaged::list_files(machine, path)) {
        const std::optional<TestCommand::Kind> kind = kind_of_command(file.name);
        if (!kind || file.type == Type::directory) continue;
        if (file.type == Type::executable) {
          commands.push_back({*kind, &host, directory.name, file.name});
          continue;
        }
        not_executable = fmt::format("{}: {}/{} is not executable", host.name, path, file.name);
        deployment.context().world.trace().remark(not_executable);
      }
    }
  }
  if (commands.empty() && !not_executable.empty()) {
    return Error{ErrorCode::invalid_argument, "no test command can run; " + not_executable};
  }
  return commands;
}

bool uses_antithesis(const Host& host) {
  std::error_code ignored;
  const std::string library(packaged::kSdkLibrary);
  return !template_files_of(host).empty() || !HostFiles(host).list(kCatalog).empty() ||
         std::filesystem::exists(host.program.root + library, ignored);
}

bool is_likely_to_report_setup(const Host& host) {
  const HostFiles files(host);
  std::vector<std::string> texts;
  for (const Service& service : host.services) {
    const std::vector<std::string> scripts = files.scripts_of(service.program);
    texts.insert(texts.end(), scripts.begin(), scripts.end());
    texts.insert(texts.end(), service.program.arguments.begin(), service.program.arguments.end());
  }
  return !files.list(kCatalog).empty() || std::ranges::any_of(texts, [](const std::string& text) {
    return text.find("antithesis_setup") != std::string::npos ||
           text.find("setup_complete") != std::string::npos;
  });
}

bool has_test_commands(const Host& host) {
  return std::ranges::any_of(template_files_of(host), [](const std::string& name) {
    return kind_of_command(name).has_value();
  });
}

bool has_drivers(const Host& host) {
  return std::ranges::any_of(template_files_of(host), [](const std::string& name) {
    const std::optional<TestCommand::Kind> kind = kind_of_command(name);
    return kind == TestCommand::Kind::parallel_driver || kind == TestCommand::Kind::serial_driver ||
           kind == TestCommand::Kind::singleton_driver;
  });
}

}  // namespace keelson::programs
