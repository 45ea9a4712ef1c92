// Repairs: whether a repair pass (core/repair/repair_job.h) is due, and what the last one found.
//
// A pass is due if a group is in a later epoch than the last pass knew of, or if it was asked for.
// Every node hears of an epoch before it gets an answer from the recovered group (epochs.h). So no
// collector can act on that group's rows and still believe that no pass is due.
//
// The rows lie in the default group:
//   0 "ua"                     a pass was asked for: by a restore, or by an operator. Its value
//                              is RepairOrder::discarded
//   0 "ud"                     the epochs that the last pass knew of; its version is when it ended
//   0 "uf" kind name what item a Finding
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/coordinator/rare_rows.h"
#include "core/recovery/epochs.h"

namespace keelson::recovery {

struct Finding {
  std::string kind;  // For example "bucket".
  std::string name;
  std::string what;  // For programs, for example "object_lost".
  std::string item;  // An object, an index or another part. It may be empty.
  std::string text;  // For people.
  bool is_loss = false;
};

// Says what a pass has to repair.
struct RepairOrder {
  std::map<GroupId, raft::Epoch> epochs;
  std::set<GroupId> recovered = {};           // Since the last pass.
  std::optional<std::uint64_t> request = {};  // The version of the row that asks for a pass.
  std::uint64_t last_end = 0;
  std::string discarded = {};  // The id of a table or queue without a record, which is to go.

  bool operator==(const RepairOrder&) const = default;
  bool is_due() const { return request || !recovered.empty(); }
  bool is_in_doubt(GroupId group) const { return request || recovered.contains(group); }
};

struct RepairReport {
  enum class State : std::uint8_t { none, due, done };
  State state = State::none;
  std::vector<Finding> findings = {};  // Those of the pass that is due, or else of the last one.
};

// Returns the finding that this row of the default group holds, if it is such a row and readable.
std::optional<Finding> finding_in(BytesView key, BytesView value);

// Returns an entry for the default group's log that asks for a pass. It is for tools that write a
// data directory. REQUIRES: `at` is after the stamps of all earlier entries.
Bytes repair_request_entry(kv::Timestamp at);

// All functions with a deadline ask the default group. Errors: timed_out, unavailable, corrupt.
class Repairs {
 public:
  // The references outlive this object.
  Repairs(RandomSource& random, const Epochs& epochs, kv::StateStore& state,
          kv::GroupClient& client);

  Result<void> request(Deadline deadline, const std::string& discarded = {});
  Result<RepairReport> report(Deadline deadline);

  // True if this node has seen that no pass is due, and has heard of no reason for one since.
  bool is_clear() const { return cleared_ == epochs_.known(); }
  // Looks for a request in this node's replica. It may suspend, but sends no message.
  void notice_request();
  Result<RepairOrder> read_order(Deadline deadline);
  const std::map<GroupId, raft::Epoch>& epochs() const { return epochs_.known(); }

  // --- for the node that runs the pass ---

  // Drops the findings of earlier passes. Those of an interrupted attempt stay.
  Result<void> begin(const RepairOrder& order, Deadline deadline);
  Result<void> add(const Finding& finding, Deadline deadline);
  // Notes that this node has repaired all rows that collectors go by, so its collectors may run.
  void release_collectors(const RepairOrder& order) { released_ = order; }
  bool are_collectors_released(const RepairOrder& order) const {
    return released_ == order && order.epochs == epochs();
  }
  // True if the rows that collectors read were repaired after the last recovery that is known.
  bool has_repaired_epochs() const {
    return is_clear() || (released_ && released_->epochs == epochs());
  }
  // Does nothing if another pass was asked for meanwhile.
  Result<void> finish(const RepairOrder& order, Deadline deadline);

 private:
  Result<std::vector<kv::Row>> read_findings(Deadline deadline);
  Result<void> write(kv::Batch batch, Deadline deadline);

  RandomSource& random_;
  const Epochs& epochs_;
  kv::GroupClient& client_;
  kv::RareRows requests_;
  std::optional<RepairOrder> released_;
  std::optional<std::map<GroupId, raft::Epoch>> cleared_;  // No pass was due with these epochs.
};

}  // namespace keelson::recovery
