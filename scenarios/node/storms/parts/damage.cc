// Damages any file of any number of nodes at once, far beyond the fault budget. Random faults and
// all workloads go on while the nodes repair that. Afterwards an operator follows the runbook.
//
// Only records of the vault may lose their last good copy. So the other workloads keep their
// oracles, and the vault knows exactly which of its records may fail.
#include <fmt/format.h>

#include <algorithm>

#include "admin/backup/backup_format.h"
#include "core/node/state_replacement.h"
#include "core/recovery/recovery.h"
#include "scenarios/node/oracles/copy_census.h"
#include "scenarios/node/routines/vault.h"
#include "scenarios/node/storms/parts/drawn_episode.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Structure = CopyCensus::Structure;

class Damage : public DrawnEpisode {
 public:
  Damage(Storm& storm, StormDraft& draft) : DrawnEpisode(storm, draft, "damage"), draft_(draft) {
    if (draft.has("damaged_values")) structures_.push_back(Structure::value);
    if (draft.has("damaged_pages")) structures_.push_back(Structure::page);
    if (draft.has("damaged_logs")) structures_.push_back(Structure::log);
    if (draft.has("damaged_files")) structures_.push_back(Structure::other);
    storm.keep_all_nodes();
    storm.add(vault_routine({context_.world, context_.report, draft.loss, cluster_.size(), false},
                            vault_),
              {"damage", "a healthy cluster did not fill the vault", "the vault was not read",
               seconds(200)});
  }

