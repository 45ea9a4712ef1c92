// `keelson-sim files`: copies the files that a run has written out of its simulated disks.
// Tested by tests/tools/test_user_files.py and test_reruns.py.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "scenarios/base/clean_stop.h"
#include "scenarios/base/time_grammar.h"
#include "scenarios/base/words.h"
#include "sim/disk/sim_disk.h"
#include "sim/machine.h"
#include "tools/common/files.h"
#include "tools/engine/reports/summary.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/workers/worker.h"
#include "tools/simulate/command.h"

namespace keelson::simulate {

namespace {

struct FilesCommand {
  std::string what;
  std::optional<std::uint64_t> seed;
  std::string machine;  // Empty: all.
  std::string below = "/";
  std::string out_directory;
  bool stops = false;
  std::optional<sim::Duration> at;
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

struct Disks {
  std::vector<std::string> machines;                 // The run has these at that moment.
  std::map<std::string, sim::DiskContent> contents;  // The command asks for these.
};

Disks disks_in(const sim::World& world, const FilesCommand& command) {
  Disks disks;
  for (const auto& machine : world.machines()) {
    disks.machines.push_back(machine->name());
    if (!command.machine.empty() && machine->name() != command.machine) continue;
    disks.contents[machine->name()] = machine->disk().visible_content();
  }
  return disks;
}

std::string say_moment(const FilesCommand& command, const Outcome& outcome) {
  if (command.at) return "at " + scenarios::say(*command.at);
  if (command.stops) return "after SIGTERM at the end of the run";
  return outcome.failure ? "at the failure of the run" : "at the end of the run";
}

int write_disks(const Disks& disks, const FilesCommand& command, const Outcome& outcome) {
  if (disks.contents.empty() && !command.machine.empty()) {
    return usage(fmt::format("--machine: this run has no machine '{}'; it has {}", command.machine,
                             fmt::join(disks.machines, ", ")));
  }
  for (const auto& [name, disk] : disks.contents) {
    const auto directory = std::filesystem::path(command.out_directory) / name;
    const Result<std::uint64_t> count = copy_disk(disk, command.below, directory);
    if (!count) return usage("--out: " + count.error().message);
    fmt::print("{}: {} {}\n", directory.string(), counted(*count, "file"),
               say_moment(command, outcome));
  }
  return 0;
}

// The files are written only after the run, because the simulator may begin it anew.
int run_and_copy(const Job& job, const FilesCommand& command) {
  std::optional<Disks> disks;
  sim::World* running = nullptr;
  const auto take_disks = [&] { disks = disks_in(*running, command); };
  scenarios::RunOptions options;
  scenarios::CleanStop clean_stop;
  if (command.stops) options.watcher = &clean_stop;
  options.on_world = [&](sim::World* world) {
    if (world == nullptr) return command.at ? void() : take_disks();
    running = world;
    disks.reset();
    // One nanosecond later, all events of that moment have happened.
    if (command.at) world->at(sim::TrueTime{command.at->count() + 1}, take_disks);
  };
  const auto on_crash = [&](const Outcome& outcome) {
    if (!disks) {
      (void)usage("the disks are lost, because the run " + verdict_of(*outcome.failure));
      return;
    }
    const int code = write_disks(*disks, command, outcome);
    std::fflush(stdout);
    if (const auto& forks = this_program().forks) forks->clean_up();
    std::_Exit(code);
  };
  sim::Choices choices = choices_of(job);
  const Outcome outcome = run_seed(*find_scenario(job.scenario), job, choices, options, on_crash);
  if (!disks && command.at) {
    return usage(fmt::format("--at: the run ends at {}; leave the flag out for its last files",
                             scenarios::say(sim::Duration(outcome.virtual_ns))));
  }
  return write_disks(disks.value_or(Disks()), command, outcome);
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
  return run_and_copy(job, command);
}

Result<void> read_time(const std::string& text, FilesCommand& command) {
  const auto time = scenarios::parse_time(text);
  if (!time) return bad_input(fmt::format("'{}' is not a time, such as 3.2s or 750ms", text));
  command.at = *time;
  return {};
}

}  // namespace

void add_files(cli::Command& app, Command& chosen, ScenarioFlags& flags) {
  const auto options = std::make_shared<FilesCommand>();
  cli::Command command =
      app.add_command("files", "Copy the files that a run wrote, at its end or at a given time");
  add_scenario_argument(command, flags, "what RUN", options->what,
                        "A .repro file, or a scenario with --seed");
  command.add("--seed N", options->seed, "Seed of the scenario").by_default("none");
  command.add("--out DIR", options->out_directory, "New directory, with a folder for each machine")
      .required();
  command.add("--machine NAME", options->machine, "Copy only from this machine").by_default("all");
  command.add("--below PATH", options->below, "Copy only this file or directory of each machine");
  const auto store_time = [options](const std::string& text) { return read_time(text, *options); };
  const cli::Option at =
      command
          .add_parsed("--at TIME", store_time,
                      "Copy the files as they are at this simulated time, such as 3.2s")
          .by_default("the end of the run");
  if (this_program().read_scenario != nullptr) {
    command
        .add_switch("--stop", options->stops,
                    "First stop the services with SIGTERM, so that they write coverage data")
        .excludes(at);
  }
  command.on_chosen(
      [&, options] { chosen = [&, options] { return copy_files(*options, flags); }; });
}

}  // namespace keelson::simulate
