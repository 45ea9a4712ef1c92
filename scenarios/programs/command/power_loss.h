// PowerLoss: cuts a machine's power once, while a command changes its disk or when it has exited.
//
// The *points* at which it can matter are: after a call that changes or syncs a file, after a line
// of output that may promise such a change, and the exit. The disk also changes by itself, so there
// are points while the command idles, and one some seconds after its exit. Each has four outcomes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/chances.h"
#include "scenarios/programs/run/deployment/deployment.h"
#include "scenarios/programs/run/processes.h"
#include "sim/disk/sim_disk.h"
#include "sim/kernel/caller.h"

namespace keelson::programs {

struct FileLoss {
  std::string path;        // As people read it.
  std::string written_as;  // Its absolute path when it was last written.
  std::string sentence;
  bool is_overwritten = false;  // Its old content was changed in place.
};

// FileHistory: remembers the last calls on each file, to say what a power loss has done to it.
class FileHistory {
 public:
  // Paths below `folder` are shown without it. The disk outlives this object.
  FileHistory(const sim::SimDisk& disk, const std::string& folder)
      : disk_(disk), prefix_(folder + "/") {}

  void after(const packaged::FileCall& call, const std::string& program);

  void before_power_loss();
  // Returns the files that have lost something, those of the folder first. If there are none, it
  // returns the file that was changed last.
  std::vector<FileLoss> after_power_loss() const;

 private:
  // A call reads like "gzip's write()".
  struct Data {
    std::string written_by;
    std::string written_as;
    bool is_new = false;
    bool is_overwritten = false;
    bool is_synced = true;
    bool is_emptied = false;  // Its old content is gone, and it has no new one yet.
  };
  struct File {
    std::string named_by;
    Data data;  // This field and the next two are from just before the power loss.
    std::optional<sim::FileBytes> content;
    const void* identity = nullptr;  // Only compared: the power loss may free it.
  };

  void after_write(const packaged::FileCall& call);
  void move_below(const std::string& from, const std::string& to, const std::string& caller);
  const sim::FileBytes* content_of(const std::string& path) const;
  Data& data_of(const std::string& path);
  std::string shown(const std::string& path) const;
  std::string describe_loss(const std::string& path, const File& file) const;

  const sim::SimDisk& disk_;
  const std::string prefix_;
  std::map<std::string, File> files_;    // By absolute path.
  std::map<std::uintptr_t, Data> data_;  // By identity, which links and renames keep.
  std::string last_path_;
  std::string last_change_;
};

// A diagnosis adds syncs to the command, to see whether they would help.
struct AddedSyncs {
  bool of_files = false;        // After each write.
  bool of_directories = false;  // After each change of a name.
  std::string only_file = {};   // An absolute path. If it is set, no other file is synced.
};

class PowerLoss {
 public:
  // The references outlive this object.
  PowerLoss(Deployment& deployment, sim::Machine& machine, scenarios::Chances& chances,
            const std::string& folder, AddedSyncs syncs);

  // Called in the fiber of the command's thread, which it may suspend.
  void on_file_call(const packaged::FileCall& call, bool is_after,
                    const CommandProcesses::Known& process);
  void on_printed_lines();
  // These are called outside any fiber, the first of them twice a second.
  void on_time_passing();
  void on_exit();
  // Lets time pass, if the power is to fail after the exit. Returns false if the run has failed.
  bool strike_if_postponed();

  // Returns "before fsync data.log", for example. It is empty while the power has not failed.
  const std::string& moment() const { return moment_; }
  const std::vector<FileLoss>& losses() const { return losses_; }
  bool has_changed_files() const { return has_changed_files_; }

 private:
  struct Visits {
    sim::ChoiceStream* stream = nullptr;
    std::uint32_t count = 0;
  };

  void visit(const std::string& place, scenarios::Decision decision);
  void strike(std::string moment, scenarios::Decision decision);
  void choose_outcome(scenarios::Decision decision);
  void add_syncs(const packaged::FileCall& call);

  scenarios::RunContext& context_;
  const System& system_;
  sim::Machine& machine_;
  scenarios::Chances& chances_;
  const AddedSyncs syncs_;
  FileHistory history_;
  bool is_planned_ = false;
  std::uint32_t first_visit_per_million_ = 0;
  std::map<std::string, Visits> sites_;
  std::map<std::string, std::uint32_t> calls_by_file_;
  bool has_changed_files_ = false;
  std::uint32_t lines_since_call_ = 0;
  bool has_only_changed_caches_ = true;
  sim::TrueTime last_call_at_;
  std::size_t idle_points_ = 0;  // Since the last call.
  std::optional<scenarios::Decision> postponed_;
  std::string moment_;
  std::vector<FileLoss> losses_;
};

}  // namespace keelson::programs
