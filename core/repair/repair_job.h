// RepairJob: runs the repair pass (core/aws/repair_pass.h) on the leader of the default group,
// whenever one is due (core/recovery/repairs.h). A pass that fails begins again.
//
// Until a pass has ended, the rows may call garbage what is still in use. So the collectors work
// through CollectorStore, which refuses them meanwhile.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/aws/repair_pass.h"
#include "core/recovery/losses.h"

namespace keelson {

class RepairJob {
 public:
  struct Options {
    Duration interval;   // Between two looks at whether a pass is due.
    Duration step_time;  // For each call of the store.
  };

  // The references outlive this object.
  RepairJob(Env& env, Options options, kv::Coordinator& coordinator, kv::Store& store,
            recovery::Repairs& repairs, recovery::Losses& losses)
      : env_(env),
        options_(options),
        coordinator_(coordinator),
        store_(store),
        repairs_(repairs),
        losses_(losses),
        fibers_(env.scheduler) {}

  void start();
  void stop() { fibers_.stop(); }

 private:
  Result<void> repair_if_due();
  Result<void> run_pass(const recovery::RepairOrder& order);
  Result<void> remove_mirrors(const recovery::RepairOrder& order, const kv::ShardMap& map);
  // False if the shard map is known to be the one that the groups were recovered with.
  Result<bool> may_have_moved(const recovery::RepairOrder& order, const kv::ShardMap& map);
  Result<std::map<GroupId, kv::Gaps>> read_gaps(const recovery::RepairOrder& order,
                                                const kv::ShardMap& map);
  Result<Deadline> next_step(const recovery::RepairOrder& order) const;
  Result<void> report(recovery::Finding finding, Deadline deadline);

  Env& env_;
  const Options options_;
  kv::Coordinator& coordinator_;
  kv::Store& store_;
  recovery::Repairs& repairs_;
  recovery::Losses& losses_;
  std::set<std::string> reported_;  // The findings that this attempt has stored.
  std::string last_failure_;
  // The version of the shard map when this node first tried the pass that is due. A second
  // recovery of a group would hide the moves since the first.
  std::optional<std::uint64_t> map_of_first_attempt_;
  TaskGroup fibers_;
};

// Fails with unavailable while a repair is due. Reads fail, too: a collector then gives up its
// pass, and does not act after the repair on what it read before.
class CollectorStore : public kv::Store {
 public:
  // The references outlive this object.
  CollectorStore(kv::Store& store, recovery::Repairs& repairs) : store_(store), repairs_(repairs) {}

  Result<kv::BatchOutcome> execute(kv::Batch batch, Deadline deadline) override;
  Result<std::vector<std::optional<kv::VersionedValue>>> get(std::vector<Bytes> keys,
                                                             Deadline deadline) override;
  Result<kv::ScanReply> scan(kv::ScanRequest request, Deadline deadline) override;
  kv::Timestamp now() override { return store_.now(); }
  void set_write_listener(kv::WriteListener* listener) override {
    store_.set_write_listener(listener);
  }
  bool hears_of(BytesView key) const override { return store_.hears_of(key); }

 private:
  template <typename Call>
  auto unless_repair_is_due(Deadline deadline, const Call& call) -> decltype(call());

  kv::Store& store_;
  recovery::Repairs& repairs_;
};

}  // namespace keelson
