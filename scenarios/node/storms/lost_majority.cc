// Five machines hold three or five copies of each group. Two or three are cut off and go on for a
// while, so that they commit what the others never see. An operator takes a partial backup and
// recovers the lost groups, while a survivor may lose power. Then the lost machines return.
#include "scenarios/node/storms/lost_majority.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "admin/backup/backup_format.h"
#include "admin/requests/json_body.h"
#include "core/kv/spread.h"
#include "scenarios/node/model/model_check.h"
#include "scenarios/node/oracles/probe_protocol.h"
#include "scenarios/node/oracles/recovery_checks.h"
#include "scenarios/node/workloads/operator_calls.h"
#include "sim/disk/sim_disk.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

namespace {

namespace json = boost::json;
using std::chrono::milliseconds;
using std::chrono::seconds;

class LostMajority {
 public:
  explicit LostMajority(RunContext& context)
      : context_(context),
        chance_(context.choices.stream("lost_majority/story")),
        fate_(static_cast<Fate>(chance_.choose_weighted({3, 2, 1}))),
        twist_(fate_ == Fate::keeps_running ? Twist::none : static_cast<Twist>(chance_.choose(3))),
        lost_(some_machines(twist_ == Twist::laggard ? 3 : 2 + chance_.choose(2))),
        checks_(context, names_of_survivors()),
        cluster_(context.world, config(), &checks_),
        operator_(context.world.add_machine("operator")) {}
  ~LostMajority() { stop_machines(context_.world); }

  void run() {
    cluster_.start();
    if (!shape_groups()) return;
    write_for(milliseconds(600));
    if (chance_.choose(2) == 0 && !begin_move()) return;
    if (twist_ == Twist::haste) {
      kill_machines();
    } else {
      lose_machines();
      if (!check_survey_and_backup()) return;
    }
    if (!recover() || !mark_ranges()) return;
    if (bring_back() && await_full_groups()) check_all_nodes();
  }

 private:
  enum class Fate { restarts, keeps_running, loses_disk };
  // Either a survivor misses the last writes, or the operator is faster than an election timeout.
  enum class Twist { none, laggard, haste };

  static constexpr std::size_t kMachines = 5;
  static constexpr std::size_t kGroups = 4;
  static constexpr std::size_t kRanges = 2 * kGroups;  // Range 2g + 1 is the upper half of group g.

  NodeConfig config() {
    NodeConfig config = scenario_config(kMachines, kGroups);
    config.bootstrap_wait = milliseconds(100);  // It also sets how soon a node dials its peers.
    config.admin_token = kOperatorToken;
    if (chance_.choose(2) == 1) config.lease = config.election_timeout * 9 / 10;
    return config;
  }
  static Bytes first_key(std::size_t range) {
    return range == kRanges ? Bytes() : kv::nth_spread(kv::kSpreads * range / kRanges);
  }

  std::set<std::size_t> some_machines(std::size_t count) {
    std::set<std::size_t> numbers;
    for (std::size_t number = 1; number <= kMachines; ++number) {
      if (chance_.choose(kMachines + 1 - number) < count - numbers.size()) numbers.insert(number);
    }
    return numbers;
  }
  std::vector<std::size_t> survivors() const {
    std::vector<std::size_t> numbers;
    for (std::size_t number = 1; number <= kMachines; ++number) {
      if (!lost_.contains(number)) numbers.push_back(number);
    }
    return numbers;
  }
  std::set<std::string> names_of_survivors() const {
    std::set<std::string> names;
    for (const std::size_t number : survivors()) names.insert(to_string(NodeId(number)));
    return names;
  }
  std::size_t any_survivor() { return survivors()[chance_.choose(kMachines - lost_.size())]; }
  std::size_t surviving_voters(std::size_t group) const {
    return static_cast<std::size_t>(
        std::ranges::count_if(voters_[group], [this](auto id) { return !lost_.contains(id); }));
  }
  bool is_lost(std::size_t group) const {
    return 2 * surviving_voters(group) < voters_[group].size();
  }
  json::array lost_groups() const {
    json::array names;
    for (std::size_t group = 0; group < kGroups; ++group) {
      if (is_lost(group)) names.emplace_back(to_string(GroupId(group)));
    }
    return names;
  }

  bool achieve(std::size_t number, const char* what, const NodeWork& work) {
    return achieve_in_node(context_, cluster_, number, what, work);
  }

  // --- before the loss ---

