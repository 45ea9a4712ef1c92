// The parts that say what the cluster is like.
#include "scenarios/node/clients/s3_signing.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

void add_one_voter(StormDraft& draft) {
  draft.options.nodes = 1;
}

void add_two_voters(StormDraft& draft) {
  draft.options.nodes = 2;
}

void add_four_voters(StormDraft& draft) {
  draft.options.nodes = 4;
}

void add_five_voters(StormDraft& draft) {
  draft.options.nodes = 5;
}

void add_placement(StormDraft& draft) {
  draft.options.spread = StormOptions::Spread::placement;
}

void add_two_cores(StormDraft& draft) {
  draft.options.spread = StormOptions::Spread::two_cores;
}

void add_three_groups(StormDraft& draft) {
  draft.options.groups = 3;
}

void add_many_groups(StormDraft& draft) {
  draft.options.groups = 6;
}

void add_shared_port(StormDraft& draft) {
  draft.access.uses_shared_port = true;
  draft.configure(
      [](NodeConfig& config) { config.shared_listen = Cluster::address(1, kSharedPort); });
}

void add_keys(StormDraft& draft) {
  const S3Keys root{kRootKey, "the secret of root"};
  draft.access.keys = root;
  draft.configure(
      [root](NodeConfig& config) { config.credentials.add(root.access_key, root.secret_key); });
}

void add_mixed_versions(StormDraft& draft) {
  draft.options.has_old_nodes = true;
  // A node that goes back could not apply the moves that are already in its log.
  draft.options.versions_change = !draft.has("shard_moves");
}

// Bodies of some hundred bytes lie in several chunks, and unused ones are collected within the run.
void add_small_chunks(StormDraft& draft) {
  draft.configure([](NodeConfig& config) {
    config.s3_inline_bytes_max = 16;
    config.s3_chunk_bytes = 64;
    config.s3_worker_bytes_least = 32;
    config.s3_part_bytes_min = 32;
    config.s3_collect_interval = std::chrono::milliseconds(300);
    config.s3_collect_grace = config.request_timeout;
  });
}

// The store may fail any batch, before or after it has taken effect. Faults of machines seldom hit
// the few batches of a job.
void add_failed_batches(StormDraft& draft) {
  sim::ChoiceStream& chance = draft.stream("failed batches");
  const auto per_million = pick<std::uint32_t>(chance, {20'000, 80'000});
  draft.configure([&draft, &chance, per_million](NodeConfig& config) {
    config.batch_hook = [&draft, &chance, per_million, held = config.batch_hook](
                            Scheduler& scheduler, kv::Batch batch,
                            const auto& execute) -> Result<kv::BatchOutcome> {
      if (!draft.made_storm->is_raging() || !chance.chance(per_million)) {
        return held(scheduler, std::move(batch), execute);
      }
      draft.context.report.reached("all protocols: the store failed a batch");
      if (chance.choose(2) == 0) return Error{ErrorCode::unavailable, "a fault of the storm"};
      (void)held(scheduler, std::move(batch), execute);
      return Error{ErrorCode::timed_out, "a fault of the storm"};
    };
  });
}

}  // namespace keelson::scenarios
