#include "scenarios/node/storms/damage/damage_storms.h"

#include <fmt/format.h>

#include "admin/backup/backup_format.h"
#include "core/node/state_replacement.h"
#include "core/s3/store/bucket_keys.h"
#include "scenarios/node/oracles/good_copies.h"
#include "scenarios/node/storms/damage/damaged_cluster.h"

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

class DamagedValues {
 public:
  explicit DamagedValues(RunContext& context)
      : context_(context),
        chance_(context.choices.stream("damaged_values/script")),
        size_(pick<std::size_t>(chance_, {3, 3, 3, 1})),
        groups_(1 + chance_.choose(2)),
        cluster_(context, config_for_damage(chance_, size_, groups_), /*restarts=*/false) {}

  void run() {
    for (std::size_t i = 0; i < 12; ++i) cluster_.put(numbered_object(i), kBytes);
    for (int round = 0; round < 2 && !context_.report.failed(); ++round) {
      cluster_.compact();
      const std::set<std::string> owed = damage_and_disturb();
      const std::set<std::string> lost = cluster_.read_all(owed, "no replica has a good copy");
      (void)context_.demand("damage", "a node did not get its vote back", seconds(10),
                            [&] { return cluster_.is_whole(); });
      check_backup(owed);
      for (const std::string& name : lost) {
        context_.report.reached("damage: a value had no good copy");
        if (chance_.chance(500'000)) cluster_.remove(name);
        cluster_.put(name, kBytes);
      }
    }
    cluster_.read_all(objects_with_copy(), "no replica has a good copy");
  }

 private:
  static constexpr std::size_t kBytes = 1504;

  // Returns the objects that still have a good copy.
  std::set<std::string> damage_and_disturb() {
    const std::size_t victim = 1 + chance_.choose(size_);
    const bool is_replaced = size_ > 1 && chance_.chance(400'000);
    const std::string favourite = cluster_.draw_object();
    for (std::size_t node = 1; node <= size_; ++node) {
      if (chance_.chance(700'000)) damage(node, favourite);
      for (auto left = chance_.choose(4); left > 0; --left) damage(node, cluster_.draw_object());
    }
    const bool all_lose_power = chance_.chance(200'000);
    for (std::size_t node = 1; node <= size_; ++node) {
      if (all_lose_power || (is_replaced && node == victim)) cluster_.nodes().machine(node).crash();
    }
    if (is_replaced) cluster_.disk(victim).wipe();
    std::set<std::string> owed = objects_with_copy();
    cluster_.start();
    (void)context_.run_for(milliseconds(chance_.choose(600)));
    return owed;
  }

  // It spares the log, because a node with a damaged log does not start.
  void damage(std::size_t node, const std::string& name) {
    using Kind = sim::HarmKind;
    const Bytes& body = cluster_.objects().at(name);
    const auto places = GoodCopies(cluster_.disk(node)).of(body, "wal/");
    const auto is_kept = [](const auto& place) { return place.path.starts_with("wal/kept-"); };
    if (!std::ranges::all_of(places, is_kept)) return;
    for (const GoodCopies::Place& place : places) {
      const std::uint64_t at = place.offset + chance_.choose(kBytes - 8);
      if (chance_.chance(100'000)) {
        cluster_.on(node, [&](Env& env, Node&) { cut_file(env.disk, place.path, at); });
        continue;
      }
      const auto kind =
          pick<Kind>(chance_, {Kind::flipped_bits, Kind::zeroed_sector, Kind::unreadable_sector});
      (void)cluster_.disk(node).harm_at(kind, place.path, at, 8);
    }
  }

  void cut_file(Disk& disk, const std::string& path, std::uint64_t size) {
    const auto file = disk.open(path, OpenMode::existing, Deadline::never());
    if (!file) return;
    CHECK(chance_.chance(500'000) ? disk.remove(path, Deadline::never())
                                  : (*file)->truncate(size, Deadline::never()));
  }

  std::set<std::string> objects_with_copy() {
    std::set<std::string> names;
    for (std::size_t node = 1; node <= size_; ++node) {
      const GoodCopies copies(cluster_.disk(node));
      for (const auto& [name, body] : cluster_.objects()) {
        if (!copies.of(body, "wal/").empty()) names.insert(name);
      }
    }
    return names;
  }

  void check_backup(const std::set<std::string>& owed) {
    const HttpResponse response =
        cluster_.ask({.target = "/admin/api/v1/cluster/backup"}, kAdminPort);
    admin::backup::Reader reader(nullptr);
    if (!reader.put(response.body) || !reader.finish()) {
      return context_.fail("damage", "no backup",
                           fmt::format("a backup got {} {:.200}", response.status, response.body));
    }
    std::set<std::string> named;
    for (const auto& [key, name] : reader.so_far().lost_values) named.insert(name);
    for (const auto& [name, body] : cluster_.objects()) {
      const bool is_named = named.contains("object data/" + name);
      const bool has_it = response.body.find(body) != Bytes::npos;
      if (has_it || (is_named && !owed.contains(name))) continue;
      context_.fail(
          "damage", "backup",
          fmt::format("a backup lacks {}, {}", name,
                      is_named ? "of which a disk had a good copy" : "and does not say so"));
    }
  }

  RunContext& context_;
  sim::ChoiceStream& chance_;
  const std::size_t size_;
  const std::size_t groups_;
  DamagedCluster cluster_;
};

class DamagedPages {
 public:
  explicit DamagedPages(RunContext& context)
      : context_(context),
        chance_(context.choices.stream("damaged_pages/script")),
        size_(pick<std::size_t>(chance_, {3, 3, 3, 1})),
        cluster_(context, draw_config(), /*restarts=*/true) {}

  void run() {
    // The bodies of the large objects must outlast the state that refers to them.
    for (std::size_t i = 0; i < 4; ++i) cluster_.put(fmt::format("large-{}", i), 1504);
    for (std::size_t i = 0; i < kObjects; ++i) cluster_.put(numbered_object(i), 400);
    write_pages_back(cluster_);
    cluster_.put("only-in-the-log", 400);
    const std::set<std::string> owed = damage();
    cluster_.start();
    const std::vector<kv::KeyRange> ranges = operate();
    for (const std::string& name : cluster_.read_all(owed, "NoSuchKey")) {
      context_.report.reached("damage: a row had no good copy");
      const Bytes key = api::s3::object_record_key(DamagedCluster::kBucket, name);
      if (std::ranges::none_of(ranges, [&](const auto& range) { return range.contains(key); })) {
        context_.fail("damage", "a silent loss", name + " is gone, and no recovery has listed it");
      }
    }
    cluster_.put("afterwards", 400);
  }

 private:
  static constexpr std::size_t kObjects = 40;

  NodeConfig draw_config() {
    NodeConfig config = config_for_damage(chance_, size_, 1 + chance_.choose(2));
    config.scrub_interval = milliseconds(400);
    return config;
  }

  // Returns the objects that some disk still has outside its damaged pages.
  std::set<std::string> damage() {
    const std::size_t other = size_ > 1 && chance_.chance(500'000) ? 1 + chance_.choose(size_) : 0;
    const std::string favourite = numbered_object(chance_.choose(kObjects));
    std::set<std::string> owed;
    for (std::size_t node = 1; node <= size_; ++node) {
      cluster_.nodes().machine(node).crash();
      if (node == other && chance_.chance(500'000)) {
        cluster_.disk(node).wipe();
        continue;
      }
      Bytes pages;
      for (auto left = node == other ? 0 : 1 + chance_.choose(2); left > 0; --left) {
        const bool is_own = chance_.chance(500'000);
        pages += damage_page(cluster_.disk(node), chance_,
                             is_own ? numbered_object(chance_.choose(kObjects)) : favourite);
      }
      has_healthy_node_ = has_healthy_node_ || node == other;
      for (const auto& [name, body] : cluster_.objects()) {
        if (pages.find(body) == Bytes::npos) owed.insert(name);
      }
    }
    return owed;
  }

  // An operator runs `recover` until all nodes have been well for two passes of the scrub.
  std::vector<kv::KeyRange> operate() {
    std::vector<kv::KeyRange> ranges;
    for (int step = 0, calm = 0; calm < 4 && context_.run_for(milliseconds(300)); ++step) {
      if (step == 50) context_.fail("damage", "the nodes did not become well");
      calm = is_well() ? calm + 1 : 0;
      if (calm == 0 && (!has_healthy_node_ || step > 15)) {
        if (chance_.chance(500'000)) cluster_.compact();  // This frees what no row refers to.
        cluster_.recover(1 + chance_.choose(size_), {}, ranges);
      }
    }
    return ranges;
  }

  bool is_well() {
    if (!cluster_.is_whole()) return false;
    for (std::size_t node = 1; node <= size_; ++node) {
      if (!cluster_.nodes().node(node)->state_replacement().problem().empty()) return false;
    }
    return true;
  }

  RunContext& context_;
  sim::ChoiceStream& chance_;
  const std::size_t size_;
  DamagedCluster cluster_;
  bool has_healthy_node_ = false;
};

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

std::vector<Scenario> damage_storms() {
  return {
      {.name = "damaged_values",
       .promise = "A large value is served while any disk has a good copy. Otherwise only its "
                  "key fails, and no node stops.",
       .must_reach = {"kv: a value was repaired from a peer", "damage: a value had no good copy",
                      "kv: a snapshot had a lost value"},
       .run = [](RunContext& context) { DamagedValues(context).run(); }},
      {.name = "damaged_pages",
       .promise = "Every row that some disk can read outlasts damaged pages on all nodes, and a "
                  "recovery lists the others.",
       .must_reach = {"recovery: rows were salvaged", "damage: a row had no good copy",
                      "node: a damaged state was given up for a checked one"},
       .run = [](RunContext& context) { DamagedPages(context).run(); }},
      {.name = "last_copy",
       .promise = "A follower gives up its state only for a snapshot that is readable and fits.",
       .must_reach = {"raft: a snapshot could not fit",
                      "raft: state dropped to make room for a snapshot"},
       .run = keep_last_copy}};
}

}  // namespace keelson::scenarios
