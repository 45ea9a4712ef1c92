// AuditFile: keeps a node's audit records across its restarts, in the data directory.
//
// Each line of "audit.jsonl" is one record in JSON. A file of kBytesMax replaces "audit.old.jsonl".
// A line that a loss of power has torn is left out. Nothing else in the node depends on the files.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "admin/audit/audit_trail.h"
#include "core/runtime/env.h"
#include "core/runtime/timed_lock.h"

namespace keelson::admin {

class AuditFile {
 public:
  static constexpr std::uint64_t kBytesMax = 4 << 20;
  // An operator's orders must work beside a disk that hangs.
  static constexpr Duration kPatience = std::chrono::seconds(1);

  // `env` outlives this object. It leaves the last `reserve_bytes` of the disk to the log.
  AuditFile(Env& env, std::uint64_t reserve_bytes)
      : env_(env), reserve_bytes_(reserve_bytes), writing_(env.scheduler) {}

  // Both suspend. The oldest record comes first, and a file that cannot be read has none.
  std::vector<AuditRecord> read();
  // The record is durable on return. Errors: those of the disk.
  Result<void> append(const AuditRecord& record);

 private:
  Result<Bytes> text_of(const char* name);
  Result<void> write(BytesView line, Deadline deadline);

  Env& env_;
  const std::uint64_t reserve_bytes_;
  bool has_synced_name_ = false;
  TimedLock writing_;
};

}  // namespace keelson::admin
