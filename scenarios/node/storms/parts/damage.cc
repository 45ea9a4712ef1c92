// Damages any file of any number of nodes, far beyond the fault budget. It strikes several times,
// amid the other faults and episodes, while nodes run, lag or are down. Afterwards an operator
// follows the runbook.
//
// Only records of the vault may lose their last good copy. So the other workloads keep their
// oracles, and the vault knows which of its records may fail. ruin.cc has no such limit.
#include <fmt/format.h>

#include <algorithm>
#include <functional>

#include "admin/backup/backup_format.h"
#include "core/recovery/recovery.h"
#include "core/storage/wal_format.h"
#include "scenarios/node/clients/json_text.h"
#include "scenarios/node/cluster/catch_up_wait.h"
#include "scenarios/node/routines/vault.h"
#include "scenarios/node/storms/harm/copy_census.h"
#include "scenarios/node/storms/harm/repair_operator.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

bool harms_states(const StormDraft& draft) {
  return draft.has("damaged_pages") || draft.has("damaged_files");
}

CopyCensus::Options census_options(const Storm& storm, const StormDraft& draft) {
  const StormOptions& options = storm.options();
  std::size_t voters = options.places_groups ? 3 : storm.config().peers.size();
  if (options.operations && options.changes_members()) {
    voters = std::min(voters, options.operations->voters_least);
  }
  return {voters, options.places_groups || options.changes_members(), harms_states(draft),
          options.shards.has_value()};
}

// RemovalWatch: tells when a node has deleted its state of a group.
class RemovalWatch : public PartialObserver {
 public:
  using Tell = std::function<void(const sim::Machine&, GroupId)>;
  explicit RemovalWatch(Tell tell) : tell_(std::move(tell)) {}

 private:
  void on_removed(const sim::Machine& machine, GroupId group) override { tell_(machine, group); }

  const Tell tell_;
};

class Damage : public DrawnEpisode {
 public:
  explicit Damage(StormDraft& draft) : DrawnEpisode(draft, "damage"), draft_(draft) {
    if (draft.has("damaged_values")) structures_.push_back(Structure::value);
    if (draft.has("damaged_pages")) structures_.push_back(Structure::page);
    if (draft.has("damaged_logs")) structures_.push_back(Structure::log);
    if (draft.has("damaged_files")) structures_.push_back(Structure::other);
    storm_.keep_all_nodes();
    storm_.add_observer(removals_);
    vault_.accept_losses = [this] { operator_.accept_losses(); };
    vault_.name_good_copy = std::bind_front(&Damage::name_good_copy, this);
    storm_.add(vault_routine({context_.world, context_.report, draft.loss, cluster_.size(), false,
                              has("passing_days")},
                             vault_),
               {"damage", "a healthy cluster did not fill the vault", "the vault was not read",
                seconds(200)});
  }

  // A disaster counts on whole copies, so the repair comes before it, and needs a calm storm.
  Turn turn() const override { return has_disaster(draft_) ? Turn::last : Turn::together; }

  void before_faults() override { watch_copies(); }
  void on_applied(GroupId group, const raft::Entry& entry) override {
    census_.on_applied(group, entry);
  }

