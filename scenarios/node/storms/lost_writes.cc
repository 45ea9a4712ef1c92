#include "scenarios/node/storms/lost_writes.h"

#include <string>

#include "scenarios/node/storms/storm.h"
#include "scenarios/node/storms/storm_ending.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

// The state has many pages, and is copied to the database file often.
StormOptions storm_with_many_pages(bool has_scrub) {
  return {.nodes = 3,
          .groups = 1,
          .leases = false,
          .probes = false,
          .s3_clients = 4,
          .s3_interval = milliseconds(8),
          .s3_keys_a_bucket = 40,
          .s3_value_bytes_most = 1500,
          .plan = FaultPlan{},
          .adjust = [has_scrub](NodeConfig& config) {
            config.election_timeout = milliseconds(150);
            config.heartbeat_interval = milliseconds(30);
            config.wal_segment_bytes = 4 << 20;
            config.wal_bytes_max = 64 << 20;
            config.log_bytes_max = 8 << 10;
            config.snapshot_chunk_bytes = 16 << 10;
            config.state_unsaved_bytes_limit = 4 << 10;
            config.scrub_interval = milliseconds(has_scrub ? 100 : 0);
          }};
}

class LostWrites {
 public:
  explicit LostWrites(RunContext& context)
      : context_(context),
        chance_(context.choices.stream("lost_writes/script")),
        storm_(context, storm_with_many_pages(chance_.chance(500'000))),
        victim_(chance_.choose(3)),
        machine_(storm_.cluster().machine(victim_ + 1)) {}

  void run() {
    if (!storm_.set_up()) return;
    storm_.nemesis().start();
    if (!context_.run_for(milliseconds(300))) return;
    for (int round = 0; round < 2; ++round) {
      lose_writes_and_restart();
      let_victim_lead();
      if (!context_.run_for(milliseconds(300))) return;
    }
    heal_and_check(storm_);
  }

 private:
  // Half of the rounds lose single pages. The others lose the writes to any subset of the files.
  sim::SimDisk::WriteFilter draw_filter() {
    if (!chance_.chance(500'000)) {
      return [this](const std::string& path, std::uint64_t /*offset*/) {
        return path == "state/state.db" && chance_.chance(200'000);
      };
    }
    const std::uint64_t files = 1 + chance_.choose(15);
    return [files](const std::string& path, std::uint64_t /*offset*/) {
      return ((files & 1) != 0 && path == "state/state.db") ||
             ((files & 2) != 0 && path == "state/state.db-wal") ||
             ((files & 4) != 0 && path.starts_with("state/PAGES.")) ||
             ((files & 8) != 0 && path == "state/DURABLE");
    };
  }

  // The node goes down soon after the loss, or it would find it by what it has in memory.
  void lose_writes_and_restart() {
    const std::uint64_t incarnation = machine_.incarnation();
    const std::size_t harms = machine_.disk().harms().size();
    storm_.nemesis().lose_writes(victim_, draw_filter());
    for (int step = 0; step < 100 && machine_.disk().harms().size() <= harms; ++step) {
      if (!context_.run_for(milliseconds(3))) break;
    }
    pause(20);
    storm_.nemesis().lose_writes(victim_, {});
    pause(20);
    const bool is_unaware = machine_.is_running() && machine_.incarnation() == incarnation;
    strike(chance_.chance(500'000) ? FaultKind::crash : FaultKind::kill, victim_, milliseconds(10));
    if (is_unaware && machine_.disk().is_harmed()) {
      context_.report.reached("storm: a node restarted with a lost write that it had not found");
    }
    (void)context_.run_for(milliseconds(60));
  }

  // Only a leader serves rows and sends snapshots. The node that is cut off may need one later.
  void let_victim_lead() {
    const auto leader = storm_.latest_leader();
    if (leader && *leader != victim_) strike(FaultKind::isolate, *leader, milliseconds(250));
  }

  void strike(FaultKind kind, std::size_t node, Duration duration) {
    storm_.nemesis().strike({.kind = kind, .duration = duration, .targets = {node}});
  }
  void pause(std::uint64_t milliseconds_max) {
    (void)context_.run_for(milliseconds(chance_.choose(milliseconds_max + 1)));
  }

  RunContext& context_;
  sim::ChoiceStream& chance_;
  Storm storm_;
  const std::size_t victim_;  // Always the same node, so that the damage stays within a minority.
  sim::Machine& machine_;
};

}  // namespace

Scenario lost_writes() {
  return {.name = "lost_writes",
          .promise =
              "A node whose disk has dropped writes to its state serves no old rows after a "
              "restart, and gets the state back from its peers.",
          .must_reach = {"storm: a node restarted with a lost write that it had not found",
                         "node: damaged state put aside", "raft: snapshot installed",
                         "scrub: replicas agree", "scrub: found damage"},
          .run = [](RunContext& context) { LostWrites(context).run(); }};
}

}  // namespace keelson::scenarios
