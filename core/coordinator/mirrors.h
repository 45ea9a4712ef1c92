// Mirrors: copies, in other groups, of rows that nearly every request checks and few change, such
// as the record of a bucket. With them a put to a bucket that lies in several groups is one entry
// of one log, and a get asks one leader.
//
// A mirror is a row of its group's own. Its key states a fact, such as "that row has version 7", so
// a batch needs only the condition that the mirror exists. A list beside the mirrored rows names
// all their mirrors. Two rules keep every mirror true:
//   * It is added by a transaction that checks the fact and extends the list.
//   * A batch that changes a mirrored row removes the list and all mirrors in the same transaction.
// A missing mirror says nothing: the request then asks all groups, and the mirror is added later.
#pragma once

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "core/coordinator/coordinator_options.h"
#include "core/kv/store.h"
#include "core/runtime/env.h"
#include "core/runtime/task_group.h"

namespace keelson::kv {

class Coordinator;

// Returns the group that has this mirror, or nothing for any other key.
std::optional<GroupId> group_of_mirror(BytesView key);
// Returns the key of the row that a mirror is about. REQUIRES: `mirror` is the key of a mirror.
BytesView row_of_mirror(BytesView mirror);

class Mirrors {
 public:
  using Values = std::vector<std::optional<VersionedValue>>;

  // The references outlive this object.
  Mirrors(Env& env, const CoordinatorOptions& options, Coordinator& coordinator)
      : env_(env), options_(options), coordinator_(coordinator), fibers_(env.scheduler) {}

  void stop() { fibers_.stop(); }

  bool is_mirrored_row_changed(const Batch& batch) const;
  // Executes such a batch, and removes the mirrors with it. Errors: those of Store::execute().
  Result<BatchOutcome> execute_and_remove(Batch batch, Deadline deadline);

  // These two take a call whose keys are in several groups, and let one group answer it. They
  // return nothing if mirrors do not help; nothing has changed then. Errors: those of
  // GroupClient::ask().
  Result<std::optional<BatchOutcome>> try_execute(const Batch& batch, Deadline deadline);
  Result<std::optional<Values>> try_get(const std::vector<Bytes>& keys, Deadline deadline);

 private:
  struct List {
    Condition unchanged;
    std::set<Bytes> mirrors = {};
  };

  static Result<List> decode_list(const Bytes& key, const std::optional<VersionedValue>& row);
  Bytes list_of(BytesView key) const;
  bool is_mirrored_into(GroupId group, BytesView key) const;
  Bytes mirror_of_value(GroupId group, BytesView key) const;
  Bytes mirror_of(GroupId group, const Condition& fact) const;
  void add_later(GroupId group, std::vector<Bytes> keys);
  Result<void> add(GroupId group, std::vector<Bytes> keys, Deadline deadline);

  Env& env_;
  const CoordinatorOptions& options_;
  Coordinator& coordinator_;
  std::set<std::pair<GroupId, Bytes>> adding_;  // Has the group and the list of each add().
  TaskGroup fibers_;
};

}  // namespace keelson::kv
