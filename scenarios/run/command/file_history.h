// FileHistory: remembers the last calls on each file, to say what a power loss has done to it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/disk/sim_disk.h"
#include "sim/kernel/caller.h"

namespace keelson::programs {

struct FileLoss {
  std::string path;        // As people read it.
  std::string written_as;  // Its absolute path when it was last written.
  std::string sentence;
  bool is_overwritten = false;  // Its old content was changed in place.
};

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

}  // namespace keelson::programs
