// Disks lose their data, or damage it.
#include <fmt/format.h>

#include "scenarios/node/storms/harm/disk_spots.h"
#include "scenarios/node/storms/scripts/rows.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t kOldObjects = 8;
// In last_copy, the first of these outlives the others.
constexpr NodeId kSurvivor(3);
constexpr std::array kPeers{NodeId(1), NodeId(2)};

void lose_some_disks(BuiltInScript& s, std::size_t count) {
  sim::ChoiceStream& chance = s.stream("lost_disks/story");
  std::vector<NodeId> order = s.nodes();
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
Bytes put_new_object(BuiltInScript& s, const std::string& name, std::size_t bytes) {
  Bytes body;
  while (body.size() < bytes) append_u64(body, hash64(name, body.size()));
  s.require(s.insist({"PUT", "/data/" + name, {}, body}).status == 200, "damage", "a write failed");
  return body;
}

// Waits until the running nodes have all rows in their states, and cuts their logs.
void cut_logs(BuiltInScript& s) {
  s.sleep(120ms);
  for (const NodeId node : s.nodes()) {
    if (s.serving_node(node) != nullptr) s.compact(node);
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
void draw_damage_to_old_object(BuiltInScript& s, const std::map<std::string, Bytes>& bodies) {
  sim::ChoiceStream& chance = s.stream("last_copy/values");
  if (!chance.chance(300'000)) return;
  const Bytes& body = bodies.at(fmt::format("old-{:02}", chance.choose(kOldObjects)));
  const bool fails_repairs = chance.chance(500'000);
  for (const NodeId peer : kPeers) {
    damage_large_value(s.disk(peer), body, fails_repairs);
  }
}

// The fault budget from both sides: a minority of lost disks costs nothing, and a majority ends all
// answers.
void lost_disks(BuiltInScript& s) {
  const std::size_t minority = (s.size() - 1) / 2;
  s.start();
  s.sleep(500ms);
  lose_some_disks(s, minority);
  s.await("not admitted", "a node that had lost its disk did not get its vote back", 10s,
          [&] { return !s.has_damaged_node(); });
  s.reached("budget: a minority of the disks was lost and replaced");
  s.sleep(500ms);
  lose_some_disks(s, minority + 1);
  s.sleep(2s);  // Whatever was under way has ended.
  const HttpRequest requests[] = {{"GET", "/bucket-a/key-0"},
                                  {"PUT", "/bucket-a/key-0", {}, "x"},
                                  {"GET", leader_target("s3")}};
  for (std::size_t turn = 0; turn < 3 * s.size(); ++turn) {
    for (const HttpRequest& request : requests) {
      const NodeId node(1 + turn % s.size());
      const int status = s.ask(node, request).status;
      s.require(status == 0 || status >= 500, "fault budget", "an answer from nowhere",
                fmt::format("{} answered {} {} with {} although a majority of the disks is lost",
                            to_string(node), request.method, request.target, status));
    }
  }
  s.reached("budget: no answer after a majority of the disks was lost");
  s.finish_unhealed();
}

// One node's disk drops writes to its state. The node goes down soon after the loss, or it would
// find it by what it has in memory. It is always the same, so that the damage stays in a minority.
void lost_writes(BuiltInScript& s) {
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
  const NodeId victim = s.draw_node(chance);
  sim::Machine& machine = s.machine(victim);
  s.start();
  for (int round = 0; round < 2; ++round) {
    s.sleep(300ms);
    const std::uint64_t process = machine.incarnation();
    const std::size_t harms = machine.disk().harms().size();
    s.storm().nemesis().lose_writes(s.number_of(victim) - 1, draw_lost_writes(chance));
    s.holds_by(s.now() + 300ms, [&] { return machine.disk().harms().size() > harms; });
    s.sleep(1ms * chance.choose(21));
    s.storm().nemesis().lose_writes(s.number_of(victim) - 1, {});
    s.sleep(1ms * chance.choose(21));
    const bool is_unaware = machine.is_running() && machine.incarnation() == process;
    s.strike(chance.chance(500'000) ? FaultKind::crash : FaultKind::kill, victim, 10ms);
    if (is_unaware && machine.disk().is_harmed())
      s.reached("storm: a node restarted with a lost write that it had not found");
    s.sleep(60ms);
    // Only a leader serves rows and sends snapshots. The node that is cut off may need one later.
    if (s.latest_leader() != victim) s.strike(FaultKind::isolate, s.latest_leader(), 250ms);
  }
  s.sleep(300ms);
}

// n3 returns with little space to a snapshot that may not fit, or that its peers cannot read to the
// end. Then they are lost.
void last_copy(BuiltInScript& s) {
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
  const raft::LogIndex saved = s.serving_node(kSurvivor)->state().applied_index(GroupId(0));
  s.kill(kSurvivor);
  put_all("new", chance.choose(10), kBytes);
  put_all("object", 24, 400);
  // The -wal file begins anew, so that the objects' pages are read from the database file.
  cut_logs(s);
  put_all("the-last", 1, 100);
  cut_logs(s);
  if (chance.chance(300'000)) {
    for (const NodeId peer : kPeers) damage_page(s.disk(peer), chance, "object-12");
  }
  draw_damage_to_old_object(s, bodies);
  sim::SimDisk& disk = s.disk(kSurvivor);
  disk.leave_free((60 + chance.choose(240)) << 10);
  s.start_node(kSurvivor);
  s.await("start", "n3 did not start", 10s, [&] { return s.serving_node(kSurvivor) != nullptr; });
  if (chance.chance(150'000)) disk.leave_free(0);  // Another program fills the disk.
  s.sleep(2s);
  for (const NodeId peer : kPeers) s.strike_until(FaultKind::kill, peer, "for good");
  disk.set_capacity(std::nullopt);
  s.sleep(600ms);
  const HttpResponse recovery = s.recover(kSurvivor, {GroupId(0)}, {kPeers[0], kPeers[1]});
  s.require(recovery.status == 200, "damage", "the recovery failed", recovery.body);
  for (const auto& [name, body] : bodies) {
    const HttpResponse got = s.insist({"GET", "/data/" + name}, /*repeats_from=*/503);
    const bool may_lack = got.status == 404 && !name.starts_with("old");
    if (may_lack || (got.status == 200 && got.body == body)) continue;
    s.fail("damage", got.status == 200 ? "wrong bytes" : "a good copy was not used",
           fmt::format("GET {} got {}, and not what was written; n3 had saved the old objects as "
                       "of entry {}, and has this one in {}",
                       name, got.status, saved.value,
                       files_with(disk, BytesView(body).substr(0, 400))));
  }
  s.finish_unhealed();
}

// The state is written to its place often. The log keeps enough for a node that was away.
void many_pages(NodeConfig& config) {
  config.election_timeout = 150ms;
  config.heartbeat_interval = 30ms;
  config.wal_segment_bytes = 4 << 20;
  config.wal_bytes_max = 64 << 20;
  config.log_bytes_max = 64 << 10;
  config.state_unsaved_bytes_limit = 0;
}

}  // namespace

ScenarioRows disks_rows() {
  using enum FaultKind;
  // clang-format off
  return {
    {.name = "rot",
     .promise = "Corrupt or misdirected data on a minority of disks is detected before it is used, "
                "and is restored from the peers.",
     .paths = {"node: refused to start on a harmed disk", "node: damaged state put aside",
               "raft: lost disk admitted as learner"},
     .options = {.safety_span = 5s,
                 .profile = of_disks(
                     {{rot, 1000}, {misdirected_write, 500}, {crash, 500}, {crash_all, 200}}),
                 .probes = false, .s3_clients = 3, .s3_interval = 20ms}},
    {.name = "misplaced_pages",
     .promise = "A page of the state that lies in the place of another is found before anybody "
                "relies on it, and the state comes back from the peers.",
     .paths = {"node: damaged state put aside"},
     .options = {.nodes = 3, .groups = 1,
                 .profile = of_disks(
                     {{misplaced_block, 1000}, {crash, 300}},
                     {.leader_aim_per_thousand = 300, .slot = 200ms}),
                 .leases = false, .probes = false, .s3_clients = 6, .s3_interval = 5ms,
                 .s3_keys_a_bucket = 100, .s3_value_bytes_most = 600, .adjust = many_pages}},
    {.name = "wiped_disk",
     .promise = "A node that comes back with an empty disk has no vote before the others have "
                "admitted it and it has caught up.",
     .paths = {"node: came back without its disk", "raft: learner promoted",
               "raft: message of another data directory refused"},
     .options = {.safety_span = 5s,
                 .profile = of_disks(
                     {{wiped_disk, 1000}, {crash, 500}, {isolate, 500}, {partition, 300}}),
                 .s3_clients = 3, .s3_interval = 30ms}},
    {.name = "lost_disks",
     .promise = "A minority of lost disks costs nothing that was acknowledged; when a majority is "
                "lost, no node answers rather than one wrongly.",
     .paths = {"budget: a minority of the disks was lost and replaced",
               "budget: no answer after a majority of the disks was lost"},
     .options = {.s3_clients = 3, .plan = FaultPlan()},
     .script = lost_disks},
    {.name = "lost_writes",
     .promise = "A node whose disk has dropped writes to its state serves no old rows after a "
                "restart, and gets the state back from its peers.",
     .paths = {"storm: a node restarted with a lost write that it had not found",
               "node: damaged state put aside", "raft: snapshot installed", "scrub: replicas agree",
               "scrub: found damage"},
     .options = {.nodes = 3, .groups = 1, .leases = false, .probes = false, .s3_clients = 4,
                 .s3_interval = 8ms, .s3_keys_a_bucket = 40, .s3_value_bytes_most = 1500,
                 .plan = FaultPlan()},
     .script = lost_writes},
    {.name = "damaged_values",
     .promise = "A large value is served while any disk has a good copy. Otherwise only its key "
                "fails, and no node stops.",
     .paths = {"kv: a value was repaired from a peer", "damage: a value had no good copy",
               "kv: a snapshot had a lost value"},
     .options = small_storm(),
     .parts = {{"damaged_values"}, {"one_voter", 250}}},
    {.name = "damaged_pages",
     .promise = "Every row that some disk can read outlasts damaged pages on all nodes, and a "
                "recovery lists the others.",
     .paths = {"recovery: rows were salvaged", "damage: a row had no good copy",
               "node: a damaged state was given up for a checked one"},
     .options = small_storm(),
     .parts = {{"damaged_pages"}, {"one_voter", 250}}},
    {.name = "damaged_disks",
     .promise = "No acknowledged write is lost while one good copy exists, whichever files are "
                "damaged or cannot be read for a while.",
     .paths = {"damage: it struck a node that was down"},
     .options = small_storm(),
     .parts = {{"damage"}, {"damaged_values", 350}, {"damaged_pages", 300}, {"damaged_logs", 500},
               {"damaged_files", 300}, {"passing_errors", 300}, {"member_changes", 150},
               {"placement", 150}, {"two_voters", 150}, {"lost_logs", 200}, {"ruin", 250},
               {"one_voter", 250}}},
    {.name = "last_copy",
     .promise = "A follower gives up its state only for a snapshot that is readable and fits.",
     .paths = {"raft: a snapshot could not fit", "raft: state dropped to make room for a snapshot"},
     .options = {.keeps_writes = false},
     .script = last_copy},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts
