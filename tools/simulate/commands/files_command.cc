// `keelson-sim files`: copies the files that a run has written out of its simulated disks.
// Tested by tests/tools/test_user_files.py.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <vector>

#include "scenarios/base/clean_stop.h"
#include "sim/disk/sim_disk.h"
#include "sim/machine.h"
#include "tools/common/files.h"
#include "tools/simulate/command.h"
#include "tools/simulate/reports/summary.h"
#include "tools/simulate/reports/wording.h"
#include "tools/simulate/runs/run_source.h"
#include "tools/simulate/specs/catalogue.h"
#include "tools/simulate/workers/worker.h"

namespace keelson::simulate {

namespace {

struct FilesCommand {
  std::string what;
  std::optional<std::uint64_t> seed;
  std::string machine;  // Empty: all.
  std::string below = "/";
  std::string out_directory;
  bool stops = false;
};

// A file that a program has only opened stays in the machine's root folder, and the disk has an
// empty stand-in for it. Links are not copied, because they could lead out of the directory.
bool is_written_file(const sim::DiskContent& disk, const std::string& path) {
  const auto attributes = disk.attributes.find(path);
  if (attributes == disk.attributes.end()) return true;
  return S_ISREG(attributes->second.mode) && attributes->second.origin.empty();
}

// Writes the content into an empty file, and leaves its holes.
Result<void> fill_sparse(const std::filesystem::path& path, const sim::FileBytes& content) {
  std::error_code error;
  std::filesystem::resize_file(path, content.size(), error);
  std::ofstream file(path, std::ios::in | std::ios::binary);
  for (const auto& [offset, length] : content.stored_parts()) {
    file.seekp(static_cast<std::streamoff>(offset)) << content.read(offset, length);
  }
  if (!error && file.flush()) return {};
  return Error{ErrorCode::io_error, fmt::format("cannot write the sparse file {}, of {} bytes",
                                                path.string(), content.size())};
}

// Returns the number of files.
Result<std::uint64_t> copy_disk(const sim::DiskContent& disk, const std::string& below,
                                const std::filesystem::path& directory) {
  const std::string prefix = (std::filesystem::path("/") / below / "").lexically_normal();
  std::uint64_t count = 0;
  for (const auto& [path, bytes] : disk.files) {
    if (!fmt::format("/{}/", path).starts_with(prefix) || !is_written_file(disk, path)) continue;
    const std::filesystem::path copy = directory / path;
    TRY(files::prepare_directory(copy.parent_path()));
    TRY(files::write(copy, bytes));
    if (disk.sparse_files.contains(path)) TRY(fill_sparse(copy, disk.sparse_files.at(path)));
    ++count;
  }
  return count;
}

// Exits 0 also when the run fails, as `show` does.
Result<int> copy_files(const FilesCommand& command, const ScenarioFlags& flags) {
  TRY(const Job job, find_run(command.what, command.seed, flags));
  if (command.stops && !job.scenario.is_described()) {
    return usage("--stop needs a scenario file, because only those have programs");
  }
  if (command.out_directory.empty()) return usage("--out: the name of the directory is empty");
  TRY(check_flags({{"--out", files::prepare_directory(command.out_directory)}}));
  if (std::error_code ignored; !std::filesystem::is_empty(command.out_directory, ignored)) {
    return usage(fmt::format("--out: '{}' is not empty", command.out_directory));
  }
  std::vector<std::string> names;
  std::map<std::string, sim::DiskContent> disks;
  sim::World* running = nullptr;
  scenarios::RunOptions options;
  scenarios::CleanStop clean_stop;
  if (command.stops) options.watcher = &clean_stop;
  options.on_world = [&](sim::World* world) {
    if (world != nullptr) {
      running = world;
      return;
    }
    for (const auto& machine : running->machines()) {
      names.push_back(machine->name());
      if (!command.machine.empty() && machine->name() != command.machine) continue;
      disks[machine->name()] = machine->disk().visible_content();
    }
  };
  const auto give_up = [](const Outcome& outcome) {
    (void)usage("the disks are lost, because the run " + verdict_of(*outcome.failure));
  };
  sim::Choices choices = choices_of(job);
  const Outcome outcome = run_seed(*find_scenario(job.scenario), job, choices, options, give_up);
  if (disks.empty() && !command.machine.empty()) {
    return usage(fmt::format("--machine: this run has no machine '{}'; it has {}", command.machine,
                             fmt::join(names, ", ")));
  }
  for (const auto& [name, disk] : disks) {
    const auto directory = std::filesystem::path(command.out_directory) / name;
    const Result<std::uint64_t> count = copy_disk(disk, command.below, directory);
    if (!count) return usage("--out: " + count.error().message);
    fmt::print("{}: {} {}\n", directory.string(), counted(*count, "file"),
               command.stops     ? "after SIGTERM at the end of the run"
               : outcome.failure ? "at the failure of the run"
                                 : "at the end of the run");
  }
  return 0;
}

}  // namespace

void add_files(cli::Command& app, Command& chosen, ScenarioFlags& flags) {
  const auto options = std::make_shared<FilesCommand>();
  cli::Command command =
      app.add_command("files", "Copy the files that a run wrote, as they were when it ended");
  add_scenario_argument(command, flags, "what RUN", options->what,
                        "A .repro file, or a scenario with --seed");
  command.add("--seed N", options->seed, "Seed of the scenario").by_default("none");
  command.add("--out DIR", options->out_directory, "New directory, with a folder for each machine")
      .required();
  command.add("--machine NAME", options->machine, "Copy only from this machine").by_default("all");
  command.add("--below PATH", options->below, "Copy only this file or directory of each machine");
  if (this_program().read_scenario != nullptr) {
    command.add_switch("--stop", options->stops,
                       "First stop the services with SIGTERM, so that they write coverage data");
  }
  command.on_chosen(
      [&, options] { chosen = [&, options] { return copy_files(*options, flags); }; });
}

}  // namespace keelson::simulate
