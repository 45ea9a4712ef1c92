// Scripts in which disks lose their data.
#include <fmt/format.h>

#include <numeric>

#include "scenarios/node/storms/scripts/scripts.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t kOldObjects = 8;

void lose_some_disks(ClusterScript& s, std::size_t count) {
  sim::ChoiceStream& chance = s.stream("lost_disks/story");
  std::vector<std::size_t> order(s.size());
  std::iota(order.begin(), order.end(), 1);
  for (std::size_t i = 0; i < count; ++i) {
    std::swap(order[i], order[i + chance.choose(order.size() - i)]);
    s.lose_disk(order[i]);
  }
}

// Half of the rounds lose single pages. The others lose the writes to any subset of the files.
sim::SimDisk::WriteFilter draw_lost_writes(sim::ChoiceStream& chance) {
  if (!chance.chance(500'000)) {
    return [&chance](const std::string& path, std::uint64_t /*offset*/) {
      return path == "state/state.db" && chance.chance(200'000);
    };
  }
  const std::uint64_t files = 1 + chance.choose(15);
  return [files](const std::string& path, std::uint64_t /*offset*/) {
    return ((files & 1) != 0 && path == "state/state.db") ||
           ((files & 2) != 0 && path == "state/state.db-wal") ||
           ((files & 4) != 0 && path.starts_with("state/PAGES.")) ||
           ((files & 8) != 0 && path == "state/DURABLE");
  };
}

// Returns the body, which no other object has.
Bytes put_new_object(ClusterScript& s, const std::string& name, std::size_t bytes) {
  Bytes body;
  while (body.size() < bytes) append_u64(body, hash64(name, body.size()));
  s.require(s.insist({"PUT", "/data/" + name, {}, body}).status == 200, "damage", "a write failed");
  return body;
}

// Waits until the running nodes have all rows in their states, and cuts their logs.
void cut_logs(ClusterScript& s) {
  s.sleep(120ms);
  for (std::size_t node = 1; node <= s.size(); ++node) {
    if (s.cluster().node(node) != nullptr) s.compact(node);
  }
}

// Flips a bit in a leaf of the table or of its index that has the object. The
// bucket's own rows are spared, since they decide about all objects.
void damage_page(sim::SimDisk& disk, sim::ChoiceStream& chance, const std::string& object) {
  constexpr std::size_t kPage = 4096;
  constexpr char kLeafOfTable = 13;
  constexpr char kLeafOfIndex = 10;
  const char kind = chance.chance(300'000) ? kLeafOfIndex : kLeafOfTable;
  const Bytes file = disk.read_visible("state/state.db").value_or(Bytes());
  for (auto at = file.find(object); at != Bytes::npos; at = file.find(object, at + 1)) {
    const Bytes page = file.substr(at / kPage * kPage, kPage);
    const bool has_bucket = kind == kLeafOfTable && page.find("s3/bucket") != Bytes::npos;
    if (page[0] != kind || has_bucket) continue;
    if (disk.harm_at(sim::HarmKind::flipped_bits, "state/state.db", at, 1)) return;
  }
}

// Flips a bit in the last byte, because a write that fails may still store the earlier ones.
void damage_large_value(sim::SimDisk& disk, const Bytes& body, bool fails_repairs) {
  for (const auto& [path, file] : disk.visible_content().files) {
    const auto at = file.find(body);
    if (!path.starts_with("wal/kept-") || at == Bytes::npos) continue;
    (void)disk.harm_at(sim::HarmKind::flipped_bits, path, at + body.size() - 1, 1);
    if (fails_repairs) disk.fail_next(sim::DiskOperation::write, 1'000'000, path);
  }
}

// In some runs only n3 keeps a good copy of an old object, and its peers may fail to store theirs.
void draw_damage_to_old_object(ClusterScript& s, const std::map<std::string, Bytes>& bodies) {
  sim::ChoiceStream& chance = s.stream("last_copy/values");
  if (!chance.chance(300'000)) return;
  const Bytes& body = bodies.at(fmt::format("old-{:02}", chance.choose(kOldObjects)));
  const bool fails_repairs = chance.chance(500'000);
  for (const std::size_t peer : {1, 2}) {
    damage_large_value(s.machine(peer).disk(), body, fails_repairs);
  }
}

}  // namespace

// The fault budget from both sides: a minority of lost disks costs nothing, and a majority ends all
// answers.
void lost_disks(ClusterScript& s) {
  const std::size_t minority = (s.size() - 1) / 2;
  s.start();
  s.sleep(500ms);
  lose_some_disks(s, minority);
  s.await("not admitted", "a node that had lost its disk did not get its vote back", 10s,
          [&] { return s.storm().nemesis().budget().harmed_count() == 0; });
  s.reached("budget: a minority of the disks was lost and replaced");
  s.sleep(500ms);
  lose_some_disks(s, minority + 1);
  s.sleep(2s);  // Whatever was under way has ended.
  const HttpRequest requests[] = {{"GET", "/bucket-a/key-0"},
                                  {"PUT", "/bucket-a/key-0", {}, "x"},
                                  {"GET", leader_target("s3")}};
  for (std::size_t turn = 0; turn < 3 * s.size(); ++turn) {
    for (const HttpRequest& request : requests) {
      const std::size_t node = 1 + turn % s.size();
      const int status = s.ask(node, request).status;
      s.require(status == 0 || status >= 500, "fault budget", "an answer from nowhere",
                fmt::format("n{} answered {} {} with {} although a majority of the disks is lost",
                            node, request.method, request.target, status));
    }
  }
  s.reached("budget: no answer after a majority of the disks was lost");
  s.finish_unhealed();
}

// One node's disk drops writes to its state. The node goes down soon after the loss, or it would
// find it by what it has in memory. It is always the same, so that the damage stays in a minority.
void lost_writes(ClusterScript& s) {
  sim::ChoiceStream& chance = s.stream("lost_writes/script");
  // The state has many pages, and is copied to the database file often.
  s.options().adjust = [has_scrub = chance.chance(500'000)](NodeConfig& config) {
    config.election_timeout = 150ms;
    config.heartbeat_interval = 30ms;
    config.wal_segment_bytes = 4 << 20;
    config.wal_bytes_max = 64 << 20;
    config.log_bytes_max = 8 << 10;
    config.snapshot_chunk_bytes = 16 << 10;
    config.state_unsaved_bytes_limit = 4 << 10;
    config.scrub_interval = has_scrub ? 100ms : 0ms;
  };
  const std::size_t victim = 1 + chance.choose(3);
  sim::Machine& machine = s.machine(victim);
  s.start();
  for (int round = 0; round < 2; ++round) {
    s.sleep(300ms);
    const std::uint64_t process = machine.incarnation();
    const std::size_t harms = machine.disk().harms().size();
    s.storm().nemesis().lose_writes(victim - 1, draw_lost_writes(chance));
    s.holds_by(s.now() + 300ms, [&] { return machine.disk().harms().size() > harms; });
    s.sleep(1ms * chance.choose(21));
    s.storm().nemesis().lose_writes(victim - 1, {});
    s.sleep(1ms * chance.choose(21));
    const bool is_unaware = machine.is_running() && machine.incarnation() == process;
    s.strike(chance.chance(500'000) ? FaultKind::crash : FaultKind::kill, {victim}, 10ms);
    if (is_unaware && machine.disk().is_harmed())
      s.reached("storm: a node restarted with a lost write that it had not found");
    s.sleep(60ms);
    // Only a leader serves rows and sends snapshots. The node that is cut off may need one later.
    if (s.leader() != victim) s.strike(FaultKind::isolate, {s.leader()}, 250ms);
  }
  s.sleep(300ms);
}

// n3 returns with little space to a snapshot that may not fit, or that its peers cannot read to the
// end. Then they are lost.
void last_copy(ClusterScript& s) {
  constexpr std::size_t kBytes = 48 << 10;
  sim::ChoiceStream& chance = s.stream("last_copy/script");
  NodeConfig& config = s.options().own_cluster.emplace(scenario_config(3, 1));
  config.body_bytes_least = 1000;  // Smaller objects lie in the database's pages.
  config.s3_inline_bytes_max = 500;
  config.wal_segment_bytes = 8 << 10;
  config.wal_preallocate_bytes = 0;
  config.disk_reserve_bytes = 96 << 10;
  config.snapshot_chunk_bytes = 16 << 10;
  config.scrub_interval = {};
  config.admin_token = kOperatorToken;
  s.start();
  s.insist({"PUT", "/data"});
  std::map<std::string, Bytes> bodies;
  const auto put_all = [&](const char* kind, std::size_t count, std::size_t bytes) {
    for (std::size_t i = 0; i < count; ++i) {
      const std::string name = fmt::format("{}-{:02}", kind, i);
      bodies[name] = put_new_object(s, name, bytes);
    }
  };
  put_all("old", kOldObjects, kBytes);  // Only these are on n3.
  cut_logs(s);
  s.machine(3).kill();
  put_all("new", chance.choose(10), kBytes);
  put_all("object", 24, 400);
  // The -wal file begins anew, so that the objects' pages are read from the database file.
  cut_logs(s);
  put_all("the-last", 1, 100);
  cut_logs(s);
  if (chance.chance(300'000)) {
    for (const std::size_t peer : {1, 2}) damage_page(s.machine(peer).disk(), chance, "object-12");
  }
  draw_damage_to_old_object(s, bodies);
  sim::SimDisk& disk = s.machine(3).disk();
  disk.leave_free((60 + chance.choose(240)) << 10);
  s.machine(3).restart();
  s.await("start", "n3 did not start", 10s, [&] { return s.cluster().node(3) != nullptr; });
  if (chance.chance(150'000)) disk.leave_free(0);  // Another program fills the disk.
  s.sleep(2s);
  for (const std::size_t peer : {1, 2}) s.strike_until(FaultKind::kill, {peer}, "for good");
  disk.set_capacity(std::nullopt);
  s.sleep(600ms);
  const HttpResponse recovery = s.recover(3, {GroupId(0)}, {1, 2});
  s.require(recovery.status == 200, "damage", "the recovery failed", recovery.body);
  for (const auto& [name, body] : bodies) {
    const HttpResponse got = s.insist({"GET", "/data/" + name}, /*repeats_from=*/503);
    const bool may_lack = got.status == 404 && !name.starts_with("old");
    s.require(may_lack || (got.status == 200 && got.body == body), "damage",
              got.status == 200 ? "wrong bytes" : "a good copy was not used",
              fmt::format("GET {} got {}, and not what was written", name, got.status));
  }
  s.finish_unhealed();
}

}  // namespace keelson::scenarios::scripts