  bool shape_groups() {
    const auto has_map = [](Node& node, Deadline) {
      return node.coordinator().shards().version() != 0;
    };
    if (!achieve(0, "a healthy cluster wrote no shard map", has_map)) return false;
    for (std::size_t group = 0; group < kGroups; ++group) {
      // Only a group of five can lose its majority and keep two replicas.
      const bool may_be_large = group == 0 || twist_ == Twist::laggard;
      voters_[group] = some_machines(may_be_large && chance_.choose(2) == 0 ? kMachines : 3);
      for (std::size_t number = 1; number <= kMachines; ++number) {
        if (!voters_[group].contains(number) && !take_out(GroupId(group), NodeId(number))) {
          return false;
        }
      }
    }
    return true;
  }

  // Every machine stays a member of the default group, as with placement.
  bool take_out(GroupId group, NodeId id) {
    return achieve(0, "a healthy group changed no member", [=](Node& node, Deadline deadline) {
      const raft::Raft& core = node.raft().core(group);
      if (!core.may_change_configuration()) return false;
      if (!core.configuration().is_voter(id)) return true;
      const auto change = group == GroupId(0) ? raft::ConfigurationChange(raft::Demote{id})
                                              : raft::ConfigurationChange(raft::Remove{id});
      (void)node.raft().change_configuration(group, change, core.configuration().index, deadline);
      return false;
    });
  }

  // The machines are lost somewhere in this move, or soon after it.
  bool begin_move() {
    const std::size_t range = 2 * source_ + 1;
    moves_ = true;
    // A shard that moves takes a survivor's rows to a group that may lose them.
    checks_.exempt({first_key(range), first_key(range + 1)});
    const auto split_and_move = [=, this](Node& node, Deadline deadline) {
      const kv::ShardMap map = node.coordinator().shards();
      const Bytes from = first_key(range);
      if (map.move() || map.group_of(from) == GroupId(target_)) return true;
      const auto change = map.range_of(from).from == from
                              ? kv::ShardChange(kv::MoveShard{from, GroupId(target_)})
                              : kv::ShardChange(kv::SplitShard{from});
      (void)node.coordinator().shard_directory().change(change, map.version(), deadline);
      return false;
    };
    if (!achieve(0, "a healthy cluster moved no shard", split_and_move)) return false;
    if (chance_.choose(3) == 0) {
      write_for(milliseconds(chance_.choose(350)));
      return true;
    }
    // The steps follow each other within milliseconds, so a drawn time would seldom part them.
    const std::size_t steps = 1 + chance_.choose(5);
    (void)context_.run_until([&] { return checks_.move_steps() >= steps; },
                             context_.world.now() + seconds(1));
    return true;
  }

  // Sends writes to any node: of one key, or of two, which are mostly in two groups.
  void write_for(Duration span) {
    const sim::TrueTime end = context_.world.now() + span;
    do {
      std::vector<std::size_t> ranges{chance_.choose(kRanges)};
      const bool has_two_keys = chance_.choose(3) == 0;
      if (has_two_keys) ranges.push_back(chance_.choose(kRanges));
      write(1 + chance_.choose(kMachines), ranges);
    } while (context_.run_until(std::min(end, context_.world.now() + milliseconds(15))) &&
             context_.world.now() < end);
  }

  void write(std::size_t number, const std::vector<std::size_t>& ranges) {
    kv::Batch batch{.token = fmt::format("token-{}", writes_)};
    for (const std::size_t range : ranges) {
      batch.mutations.push_back(
          {first_key(range) + fmt::format("key-{}", ++writes_), "written once"});
    }
    const bool is_safe = is_recovered_ && (!lost_.contains(number) || are_all_told_);
    const bool is_healthy = std::ranges::none_of(ranges, [this](std::size_t range) {
      return is_lost(range / 2) || (range == 2 * source_ + 1 && is_lost(target_));
    });
    (void)cluster_.spawn_client(number, [=, this](Env& env, Node& node) {
      const auto done = node.coordinator().execute(batch, Deadline::in(env.clock, seconds(1)));
      if (!done || !done->applied) return;
      if (is_healthy && is_down_) context_.report.reached("recovery: a healthy group kept serving");
      if (!is_healthy && !is_safe && is_cut_off_ && lost_.contains(number)) {
        context_.report.reached("recovery: the old majority acknowledged a write");
      }
      for (const kv::Mutation& mutation : batch.mutations) {
        if (is_safe) checks_.require(mutation.key, "it was acknowledged after the recovery");
        if (is_healthy) checks_.require(mutation.key, "a healthy group acknowledged it");
      }
    });
  }