  void play() override {
    // A disk has few pages and files of values until the log is cut.
    if (!chance_.chance(150'000)) operator_.compact_all();
    if (cluster_.first_nodes() >= 3 && chance_.chance(400'000)) {
      absent_ = draw_victim(cluster_.first_nodes());
      (void)take_down(*absent_, "until the faults end");
    }
    if (draft_.has("wiped_machine") || chance_.chance(100'000)) wipe_machine();
    for (auto waves = 1 + chance_.choose(3); waves > 0; --waves) {
      sleep_up_to(milliseconds(700));
      strike_wave();
    }
    const Duration span = draw_span();
    storm_.rage_on(span);
    if (!has_disaster(draft_)) return;
    sleep(span);
    storm_.nemesis().hold(std::chrono::hours(1));  // Some nodes may not start without the operator.
    repair();
    storm_.rage_on({});
  }

  void after_healing() override {
    // Without the third clock, two machines may not learn the date that a signed write needs.
    const bool needs_all = has("wrong_clocks") && draft_.access.keys;
    if (!is_repaired_ && absent_ && !needs_all && census_.has_all_without(*absent_))
      demand_service_without(*absent_);
    if (!is_repaired_) repair();
    if (storm_.options().changes_members()) await_no_lag();
  }

  void at_rest() override {
    is_at_rest_ = true;
    for (const Bytes& key : vault_.missing) {
      if (operator_.has_listed({key, key + '\0'})) continue;
      fail("damage", "a silent loss", "a record is gone, and no recovery has listed it");
    }
    check_backup();
  }

 private:
  std::size_t machine_of_node(std::size_t node) const { return node % cluster_.first_nodes(); }
  sim::SimDisk& disk_of(std::size_t node) { return cluster_.machine(node + 1).disk(); }

  // --- the damage ---

  std::function<void()> take_down(std::size_t node, const std::string& until) {
    const auto kind = pick<FaultKind>(chance_, {FaultKind::kill, FaultKind::crash});
    return strike_until(kind, {node + 1}, until);
  }

  void wipe_machine() {
    const std::size_t machine = draw_victim(storm_.config().peers.size());
    const DamageCost all{DamageCost::kPromises};
    sleep_up_to(milliseconds(300));
    if (!census_.can_afford(machine, all)) return;
    note(machine, all);
    for (const std::size_t node : with_siblings(machine)) storm_.nemesis().lose_disk(node);
  }

  // In half of the waves the machines fail one by one, so that their logs begin and end at
  // different entries. The leader is the last.
  void strike_wave() {
    const std::size_t leader = storm_.latest_leader().value_or(0);
    std::vector<std::function<void()>> starts;
    const bool do_all_fail = chance_.chance(500'000);
    for (std::size_t turn = 1; do_all_fail && turn <= cluster_.first_nodes(); ++turn) {
      const std::size_t node = machine_of_node(leader + turn);
      if (chance_.chance(400'000)) operator_.compact(node);
      sleep_up_to(milliseconds(node == leader ? 500 : 60));
      starts.push_back(take_down(node, "while its disk is damaged"));
    }
    const std::size_t drawn = leader + chance_.rarely(500'000, cluster_.size());
    const std::size_t first = storm_.victims().node(drawn % cluster_.size(), cluster_.size());
    for (std::size_t turn = 0; turn < cluster_.size(); ++turn) {
      const std::size_t node = (first + turn) % cluster_.size();
      if (!chance_.chance(node == absent_ ? 700'000 : 100'000)) damage_node(node);
    }
    for (const auto& start : starts) start();
  }

  void damage_node(std::size_t node) {
    for (const Structure structure : structures_) {
      const std::vector<Spot> spots = find_spots(disk_of(node), structure, census_.large_values());
      auto left = 1 + chance_.choose(structure == Structure::value ? 4 : 2);
      for (int attempt = 0; attempt < 12 && left > 0 && !spots.empty(); ++attempt) {
        if (damage_spot(node, structure, spots)) --left;
      }
    }
    if (draft_.has("passing_errors") && chance_.chance(500'000)) {
      storm_.excuse_ends_of(node);
      const char* const path =
          pick<const char*>(chance_, {"wal/kept-", "wal/kept-", "wal/", "state/"});
      const auto reads = pick<std::uint32_t>(chance_, {1, 5, 1'000'000});
      disk_of(node).fail_next(sim::DiskOperation::read, reads, path);
    }
    // A new state may not fit beside the old one.
    if (struck_processes_.contains(node) && chance_.chance(80'000)) {
      disk_of(node).leave_free(chance_.choose(200) << 10);
    }
    if (chance_.chance(300'000)) take_down(node, "to restart it")();
  }

  bool damage_spot(std::size_t node, Structure structure, const std::vector<Spot>& spots) {
    const Spot& aim = draw_spot(node, structure, spots);
    if (structure == Structure::value && chance_.chance(100'000)) return cut_file(node, aim, spots);
    const Injury injury = draw_injury(chance_, spots, aim);
    // It would leave nothing for the other machines to lose.
    if (injury.cost.has(DamageCost::kPromises) && !chance_.chance(200'000)) return false;
    if (!inflict_if_affordable(node, structure, injury)) return false;
    note(node, injury.cost);
    if (!cluster_.machine(node + 1).is_running()) reached("damage: it struck a node that was down");
    if (structure == Structure::value) return true;  // No node may end because of a value.
    storm_.excuse_ends_of(node);
    struck_processes_[node] = cluster_.machine(node + 1).incarnation();
    return true;
  }

  // Half of the spots are among the newest of the log, or have a row that another machine has lost.
  const Spot& draw_spot(std::size_t node, Structure structure, const std::vector<Spot>& spots) {
    constexpr std::size_t kNewest = 12;
    std::vector<std::size_t> preferred;
    for (std::size_t i = 0; i < spots.size(); ++i) {
      const DamageCost& cost = spots[i].cost;
      if (structure == Structure::log ? i + kNewest >= spots.size() && !cost.entries.empty()
                                      : census_.is_lost_elsewhere(machine_of_node(node), cost)) {
        preferred.push_back(i);
      }
    }
    const bool takes_any = preferred.empty() || chance_.chance(500'000);
    if (takes_any) return spots[chance_.choose(spots.size())];
    return spots[preferred[chance_.choose(preferred.size())]];
  }

  // Removes a file of values, or cuts it off in the middle of one. It has to be a former segment,
  // since the file of a snapshot may get more values.
  bool cut_file(std::size_t node, const Spot& cut, const std::vector<Spot>& spots) {
    const auto header = storage::wal_format::decode_segment_header(
        disk_of(node).read_visible(cut.path).value_or(""));
    if (!header || !*header || cluster_.node(node + 1) == nullptr) return false;
    const std::uint64_t size = chance_.chance(500'000) ? 0 : cut.bytes.begin + 1;
    DamageCost cost;
    for (const Spot& spot : spots) {
      if (spot.path == cut.path && spot.bytes.end > size) cost.add(spot.cost);
    }
    if (!census_.can_afford(machine_of_node(node), cost)) return false;
    note(node, cost);
    context_.world.trace().remark(
        fmt::format("n{}: {} is cut to {} bytes", node + 1, cut.path, size));
    return cluster_.spawn_client(node + 1, [path = cut.path, size](Env& env, Node&) {
      const auto file = env.disk.open(path, OpenMode::existing, Deadline::never());
      if (!file) return;
      (void)(size == 0 ? env.disk.remove(path, Deadline::never())
                       : (*file)->truncate(size, Deadline::never()));
    });
  }

  // --- the oracle ---

  // It also notes what the injury costs the node's peers.
  bool inflict_if_affordable(std::size_t node, Structure structure, const Injury& injury) {
    const std::size_t machine = machine_of_node(node);
    // The checksum of a large value finds a copy in any epoch.
    if (structure == Structure::value)
      return census_.can_afford(machine, injury.cost) && injury.inflict(disk_of(node));
    const NodeId id = cluster_.id_of(node + 1);
    const std::set<GroupId> sealed = census_.may_found(id, cluster_.machine(node + 1).is_running());
    const auto losses = [&](const std::set<GroupId>& founded) {
      CopyCensus::Losses all = census_.with_void_copies(machine, injury.cost, founded);
      for (const std::size_t other : nodes_without_any_state()) {
        all[machine_of_node(other)].add(injury.cost);
      }
      return all;
    };
    if (!census_.can_afford(losses(sealed))) return false;
    if (!injury.inflict(disk_of(node))) return false;
    for (const GroupId group : sealed) census_.note_while_sealed(id, group, injury.cost);
    for (const auto& [loser, cost] : losses({})) census_.note(loser, cost);
    return true;
  }

  // A small disk gives up a damaged state for its replacement, once a peer has checked its own.
  // Only later damage is excused by that.
  std::vector<std::size_t> nodes_without_any_state() {
    std::vector<std::size_t> found;
    for (const auto& [node, process] : struck_processes_) {
      Node* const running = cluster_.node(node + 1);
      const auto lacks = [&](GroupId id) { return running->raft().core(id).needs_snapshot(); };
      if (disk_of(node).read_visible("state/UNREPLACED")) {
        replacing_.insert(node);
      } else if (running != nullptr && std::ranges::none_of(running->raft().groups(), lacks)) {
        replacing_.erase(node);
      } else if (replacing_.contains(node)) {
        found.push_back(node);
      }
    }
    return found;
  }

  void note(std::size_t node, const DamageCost& cost) {
    vault_.is_damaged = true;
    for (const Bytes& row : cost.rows) storm_.victims().note_row(row, /*is_damaged=*/true);
    census_.note(machine_of_node(node), cost);
    give_up_rows();
  }

  // The leader has read the snapshot first, but damage may have struck its copy since.
  void note_removal(const sim::Machine& remover, GroupId group) {
    if (is_repaired_) return;
    census_.on_removed(machine_of_node(cluster_.number_of(remover) - 1), group);
    give_up_rows();
  }

  void give_up_rows() {
    census_.follow_recoveries();
    for (const kv::Row& row : census_.rows_without_copy()) vault_.give_up(row);
  }

  // The node with the last good copy of a row may fall behind.
  void watch_copies() {
    if (is_repaired_ || !harms_states(draft_)) return;
    give_up_rows();
    (void)nodes_without_any_state();  // It must see each state that is set aside.
    context_.world.at(now() + milliseconds(50), [this] { watch_copies(); });
  }

  std::string name_good_copy(const std::string& record) {
    const auto copy = census_.good_copy_of_row_with(record);
    if (!copy) return "no damage has reached a row of " + record;
    const auto& [group, index, term] = copy->entry;
    return fmt::format(
        "n{} had a good copy of {}, from entry {} of {}, which is in {}", copy->machine + 1, record,
        index.value, to_string(group),
        files_with_row(disk_of(copy->machine), copy->row.key, copy->row.value.value));
  }

  std::string name_good_entries_without(std::size_t absent) {
    std::string text;
    for (const CopyCensus::Copy& copy : census_.good_copies_of_entries_without(absent)) {
      const auto& [group, index, term] = copy.entry;
      text += fmt::format("; n{} has entry {} of {} in {}", copy.machine + 1, index.value,
                          to_string(group), files_with(disk_of(copy.machine), copy.entry));
    }
    return text;
  }

  void demand_service_without(std::size_t absent) {
    const auto start = take_down(absent, "while the others must serve");
    const std::vector<std::size_t> all = storm_.core();
    std::vector<std::size_t> others = all;
    std::erase_if(others, [&](std::size_t node) {
      return node == absent || node >= storm_.config().peers.size();
    });
    storm_.healed_core().set_nodes(others);
    if (!storm_.healed_core().demand_leader()) {
      return context_.report.add_to_failure(
          fmt::format("; n{} is down, but the others have a good copy of every entry{}", absent + 1,
                      name_good_entries_without(absent)));
    }
    reached("damage: a majority with all data served");
    storm_.healed_core().set_nodes(all);
    start();
  }

  void repair() {
    // A cache may hide damage.
    for (const auto& [node, process] : struck_processes_) {
      if (cluster_.machine(node + 1).incarnation() == process) restart(node + 1);
    }
    await_repairs();
    is_repaired_ = true;
    if (harms_states(draft_)) watch_moves({});
  }

  // All must be well for two passes of the scrub. Only a damaged state may need a recovery, or a
  // group that has lost one of its last two voters.
  void await_repairs() {
    CatchUpWait wait(context_, seconds(20));
    const sim::TrueTime end_of_scrubs = now() + seconds(10);
    for (int calm = 0; calm < 4 || (now() < end_of_scrubs && is_scrub_under_way());) {
      sleep(milliseconds(300));
      const auto trouble = find_trouble(cluster_, storm_.group_count());
      calm = trouble ? 0 : calm + 1;
      if (!trouble) continue;
      if (wait.is_over()) fail("damage", trouble->kind, trouble->message);
      replace_hopeless_disks();
      if (harms_states(draft_) || census_.may_have_lost_majority()) operator_.follow_advice();
    }
  }

  // Each struck node has restarted since its last injury. Its first pass may have begun elsewhere.
  bool is_scrub_under_way() {
    if (!harms_states(draft_)) return false;
    return std::ranges::any_of(struck_processes_, [this](const auto& each) {
      Node* const node = cluster_.node(each.first + 1);
      if (node == nullptr) return false;
      const auto held = std::ranges::count_if(node->raft().groups(), [&](GroupId group) {
        return node->state().label(group).index != raft::LogIndex();
      });
      const auto& passes = node->metrics().counter("keelson_scrub_passes_total", {});
      return std::cmp_less(passes.value(), 2 * held);
    });
  }

  // A repair must also end in the eyes of an operator, whichever groups its node has left.
  void await_no_lag() {
    std::string lag;
    for (int round = 0; round < 20; ++round, sleep(milliseconds(500))) {
      const JsonText overview(
          ask_admin(1 + storm_.core().front(), {.target = "/admin/api/v1/overview"}).body);
      lag.clear();
      for (const std::string& reason : overview.elements("/reasons")) {
        if (overview.text(reason + "/code") == "lagging") lag = overview.text(reason + "/text");
      }
      if (lag.empty()) return;
    }
    fail("damage", "a repaired node lags", "the overview keeps saying: " + lag);
  }

  // No shard with gaps leaves its group, and the vault has them accepted only late in its audit. So
  // the operator accepts them as soon as a move has stood still beside them for a second.
  void watch_moves(std::optional<std::uint64_t> before) {
    if (is_at_rest_) return;
    const std::optional<std::uint64_t> move = find_move_beside_gaps();
    if (move && move == before) {
      reached("damage: a move waited until gaps were accepted");
      vault_.were_gaps_accepted = true;
      vault_.is_damaged = false;  // Readers may pass what is lost from now on.
      operator_.accept_losses();
    }
    context_.world.at(now() + seconds(1), [this, move] { watch_moves(move); });
  }

  std::optional<std::uint64_t> find_move_beside_gaps() {
    for (std::size_t number = 1; number <= cluster_.size(); ++number) {
      Node* const node = cluster_.node(number);
      if (node == nullptr || node->recovery().losses().problem().empty()) continue;
      const std::optional<kv::ShardMove> move = node->coordinator().shards().move();
      if (move && !move->is_switched) return move->number;
    }
    return std::nullopt;
  }

  void replace_hopeless_disks() {
    for (std::size_t node = 0; node < cluster_.size(); ++node) {
      if (cluster_.start_failure(node + 1).empty() ||
          !census_.may_have_forgotten_promises(machine_of_node(node))) {
        continue;
      }
      const auto start = take_down(node, "while its disk is replaced");
      disk_of(node).wipe();
      start();
    }
  }

  void check_backup() {
    HttpResponse response;
    CatchUpWait wait(context_, seconds(30));  // An abandoned repair holds a snapshot for a while.
    for (std::size_t attempt = 0; !wait.is_over() && response.status != 200; ++attempt) {
      sleep(milliseconds(100));
      response = ask_admin(1 + storm_.core()[attempt % storm_.core().size()],
                           {.target = "/admin/api/v1/cluster/backup"});
    }
    admin::backup::Reader reader(nullptr);
    if (!reader.put(response.body) || !reader.finish()) {
      fail("damage", "no backup",
           fmt::format("a backup got {} {:.200}", response.status, response.body));
    }
    if (has_disaster(draft_)) return;  // The operator may have given up the vault since.
    for (const auto& [name, body] : vault_.objects) {
      const std::size_t chunk = storm_.config().s3_chunk_bytes;
      for (std::size_t at = 0; at < body.size(); at += chunk) {
        if (response.body.find(body.substr(at, chunk)) != Bytes::npos) continue;
        context_.fail("damage", "backup",
                      fmt::format("a backup lacks {}, although {}", name, name_good_copy(name)));
      }
    }
  }

  const StormDraft& draft_;
  std::vector<Structure> structures_;
  Vault vault_;
  CopyCensus census_{census_options(storm_, draft_), storm_.oracles().raft()};
  RemovalWatch removals_{std::bind_front(&Damage::note_removal, this)};
  RepairOperator operator_{storm_, chance_};
  std::optional<std::size_t> absent_;                      // This machine is down throughout.
  std::map<std::size_t, std::uint64_t> struck_processes_;  // It has the latest one of each node.
  std::set<std::size_t> replacing_;  // They have set a state aside, and lack the new one.
  bool is_repaired_ = false;
  bool is_at_rest_ = false;
};

}  // namespace

void add_damage(StormDraft& draft) {
  // Clients read every value, but only the scrub finds a page that a follower does not use.
  const bool scrubs = draft.stream("scrub of damage").chance(500'000) || harms_states(draft) ||
                      draft.has("wrong_row") || has_disaster(draft) || draft.has("full_damage") ||
                      draft.has("full_images");
  draft.spare_durable_data();
  draft.configure([scrubs](NodeConfig& config) {
    config.body_bytes_least = Vault::kLargeBytes;
    config.s3_inline_bytes_max = Vault::kLargeBytes / 2;
    config.s3_chunk_bytes = NodeConfig().s3_chunk_bytes;
    config.wal_segment_bytes = 8 << 10;
    config.wal_bytes_max = std::max<std::uint64_t>(config.wal_bytes_max, 32 << 10);
    config.snapshot_chunk_bytes = std::max<std::size_t>(config.snapshot_chunk_bytes, 700);
    config.scrub_interval = milliseconds(scrubs ? 400 : 0);
    config.bootstrap_wait = milliseconds(100);  // A wiped node first hears of the running cluster.
  });
  draft.add_episode<Damage>();
}

}  // namespace keelson::scenarios
