#include "scenarios/node/storms/damage/last_copy.h"

#include <fmt/format.h>

#include "scenarios/node/storms/damage/damaged_cluster.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

namespace {

using sim::pick;
using std::chrono::milliseconds;
using std::chrono::seconds;

// Objects of 1,000 bytes and more are large values, and smaller ones lie in the database's pages.
NodeConfig config_for_damage(sim::ChoiceStream& chance, std::size_t nodes, std::size_t groups) {
  NodeConfig config = scenario_config(nodes, groups);
  config.body_bytes_least = 1000;
  config.s3_inline_bytes_max = 500;
  config.wal_segment_bytes = 8 << 10;
  config.wal_preallocate_bytes = 0;
  config.snapshot_chunk_bytes = pick<std::size_t>(chance, {4 << 10, 700});
  config.scrub_interval = milliseconds(pick<int>(chance, {0, 500}));
  return config;
}

std::string numbered_object(std::size_t number) {
  return fmt::format("object-{:02}", number);
}

// Flips a bit in a leaf of the table or of its index that has the object, and returns the page. The
// bucket's own rows are spared, since they decide about all objects.
Bytes damage_page(sim::SimDisk& disk, sim::ChoiceStream& chance, const std::string& object) {
  constexpr std::size_t kPage = 4096;
  constexpr char kLeafOfTable = 13;
  constexpr char kLeafOfIndex = 10;
  const char kind = chance.chance(300'000) ? kLeafOfIndex : kLeafOfTable;
  const Bytes file = disk.read_visible("state/state.db").value_or(Bytes());
  for (auto at = file.find(object); at != Bytes::npos; at = file.find(object, at + 1)) {
    Bytes page = file.substr(at / kPage * kPage, kPage);
    const bool has_bucket = kind == kLeafOfTable && page.find("s3/bucket") != Bytes::npos;
    if (page[0] != kind || has_bucket) continue;
    if (disk.harm_at(sim::HarmKind::flipped_bits, "state/state.db", at, 1)) return page;
  }
  return {};
}

// The -wal file begins anew, so that the objects' pages are read from the database file.
void write_pages_back(DamagedCluster& cluster) {
  cluster.compact();
  cluster.put("the-last", 100);
  cluster.compact();
}

// n3 returns with little space to a snapshot that may not fit, or that its peers cannot read to the
// end. Then they are lost.
void keep_last_copy(RunContext& context) {
  sim::ChoiceStream& chance = context.choices.stream("last_copy/script");
  NodeConfig config = config_for_damage(chance, 3, 1);
  config.disk_reserve_bytes = 96 << 10;
  config.snapshot_chunk_bytes = 16 << 10;
  config.scrub_interval = {};
  constexpr std::size_t kBytes = 48 << 10;
  DamagedCluster cluster(context, config, /*restarts=*/true);
  std::set<std::string> owed;
  for (std::size_t i = 0; i < 8; ++i) {
    cluster.put(*owed.insert(fmt::format("old-{}", i)).first, kBytes);
  }
  cluster.compact();
  cluster.nodes().machine(3).kill();
  for (auto i = chance.choose(10); i > 0; --i) cluster.put(fmt::format("new-{}", i), kBytes);
  for (std::size_t i = 0; i < 24; ++i) cluster.put(numbered_object(i), 400);
  write_pages_back(cluster);
  if (chance.chance(300'000)) {
    for (const std::size_t peer : {1, 2}) damage_page(cluster.disk(peer), chance, "object-12");
  }
  cluster.disk(3).leave_free((60 + chance.choose(240)) << 10);
  cluster.start();
  if (chance.chance(150'000)) cluster.disk(3).leave_free(0);  // Another program fills the disk.
  if (!context.run_for(seconds(2))) return;
  for (const std::size_t peer : {1, 2}) cluster.nodes().machine(peer).kill();
  cluster.disk(3).set_capacity(std::nullopt);
  std::vector<kv::KeyRange> ranges;
  if (context.run_for(milliseconds(600)) && !cluster.recover(3, {NodeId(1), NodeId(2)}, ranges)) {
    context.fail("damage", "the recovery failed");
  }
  cluster.read_all(owed, "NoSuch");
}

}  // namespace

Scenario last_copy() {
  return {.name = "last_copy",
          .promise = "A follower gives up its state only for a snapshot that is readable and fits.",
          .must_reach = {"raft: a snapshot could not fit",
                         "raft: state dropped to make room for a snapshot"},
          .run = keep_last_copy};
}

}  // namespace keelson::scenarios
