// Ext4Comparison: finds where a power loss on a harsher file system has done what ext4 cannot do,
// so that a report can say so. Ext4 tells it what its journal would hold. It serves one power loss.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/disk/disk_image.h"

namespace keelson::sim {

class Ext4Comparison final : public LossWatcher {
 public:
  // What a record of the journal makes durable of one inode.
  struct Coverage {
    std::uint64_t inode = 0;
    std::uint64_t changes = 0;  // All before this number.
    std::uint64_t resizes = 0;  // The resizes before this number.
  };

  void note_committed(const Coverage& coverage);
  // At the power loss, each call adds the next record.
  void note_uncommitted(const std::vector<Coverage>& record);

  void on_names(const DirectoryImage& directory, std::uint64_t number, const std::string& path,
                bool is_lost) override;
  void on_file(const FileImage& file, const std::string& path, const Survivors& survivors) override;

  // Returns a sentence about the first thing that ext4 does not do.
  std::optional<std::string> finding();

 private:
  struct Uncommitted {
    Coverage coverage;
    std::size_t position = 0;
  };
  struct Operation {
    std::size_t position = 0;
    std::string path;
  };

  bool is_committed(std::uint64_t inode, std::uint64_t number, bool is_resize) const;
  // Returns the place in the journal of the first record that covers this change.
  std::optional<std::size_t> position_of(std::uint64_t inode, std::uint64_t number,
                                         bool is_resize) const;
  void note_loss(std::optional<std::size_t> position, const std::string& path);
  void find(std::string sentence);

  std::map<std::uint64_t, Coverage> committed_;  // By inode.

  std::map<std::uint64_t, std::vector<Uncommitted>> uncommitted_;  // By inode.
  std::size_t records_ = 0;
  std::optional<Operation> first_lost_;
  std::optional<Operation> last_kept_;
  std::optional<std::string> found_;
};

}  // namespace keelson::sim