  // Connections are reset, so no survey waits for these machines. Their leaders still lead.
  void kill_machines() {
    for (const std::size_t number : lost_) {
      cluster_.machine(number).kill();
      if (fate_ == Fate::loses_disk) cluster_.machine(number).disk().wipe();
    }
    is_down_ = true;
    write_for(milliseconds(100));
  }

  void lose_machines() {
    sim::Machine& laggard = cluster_.machine(any_survivor());
    if (twist_ == Twist::laggard) {
      laggard.kill();
      write_for(milliseconds(500));
    }
    std::vector<sim::Machine*> sides[2];
    for (std::size_t number = 1; number <= kMachines; ++number) {
      sides[lost_.contains(number) ? 1 : 0].push_back(&cluster_.machine(number));
    }
    context_.world.network().partition(sides[0], sides[1]);
    is_cut_off_ = true;
    const bool goes_on = chance_.choose(2) == 0;
    if (goes_on) write_for(milliseconds(chance_.choose(900)));
    for (sim::Machine* const machine : sides[1]) {
      if (fate_ != Fate::keeps_running) machine->crash();
      if (fate_ == Fate::loses_disk) machine->disk().wipe();
    }
    if (fate_ != Fate::keeps_running) context_.world.network().heal_all();
    is_down_ = true;
    write_for(milliseconds(600));
    if (twist_ == Twist::laggard) {
      laggard.restart();  // The leaders of the lost groups have stepped down, so it stays behind.
      write_for(milliseconds(300));
    }
    note_surviving_logs();
  }

  // A log may have committed entries that its node has not applied.
  void note_surviving_logs() {
    for (GroupId group(0); group.value < kGroups; group = group.next()) {
      std::set<raft::LogIndex> ends;
      for (const std::size_t number : survivors()) {
        Node* const node = cluster_.node(number);
        if (node == nullptr || !voters_[group.value].contains(number)) continue;
        const raft::Raft& core = node->raft().core(group);
        checks_.note_surviving_log(group, core.last_log_term(), core.last_log_index());
        ends.insert(core.last_log_index());
      }
      if (is_lost(group.value) && ends.size() > 1) {
        context_.report.reached("recovery: one surviving replica was behind another");
      }
    }
  }

  // --- the operator ---

  HttpResponse ask(std::size_t number, const HttpRequest& request,
                   const std::function<void()>& meanwhile = {}) {
    return ask_admin(context_, operator_, number, request, meanwhile);
  }

  std::optional<Bytes> ask_until_done(const HttpRequest& request, const char* what) {
    for (int tries = 0; tries < 40 && !context_.report.failed(); ++tries) {
      HttpResponse response = ask(any_survivor(), request);
      if (response.status == 200) return std::move(response.body);
      write_for(milliseconds(100));
    }
    context_.fail("liveness", what);
    return std::nullopt;
  }

  bool check_survey_and_backup() {
    const auto body = ask_until_done({.target = "/admin/api/v1/recovery"}, "no survey was taken");
    if (!body) return false;
    const json::object survey = admin::parse_object(*body).value_or(json::object());
    json::array named;
    for (const json::value& group : survey.at("lost").as_array()) named.push_back(group.at("id"));
    if (named != lost_groups()) {
      context_.fail("recovery", "wrong survey",
                    fmt::format("it names {} as lost, not {}", json::serialize(named),
                                json::serialize(lost_groups())));
    }
    if (named.empty() || named.size() == kGroups || chance_.choose(2) == 0) {
      return !context_.report.failed();
    }
    const auto file = ask_until_done({.target = "/admin/api/v1/cluster/backup?partial=true"},
                                     "no partial backup was taken");
    if (!file) return false;
    admin::backup::Reader reader(nullptr);
    const auto summary = reader.put(*file) ? reader.finish() : Error{ErrorCode::corrupt, ""};
    if (!summary || summary->header.absent().size() != named.size()) {
      context_.fail("recovery", "the partial backup is damaged, or lacks other groups");
    }
    context_.report.reached("recovery: a partial backup was taken");
    return !context_.report.failed();
  }

  static HttpRequest recovery_of(const json::array& groups, const json::array& machines) {
    return {
        .method = "POST",
        .target = "/admin/api/v1/recovery",
        .headers = {{"Content-Type", "application/json"}},
        .body = json::serialize(json::object{{"accept_data_loss", groups}, {"lost", machines}})};
  }

  // The operator names no machine, or a healthy group, or leaves out a lost default group.
  bool check_refusal(json::array machines) {
    const std::size_t group = context_.choices.stream("lost_majority/mistake").choose(2 * kGroups);
    if (group >= kGroups) return true;
    json::array groups;
    groups.emplace_back(to_string(GroupId(group)));
    if (is_lost(group) && (group == 0 || !is_lost(0))) machines.clear();
    const HttpRequest request = recovery_of(groups, machines);
    const int status = ask(survivors().front(), request).status;
    if (status != 409) {
      context_.fail("recovery", "not refused", fmt::format("{} got {}", request.body, status));
    }
    return !context_.report.failed();
  }

