// Janitor: frees the space of what no client can see any more: bodies of objects that were
// deleted or overwritten, parts that were replaced, aborted or not asked for, uploads whose client
// went away in the middle, what is left of deleted buckets.
//
// It marks and sweeps. A blob to which none of its owners refers, a version of an object or a part
// of an open upload, is condemned; nothing can come to refer to it from then on (blobs.h,
// blobs.h). Its chunks are removed with the next pass, `reader_grace` later, unless a client
// still reads the object that was deleted: the reader says so in the record (BlobSource). Only a
// blob that nobody has referred to yet waits for `writer_grace`, because its upload may be under
// way; a writer that knows that it has failed condemns its blob itself (give_up()).
//
// Times are those of wall clocks that may disagree: what that can cost is a writer that must begin
// again, or a reader whose answer breaks off; nobody ever gets wrong octets. The node that leads
// the default group does it. That two may believe to be the one is harmless: every change is on
// condition that the record is still as it was when it was judged. Everything that the janitor
// writes frees space, so that full disks take it.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/aws/bulk_removal.h"
#include "core/aws/job_health.h"
#include "core/kv/store.h"
#include "core/runtime/task_group.h"
#include "core/s3/store/blobs.h"
#include "core/s3/store/call.h"

namespace keelson::api::s3 {

// For metrics and tests.
struct JanitorCounts {
  std::uint64_t passes = 0;  // That came to their end.
  std::uint64_t condemned = 0;
  std::uint64_t collected = 0;  // Blobs.
};

class Janitor {
 public:
  // What `context` refers to, and `leadership`, outlive this object.
  Janitor(const Context& context, const kv::Leadership& leadership, JanitorOptions options);

  void start();
  void stop() { fibers_.stop(); }

  // One pass over all buckets. Suspends. Errors: those of the store; the rest is for the next pass.
  Outcome<void> collect();

  const JanitorCounts& counts() const { return counts_; }
  const JobHealth& health() const { return health_; }

 private:
  struct Blob {
    Bytes id;
    BlobRecord record;
    std::uint64_t version = 0;
  };

  Duration pause_after(Duration pass) const;
  Outcome<void> collect_blobs(const std::string& bucket);
  Outcome<void> collect_page(const std::string& bucket, const std::vector<kv::ScannedRow>& rows);
  Outcome<void> judge_owners(const std::string& bucket, std::vector<Blob> blobs);
  Outcome<void> condemn(const std::string& bucket, std::vector<Blob> blobs);
  Outcome<std::size_t> replace_records(const std::string& bucket, const std::vector<Blob>& blobs);
  Outcome<void> remove(const std::string& bucket, const std::vector<Blob>& blobs);
  Outcome<void> collect_uploads(const std::string& bucket);
  Outcome<void> collect_parts(const std::string& bucket);
  Outcome<void> collect_completed(const std::string& bucket);
  Outcome<void> forget_bucket(const std::string& bucket, std::uint64_t version);

  // Calls visit(row) -> Outcome<void> for every row of the range.
  template <typename Visit>
  Outcome<void> for_each_row(kv::KeyRange range, const Visit& visit);
  // Does the same for each page of rows.
  template <typename Visit>
  Outcome<void> for_each_page(kv::KeyRange range, const Visit& visit);
  // Removes the rows for which is_garbage(row) -> Outcome<bool> says so.
  template <typename IsGarbage>
  Outcome<void> remove_rows_if(kv::KeyRange range, const IsGarbage& is_garbage);
  Outcome<std::size_t> execute(IndependentChanges& changes);
  bool is_over(std::int64_t since_ms, Duration span) const;
  Deadline deadline() const { return Deadline::in(context_.clock, options_.step_time); }

  const Context context_;
  const kv::Leadership& leadership_;
  const JanitorOptions options_;
  JanitorCounts counts_;
  bool has_condemned_ = false;  // The last pass has left some for the next.
  std::size_t calls_at_once_ = kBatchesAtOnce;
  // The last pass has seen this many chunks, and this many of them were garbage.
  std::uint64_t chunks_seen_ = 0;
  std::uint64_t garbage_seen_ = 0;
  JobHealth health_;
  TaskGroup fibers_;
};

}  // namespace keelson::api::s3