  void play() override {
    if (!wait_up_to(seconds(1)) || !storm_.calm_down() || !take_census()) return;
    vault_.is_damaged = true;
    if (draft_.has("damaged_pages") || draft_.has("damaged_files")) storm_.end_epoch();
    storm_.rage_on(milliseconds(1500));
    const std::size_t first = chance_.choose(cluster_.size());
    for (std::size_t turn = 0; turn < cluster_.size(); ++turn) {
      const std::size_t node = (first + turn) % cluster_.size();
      if (turn == 0 && cluster_.size() >= 3 && chance_.chance(250'000)) {
        census_.lose(node, census_.copies(node));
        storm_.nemesis().lose_disk(node);
      } else {
        damage_node(node);
      }
    }
  }

  // The operator restarts nodes that may hide damage behind their caches, and runs `recover` until
  // all have been well for two passes of the scrub.
  void after_healing() override {
    for (const std::size_t node : std::exchange(not_restarted_, {})) {
      storm_.nemesis().strike_until({.kind = FaultKind::kill, .targets = {node}},
                                    "to restart it")();
    }
    const sim::TrueTime limit = now() + seconds(20);
    for (int calm = 0; calm < 4 && context_.run_for(milliseconds(300));) {
      const std::optional<Trouble> trouble = find_trouble();
      calm = trouble ? 0 : calm + 1;
      if (trouble && now() > limit) return context_.fail("damage", trouble->kind, trouble->message);
      if (trouble && (draft_.has("damaged_pages") || draft_.has("damaged_files"))) recover();
    }
    // The vault's readers stop at each loss, until an operator accepts it.
    cluster_.spawn_client(1, [](Env& env, Node& node) {
      for (int left = 200; left > 0; --left) {
        (void)node.recovery().accept_losses(Deadline::in(env.clock, seconds(5)));
        env.scheduler.sleep_for(milliseconds(500));
      }
    });
  }

  void at_rest() override {
    for (const Bytes& key : vault_.missing) {
      if (std::ranges::any_of(listed_, [&](const auto& range) { return range.contains(key); }))
        continue;
      return context_.fail("damage", "a silent loss",
                           "an object is gone, and no recovery has listed it");
    }
    check_backup();
  }

 private:
  struct Trouble {
    const char* kind;
    std::string message;
  };

  // --- the census ---

  bool on_each_node(const char* otherwise, const NodeWork& work) {
    for (std::size_t number = 1; number <= cluster_.size(); ++number) {
      if (!achieve_in_node(context_, cluster_, number, otherwise, work)) return false;
    }
    return true;
  }

  void on_applied(GroupId group, const raft::Entry& entry) override {
    applied_[group] = std::max(applied_[group], entry.index);
  }

  bool catch_up() {
    return on_each_node("a node did not catch up", [wanted = applied_](Node& node, Deadline) {
      return std::ranges::all_of(wanted, [&](const auto& each) {
        return node.raft().last_applied(each.first) >= each.second;
      });
    });
  }

  // The second compaction begins the -wal file anew, so that pages are read from the database file.
  bool take_census() {
    const auto compact = [](Node& node, Deadline) { return node.raft().compact_now().has_value(); };
    for (int round = 0; round < 2; ++round) {
      if (!catch_up() || !on_each_node("a node did not compact its log", compact) ||
          !context_.run_for(milliseconds(150)))
        return false;
    }
    for (sim::Machine* const machine : cluster_.machines())
      files_.push_back(machine->disk().visible_content());
    // By then, all that these files have is durable, sealed, and on every node.
    if (!context_.run_for(milliseconds(300)) || !catch_up()) return false;
    return on_each_node("a node did not read its rows", [this](Node& node, Deadline) {
      std::map<GroupId, std::vector<kv::Row>> rows;
      for (const GroupId group : node.raft().groups()) {
        auto of_group = node.state().scan(group, {}, {}, SIZE_MAX);
        if (!of_group) return false;
        rows[group] = *std::move(of_group);
      }
      census_.add_node(files_[node.config().node_id.value - 1], rows);
      return true;
    });
  }

  // --- the damage ---

  void damage_node(std::size_t node) {
    harms_index_.reset();
    harms_copies_ = draft_.has("damaged_files") && chance_.chance(250'000);
    for (const Structure structure : structures_) {
      const std::uint64_t most = structure == Structure::value ? 5 : 2;
      for (auto left = chance_.rarely(850'000, most + 1); left > 0; --left)
        damage_spot(node, structure);
    }
    sim::SimDisk& disk = cluster_.machine(node + 1).disk();
    if (draft_.has("passing_errors") && chance_.chance(800'000)) {
      storm_.excuse_ends_of(node);
      disk.fail_next(sim::DiskOperation::read, pick<std::uint32_t>(chance_, {1, 5, 1'000'000}),
                     pick<const char*>(chance_, {"wal/kept-", "wal/kept-", "wal/", "state/"}));
    }
    if (not_restarted_.contains(node) && chance_.chance(150'000)) {
      disk.leave_free(chance_.choose(200) << 10);  // A new state may not fit beside the old one.
    }
    if (!chance_.chance(not_restarted_.contains(node) ? 700'000 : 200'000)) return;
    not_restarted_.erase(node);
    storm_.nemesis().strike(
        {.kind = FaultKind::crash, .duration = milliseconds(10), .targets = {node}});
  }

  void damage_spot(std::size_t node, Structure structure) {
    const CopyCensus::Spot* const spot = draw_spot(node, structure);
    if (spot == nullptr) return;
    if (structure == Structure::value && chance_.chance(100'000)) return cut_file(node, *spot);
    using Kind = sim::HarmKind;
    const auto kind =
        pick<Kind>(chance_, {Kind::flipped_bits, Kind::zeroed_sector, Kind::unreadable_sector});
    const std::uint64_t length =
        std::min(spot->bytes.size(), pick<std::uint64_t>(chance_, {1, 8, 8}));
    const std::uint64_t at = spot->bytes.begin + chance_.choose(spot->bytes.size() - length + 1);
    const auto facts = structure == Structure::log && kind == Kind::unreadable_sector
                           ? facts_in_sectors(node, spot->path, {at, at + length})
                           : spot->facts;
    if (!facts || !may_lose(node, *facts)) return;
    if (!cluster_.machine(node + 1).disk().harm_at(kind, spot->path, at, length)) return;
    lose(node, *facts);
    if (structure == Structure::page) harms_index_ = facts->empty();
    if (structure == Structure::value) return;  // No node may end because of a value.
    storm_.excuse_ends_of(node);
    not_restarted_.insert(node);
  }

  // A start loses a bad sector of the log as a whole. Returns nothing if the log may end in it.
  std::optional<CopyCensus::Facts> facts_in_sectors(std::size_t node, const std::string& path,
                                                    sim::ByteRange bytes) const {
    constexpr std::uint64_t kSector = 512;
    CopyCensus::Facts facts;
    for (const CopyCensus::Spot& spot : census_.spots(node)) {
      if (spot.path != path || (spot.bytes.end - 1) / kSector < bytes.begin / kSector) continue;
      if (spot.bytes.begin / kSector > (bytes.end - 1) / kSector) return facts;
      facts.insert(spot.facts.begin(), spot.facts.end());
    }
    return std::nullopt;
  }

  // Damage to both a file and its local copy counts as a lost disk, so a node gets only one of
  // them.
  bool is_spared(const CopyCensus::Spot& spot) const {
    // With leaves of both the table and its index damaged, nothing shows that a key was absent.
    if (spot.structure == Structure::page) return harms_index_ == !spot.facts.empty();
    if (spot.structure == Structure::value || spot.path.starts_with("state/state.db")) return false;
    return spot.path.starts_with("copies/") != harms_copies_;
  }

  // Half of the spots have a fact that is already damaged on another node.
  const CopyCensus::Spot* draw_spot(std::size_t node, Structure structure) {
    std::vector<const CopyCensus::Spot*> all;
    std::vector<const CopyCensus::Spot*> repeated;
    for (const CopyCensus::Spot& spot : census_.spots(node)) {
      if (spot.structure != structure || is_spared(spot) || !is_unchanged(node, spot) ||
          !may_lose(node, spot.facts))
        continue;
      all.push_back(&spot);
      const auto is_damaged_elsewhere = [&](std::size_t fact) {
        return damaged_.contains(fact) && census_.copies(node).contains(fact);
      };
      if (std::ranges::any_of(spot.facts, is_damaged_elsewhere)) repeated.push_back(&spot);
    }
    if (chance_.chance(500'000) && !repeated.empty()) all = repeated;
    return all.empty() ? nullptr : all[chance_.choose(all.size())];
  }

  bool is_unchanged(std::size_t node, const CopyCensus::Spot& spot) const {
    const auto* const file = cluster_.machine(node + 1).disk().visible_file(spot.path);
    const BytesView before = files_[node].files.at(spot.path);
    return file != nullptr && file->size() >= spot.bytes.end &&
           file->read(spot.bytes.begin, spot.bytes.size()) ==
               before.substr(spot.bytes.begin, spot.bytes.size());
  }

  // Removes a file of values, or cuts it off in the middle of one.
  void cut_file(std::size_t node, const CopyCensus::Spot& cut) {
    const std::uint64_t size = chance_.chance(500'000) ? 0 : cut.bytes.begin + 1;
    CopyCensus::Facts facts;
    for (const CopyCensus::Spot& spot : census_.spots(node)) {
      if (spot.path == cut.path && spot.bytes.end > size)
        facts.insert(spot.facts.begin(), spot.facts.end());
    }
    if (!may_lose(node, facts)) return;
    lose(node, facts);
    context_.world.trace().remark(
        fmt::format("n{}: {} is cut to {} bytes", node + 1, cut.path, size));
    cluster_.spawn_client(node + 1, [path = cut.path, size](Env& env, Node&) {
      const auto file = env.disk.open(path, OpenMode::existing, Deadline::never());
      if (!file) return;
      (void)(size == 0 ? env.disk.remove(path, Deadline::never())
                       : (*file)->truncate(size, Deadline::never()));
    });
  }

  bool may_lose(std::size_t node, const CopyCensus::Facts& facts) const {
    return std::ranges::all_of(census_.last_copies(node, facts), [this](std::size_t fact) {
      return census_.row_of(fact) != nullptr && Vault::owns(*census_.row_of(fact));
    });
  }

  void lose(std::size_t node, const CopyCensus::Facts& facts) {
    for (const std::size_t fact : census_.last_copies(node, facts))
      vault_.give_up(*census_.row_of(fact));
    census_.lose(node, facts);
    damaged_.insert(facts.begin(), facts.end());
  }

  // --- the operator ---

  std::optional<Trouble> find_trouble() const {
    for (std::size_t number = 1; number <= cluster_.size(); ++number) {
      if (cluster_.node(number) != nullptr) continue;
      return Trouble{"a node does not start", fmt::format("n{} does not run after its damage: {}",
                                                          number, cluster_.start_failure(number))};
    }
    for (std::size_t number = 1; number <= cluster_.size(); ++number) {
      Node& node = *cluster_.node(number);
      if (const std::string problem = node.state_replacement().problem(); !problem.empty()) {
        return Trouble{"a state is not repaired",
                       fmt::format("the state of n{} is not repaired: {}", number, problem)};
      }
      for (const GroupId group : node.raft().groups()) {
        const raft::Raft& core = node.raft().core(group);
        const bool do_all_vote = core.committed_configuration().voters_count() == cluster_.size();
        if (core.leader() && core.may_stand() && do_all_vote) continue;
        return Trouble{"a group is not whole", fmt::format("at n{}, {} lacks its leader or a voter",
                                                           number, to_string(group))};
      }
    }
    return std::nullopt;
  }

  // The node may end meanwhile. Then the operator tries again later.
  void recover() {
    const bool compacts = chance_.chance(500'000);  // That frees the values to which no row refers.
    const std::size_t number = 1 + chance_.choose(cluster_.size());
    const auto is_done = std::make_shared<bool>(false);
    cluster_.spawn_client(number, [this, compacts, is_done](Env& env, Node& node) {
      if (compacts) (void)node.raft().compact_now();
      recover_at(node, Deadline::in(env.clock, seconds(5)));
      *is_done = true;
    });
    (void)context_.run_until([&] { return *is_done || cluster_.node(number) == nullptr; },
                             now() + seconds(6));
  }

  void recover_at(Node& node, Deadline deadline) {
    const recovery::Survey survey = node.recovery().survey(deadline);
    std::set<GroupId> groups = survey.groups();
    std::erase_if(groups, [&](GroupId group) { return !survey.is_lost(group); });
    if (groups.empty()) return;
    const auto recovered = node.recovery().recover(groups, {}, deadline);
    if (!recovered) return;
    for (const recovery::Recovered& group : *recovered) {
      listed_.insert(listed_.end(), group.lost.begin(), group.lost.end());
    }
  }

  void check_backup() {
    HttpResponse response;
    for (std::size_t attempt = 0; attempt < 20 && response.status != 200; ++attempt) {
      if (!context_.run_for(milliseconds(100))) return;
      response = ask_as_operator(1 + attempt % cluster_.size(),
                                 {.target = "/admin/api/v1/cluster/backup"});
    }
    admin::backup::Reader reader(nullptr);
    if (!reader.put(response.body) || !reader.finish()) {
      return context_.fail("damage", "no backup",
                           fmt::format("a backup got {} {:.200}", response.status, response.body));
    }
    for (const auto& [name, body] : vault_.objects) {
      if (response.body.find(body) != Bytes::npos) continue;
      context_.fail("damage", "backup",
                    fmt::format("a backup lacks {}, of which a disk had a good copy", name));
    }
  }

  const StormDraft& draft_;
  std::vector<Structure> structures_;
  Vault vault_;
  std::map<GroupId, raft::LogIndex> applied_;
  std::vector<sim::DiskContent> files_;  // The census was taken of these.
  CopyCensus census_;
  CopyCensus::Facts damaged_;
  bool harms_copies_ = false;        // It is drawn for each node.
  std::optional<bool> harms_index_;  // The first damaged leaf of each node decides it.
  std::set<std::size_t> not_restarted_;
  std::vector<kv::KeyRange> listed_;  // Recoveries have called these ranges lost.
};

}  // namespace

void add_damage(StormDraft& draft) {
  draft.allow_calm();
  // Clients read every value, but only the scrub finds a page that a follower does not use.
  const bool harms_pages = draft.has("damaged_pages") || draft.has("damaged_files");
  const bool scrubs = draft.stream("scrub of damage").chance(500'000) || harms_pages;
  // A replica that no log reaches any more is no good copy: nothing shows which of its rows are
  // current. So only the operator and a full disk cut the logs while pages are damaged.
  const std::uint64_t log_bytes = harms_pages ? 16 << 20 : 0;
  draft.configure([scrubs, log_bytes](NodeConfig& config) {
    config.log_bytes_max = std::max<std::uint64_t>(config.log_bytes_max, log_bytes);
    config.body_bytes_least = Vault::kLargeBytes;
    config.s3_inline_bytes_max = Vault::kLargeBytes / 2;
    config.wal_segment_bytes = 8 << 10;
    config.wal_bytes_max = std::max<std::uint64_t>({config.wal_bytes_max, 32 << 10, 4 * log_bytes});
    config.snapshot_chunk_bytes = std::max<std::size_t>(config.snapshot_chunk_bytes, 700);
    config.scrub_interval = milliseconds(scrubs ? 400 : 0);
  });
  draft.add_episode<Damage>();
}

}  // namespace keelson::scenarios
