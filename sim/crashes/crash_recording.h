// What crash points are made from: a disk that keeps what it held before, during and after each
// operation of a script. Used by sim/crashes/crash_points.cc only.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/runtime/scheduler.h"
#include "sim/crashes/crash_points.h"
#include "sim/disk/tree_disk.h"

namespace keelson::sim {

// A disk between two events: an operation begins, or has ended.
struct CrashState {
  // The `number`th change of a file or directory, as FileImage::change_count() has it.
  struct Change {
    std::size_t operation = 0;
    Entry image;
    std::uint64_t number = 0;
  };
  DiskTree disk;
  std::vector<Change> pending;
};

struct CrashMoment {
  std::string where;  // These are as in CrashPoint.
  std::uint64_t ended = 0;
  std::uint64_t begun = 0;
  std::size_t notes = 0;
  std::shared_ptr<const CrashState> state;
};

class CrashRecording final : public CrashJournal, public TreeDisk {
 public:
  // Begins with what is durable.
  explicit CrashRecording(const DiskContent& initial);
  // REQUIRED before a fiber of this scheduler uses the disk.
  void runs_on(Scheduler& scheduler) { scheduler_ = &scheduler; }

  void note(std::string text) override;
  std::uint64_t operations() const override { return operations_.size(); }

  const std::string& operation(std::size_t number) const { return operations_[number].text; }
  const std::vector<CrashMoment>& moments() const { return moments_; }
  const std::vector<std::string>& notes() const { return notes_; }

 private:
  struct Operation {
    std::string text;
    bool has_ended = false;
  };
  void on_changed(const std::string& operation, const std::vector<Entry>& images) override;
  Result<void> sync(const std::string& operation, const Entry& image) override;
  void begin(const std::string& operation);
  void end(std::size_t operation);
  void keep_moment(std::string where);
  void keep_state();

  Scheduler* scheduler_ = nullptr;
  std::vector<CrashState::Change> pending_;
  std::shared_ptr<const CrashState> state_;
  std::vector<Operation> operations_;
  std::vector<CrashMoment> moments_;
  std::vector<std::string> notes_;
};

}  // namespace keelson::sim