  bool recover() {
    json::array machines;
    for (const std::size_t number : lost_) machines.emplace_back(to_string(NodeId(number)));
    const HttpRequest request = recovery_of(lost_groups(), machines);
    if (lost_groups().empty()) {
      checks_.require_keys_from_before_move();
      return is_recovered_ = true;
    }
    if (twist_ != Twist::haste && !check_refusal(machines)) return false;
    if (twist_ == Twist::haste) {
      if (!recover_at_a_leader(request)) return false;
    } else if (chance_.choose(2) == 0) {
      sim::Machine& victim = cluster_.machine(any_survivor());
      const auto lose_power = [&] {
        context_.run_for(std::chrono::microseconds(chance_.choose(40'000)));
        victim.crash();
      };
      if (ask(any_survivor(), request, lose_power).status != 200) {
        context_.report.reached("recovery: it was interrupted");
      }
      victim.restart();
    }
    if (!ask_until_done(request, "the recovery did not succeed")) return false;
    if (is_lost(0)) context_.report.reached("recovery: of the default group");
    if (moves_ && !checks_.has_switched()) context_.report.reached("recovery: during a move");
    if (!is_lost(target_) || !checks_.has_switched()) checks_.require_keys_from_before_move();
    for (std::size_t group = 0; group < kGroups; ++group) {
      if (surviving_voters(group) == 0 && group > 0) {
        context_.report.reached("recovery: of a group without a replica");
      }
    }
    is_down_ = false;
    return is_recovered_ = true;
  }

  // Every survivor answers and no fault strikes, so the first attempt must succeed.
  bool recover_at_a_leader(const HttpRequest& request) {
    for (const std::size_t number : survivors()) {
      if (!old_group_led_by(*cluster_.node(number))) continue;
      context_.report.reached("recovery: a survivor still led a lost group");
      const HttpResponse response = ask(number, request);
      if (response.status == 200) return true;
      context_.fail("recovery", "refused",
                    fmt::format("n{} still led a lost group, and did not recover it: {} {}", number,
                                response.status, response.body));
      return false;
    }
    return true;
  }

  std::optional<GroupId> old_group_led_by(Node& node) const {
    for (GroupId group(0); group.value < kGroups; group = group.next()) {
      const raft::Raft& core = node.raft().core(group);
      const bool is_old = raft::epoch_of(core.current_term()) == raft::Epoch();
      if (is_lost(group.value) && is_old && core.role() == raft::Role::leader) return group;
    }
    return std::nullopt;
  }

  // Writes a key in each range that no old replica has.
  bool mark_ranges() {
    for (std::size_t range = 0; range < kRanges; ++range) {
      const kv::Batch batch{.mutations = {{first_key(range) + "mark", "new"}}};
      const auto put = [batch](Node& node, Deadline deadline) {
        return node.coordinator().execute(batch, deadline).has_value();
      };
      if (!achieve(any_survivor(), "a recovered group took no write", put)) return false;
      checks_.require(batch.mutations.front().key, "it was acknowledged after the recovery");
    }
    return true;
  }

  // --- the return ---

  // Machines that restart are tried from their first moment. Those that kept running are promised
  // nothing until they are connected again.
  bool bring_back() {
    context_.world.network().heal_all();
    if (fate_ == Fate::keeps_running && !await_connections()) return false;
    for (const std::size_t number : lost_) {
      if (fate_ != Fate::keeps_running) cluster_.machine(number).restart();
    }
    are_all_told_ = true;
    for (int round = 0; round < 24 && !context_.report.failed(); ++round) {
      for (const std::size_t number : lost_) try_returned(number);
      write_for(milliseconds(1 + 2 * round));
    }
    return !context_.report.failed();
  }

  // A survivor tells of the recovery before it answers a call. So a node has heard of it as soon as
  // a survivor has answered, whatever the node says of itself.
  bool await_connections() {
    for (const std::size_t number : lost_) {
      cluster_.spawn_client(number, [number, this](Env& env, Node& node) {
        const NodeId survivor(survivors().front());
        while (!node.call_admin(survivor, {}, Deadline::in(env.clock, seconds(1)))) {
          env.scheduler.sleep_for(milliseconds(2));
        }
        ++connected_;
        try_read(number, env, node);
      });
    }
    return context_.demand("recovery", "an old replica reached no survivor", seconds(20),
                           [this] { return connected_ == lost_.size(); });
  }

  // REQUIRES: the node has heard of the recovery, or has restarted since.
  void try_read(std::size_t number, Env& env, Node& node) {
    if (const auto group = old_group_led_by(node)) {
      return context_.fail("recovery", "stale leader",
                           fmt::format("n{} leads the old {} although it was told of the recovery",
                                       number, to_string(*group)));
    }
    const Bytes key = first_key(chance_.choose(kRanges)) + "mark";
    const auto values = node.coordinator().get({key}, Deadline::in(env.clock, seconds(1)));
    if (!values) return;
    context_.report.reached("recovery: a returned machine answered a read");
    if (values->front()) return;
    context_.fail("recovery", "stale read", fmt::format("n{} read from an old replica", number));
  }

  void try_returned(std::size_t number) {
    const bool serves =
        cluster_.spawn_client(number, std::bind_front(&LostMajority::try_read, this, number));
    if (!serves || !is_lost(0) || chance_.choose(3) != 0) return;
    const int status = ask(number, {.target = leader_target("admin")}).status;
    if (status == 200 && !checks_.has_new_state(cluster_.machine(number), GroupId(0))) {
      context_.fail("recovery", "stale leader",
                    fmt::format("n{} answered 200 as leader of the old default group", number));
    }
  }

  // Each former voter of a group that kept a replica must get its data and its vote back.
  bool await_full_groups() {
    for (std::size_t group = 0; group < kGroups; ++group) {
      if (surviving_voters(group) == 0 && group > 0) continue;
      const auto is_full = [=, this](Node& node, Deadline) {
        const raft::Raft& core = node.raft().core(GroupId(group));
        return core.may_change_configuration() &&
               core.configuration().voters_count() >= voters_[group].size();
      };
      if (!achieve(0, "an old replica did not get its vote back", is_full)) return false;
      if (is_lost(group)) context_.report.reached("recovery: an old replica was overwritten");
    }
    return true;
  }

  // A scan also waits for every lock, so it ends only if all transactions are settled.
  void check_all_nodes() {
    const auto read_all = [this](Node& node, Deadline deadline) {
      if (node.coordinator().shards().move()) return false;
      RecoveryChecks before = checks_;  // Writes may still be on their way.
      std::set<Bytes> found;
      for (Bytes from = first_key(0); !from.empty();) {
        const auto reply =
            node.coordinator().scan({.from = from, .to = {}, .rows_limit = 1000}, deadline);
        if (!reply) return false;
        for (const kv::ScannedRow& row : reply->rows) found.insert(row.key);
        from = reply->covered_to;
      }
      before.check_keys(found);
      return true;
    };
    context_.run_for(milliseconds(100));
    for (std::size_t number = 1; number <= kMachines; ++number) {
      if (!achieve(number, "a node did not serve all keys after the recovery", read_all)) return;
    }
  }

  RunContext& context_;
  sim::ChoiceStream& chance_;
  const Fate fate_;
  const Twist twist_;
  const std::set<std::size_t> lost_;  // By number, as all machines here.
  std::set<std::size_t> voters_[kGroups];
  const std::size_t source_ = chance_.choose(kGroups);
  const std::size_t target_ = (source_ + 1 + chance_.choose(kGroups - 1)) % kGroups;
  bool moves_ = false;
  bool is_cut_off_ = false;
  bool is_down_ = false;
  bool is_recovered_ = false;
  bool are_all_told_ = false;
  std::size_t connected_ = 0;  // Counts the lost machines that a survivor has answered again.
  std::size_t writes_ = 0;
  RecoveryChecks checks_;
  Cluster cluster_;
  ModelCheck model_{context_, cluster_};
  sim::Machine& operator_;
};

}  // namespace

Scenario lost_majority() {
  return {.name = "lost_majority",
          .promise =
              "A recovery keeps all that healthy groups and surviving replicas have, and "
              "replicas that return never serve as the old group.",
          .must_reach = {"recovery: a healthy group kept serving",
                         "recovery: the old majority acknowledged a write",
                         "recovery: a partial backup was taken", "recovery: it was interrupted",
                         "recovery: of the default group", "recovery: during a move",
                         "recovery: of a group without a replica",
                         "recovery: a returned machine answered a read",
                         "recovery: an old replica was overwritten",
                         "recovery: one surviving replica was behind another",
                         "recovery: a survivor still led a lost group"},
          .run = [](RunContext& context) { LostMajority(context).run(); }};
}

}  // namespace keelson::scenarios
