// Rollback: what a node does when it learns that its disk has gone back to an earlier state
// (core/transport/peer_marks.h), or that its log has lost its end.
//
// It has forgotten votes and acknowledgements, as if it had lost the disk. So its data directory
// takes a new incarnation, which no group counts until a leader has admitted it
// (core/raft/admission.cc). It keeps its data: that saves a snapshot, and if all machines were
// restored, a recovery needs it. The file ROLLBACK keeps the date for operators.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "core/runtime/task_group.h"
#include "core/storage/data_directory.h"

namespace keelson {

class Rollback {
 public:
  static constexpr const char* kPath = "ROLLBACK";

  // `env` outlives this object.
  explicit Rollback(Env& env) : env_(env), fiber_(env.scheduler) {}

  // Reads the date of an earlier rollback. Errors: io_error (a read error that may pass).
  Result<void> open(Deadline deadline);
  // Stores `identity` with a new incarnation, however long that takes, and then calls `on_renewed`.
  // `prepare` must succeed before that; it may suspend. This call never suspends.
  void renew(NodeId witness, storage::Identity identity,
             std::function<void(Incarnation)> on_renewed,
             std::function<Result<void>(Incarnation)> prepare = {});
  // Does the same at once, for a start that finds the end of its log gone.
  Result<void> renew_at_start(const Error& loss, storage::Identity identity);
  void stop() { fiber_.stop(); }

  // Returns when the last rollback was noticed, in milliseconds since 1970.
  std::optional<std::int64_t> noticed_ms() const { return noticed_ms_; }

 private:
  Result<void> store(const storage::Identity& identity, std::int64_t now_ms);

  Env& env_;
  std::optional<std::int64_t> noticed_ms_;
  TaskGroup fiber_;
};

}  // namespace keelson
