// Faults that begin at a step of a node: at an access to a file, a batch, or a line of its log.
// Faults at random times seldom meet the steps that a node takes only once or twice in a run.
#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <map>

#include "scenarios/node/storms/parts/adders.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

// StepAim: chooses steps by their kind, so that a rare kind is struck as often as a frequent one.
class StepAim {
 public:
  // A kind becomes a target with this probability, at first and after each hit.
  StepAim(sim::ChoiceStream& chance, std::uint32_t per_million)
      : chance_(chance), per_million_(per_million) {}

  bool hits(const std::string& kind) {
    const auto [steps_left, is_new] = steps_left_.try_emplace(kind);
    if (is_new) steps_left->second = draw();
    if (steps_left->second == 0 || --steps_left->second > 0) return false;
    steps_left->second = draw();
    return true;
  }

 private:
  // Returns which of the next steps is struck, from 1. With 0 none is.
  std::uint64_t draw() {
    chance_.begin_item();
    if (!chance_.chance(per_million_)) return 0;
    const std::uint64_t least = std::uint64_t{1} << chance_.choose_weighted({8, 4, 3, 2, 2, 1, 1});
    return least + chance_.choose(least);
  }

  sim::ChoiceStream& chance_;
  const std::uint32_t per_million_;
  std::map<std::string, std::uint64_t> steps_left_;
};

// Files that differ only in their numbers, which may be hexadecimal, are of one kind.
std::string kind_of_access(sim::DiskOperation operation, std::string path) {
  std::erase_if(path, [](char each) { return std::isxdigit(each) != 0; });
  return fmt::format("{} {}", static_cast<int>(operation), path);
}

bool is_allowed(const Storm& storm, FaultKind kind, std::size_t nodes) {
  return storm.options().profile.on_per_thousand[static_cast<std::size_t>(kind)] > 0 &&
         nodes >= nodes_needed(kind);
}

// Any file that a node opens may give an error, also the small ones that it seldom writes.
class FileErrors : public DrawnEpisode {
 public:
  explicit FileErrors(StormDraft& draft) : DrawnEpisode(draft, "file-errors") {
    for (std::size_t node = 0; node < size(); ++node) {
      cluster_.machine(node + 1).disk().watch_accesses(
          std::bind_front(&FileErrors::before_access, this, node));
    }
  }

 private:
  static constexpr int kErrorsMax = 6;

  void before_access(std::size_t node, sim::DiskOperation operation, const std::string& path) {
    const FaultKind kind = operation == sim::DiskOperation::read    ? FaultKind::read_error
                           : operation == sim::DiskOperation::write ? FaultKind::write_error
                                                                    : FaultKind::sync_error;
    if (errors_ == kErrorsMax || !storm_.is_raging() || !is_allowed(storm_, kind, size())) return;
    // Random faults strike the log and the state already, and each start reads many files.
    const bool is_usual = path.starts_with("wal/0") || path.starts_with("state/state.db") ||
                          kind == FaultKind::read_error;
    if (!(is_usual ? usual_ : others_).hits(kind_of_access(operation, path))) return;
    ++errors_;
    if (!is_usual) reached("file errors: a small or rare file was not written");
    storm_.nemesis().strike({.kind = kind, .targets = {node}, .place = path});
  }

  StepAim usual_{chance_, 60'000};
  StepAim others_{chance_, 350'000};
  int errors_ = 0;
};

// Each fault outlasts the patience of some clients, which then go on at other nodes.
class StepFaults : public DrawnEpisode {
 public:
  explicit StepFaults(StormDraft& draft) : DrawnEpisode(draft, "step-faults") {
    draft.flags.emplace_back([this](NodeConfig& config) {
      config.batch_hook = std::bind_front(&StepFaults::around_batch, this, config.batch_hook);
    });
    cluster_.watch_logs([this](std::size_t number, std::string_view component) {
      if (may_strike() && lines_.hits(std::string(component))) strike_soon(number);
    });
  }

 private:
  static constexpr int kFaultsMax = 3;

  bool may_strike() const { return faults_ < kFaultsMax && storm_.is_raging(); }

  // The storm goes on until the fault has ended, and clients have met what it has left.
  Duration begin_fault() {
    ++faults_;
    chance_.begin_item();
    const Duration span = milliseconds(pick<int>(chance_, {1100, 1600, 2600, 4100}));
    storm_.prolong(span + milliseconds(300));
    return span;
  }

  Result<kv::BatchOutcome> around_batch(
      const kv::BatchHook& next, Scheduler& scheduler, kv::Batch batch,
      const std::function<Result<kv::BatchOutcome>(kv::Batch)>& execute) {
    const SourceLine site = batch.conditions.empty() ? SourceLine() : batch.conditions.back().site;
    const std::string kind =
        batch.conditions.empty() ? "" : fmt::format("{}:{}", site.file, site.line);
    if (may_strike() && batches_.hits("before " + kind)) stall(scheduler);
    auto outcome = next(scheduler, std::move(batch), execute);
    if (may_strike() && batches_.hits("after " + kind)) stall(scheduler);
    return outcome;
  }

  // Either the whole node suffers a fault, or only this request waits, as behind a slow call.
  void stall(Scheduler& scheduler) {
    const std::size_t number = cluster_.number_of(*world().running());
    if (number == 0) return;
    chance_.begin_item();
    if (chance_.chance(400'000)) {
      strike_soon(number);
      return scheduler.sleep_for(std::chrono::microseconds(1));
    }
    const Duration span = begin_fault();
    reached("step faults: a request stalled at a batch");
    world().trace().remark(fmt::format("n{} stalls at a batch for {}", number, say(span)));
    for (const sim::TrueTime end = now() + span; now() < end && storm_.is_raging();)
      scheduler.sleep_for(milliseconds(50));
  }

  // The fault begins as soon as the node's fibers wait.
  void strike_soon(std::size_t number) {
    using enum FaultKind;
    chance_.begin_item();
    const FaultKind kind = pick(chance_, {pause, isolate, crash, kill, stuck_disk, cut_clients});
    if (!is_allowed(storm_, kind, size())) return;
    const FaultAction fault{.kind = kind, .duration = begin_fault(), .targets = {number - 1}};
    reached("step faults: a fault began at a step");
    after({}, [this, fault] { storm_.nemesis().strike(fault); });
  }

  StepAim batches_{stream("storm/step-faults/batches"), 150'000};
  StepAim lines_{stream("storm/step-faults/lines"), 150'000};
  int faults_ = 0;
};

}  // namespace

void add_file_errors(StormDraft& draft) {
  draft.add_episode<FileErrors>();
}

void add_step_faults(StormDraft& draft) {
  draft.add_episode<StepFaults>();
}

}  // namespace keelson::scenarios
