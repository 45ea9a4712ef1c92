// Three ways to lose a leader that need not cost an election timeout, one after another in a drawn
// order, on one healthy cluster: it is cut off from its peers for about as long as it takes to give
// up, its disk fills up, or it is told to stop. Whether somebody leads is asked as a balancer asks:
// every node, over and over.
#include "scenarios/node/storms/without_leader.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/node/storms/storm.h"
#include "scenarios/protocols/http/http_client.h"
#include "scenarios/stage/words.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class WithoutLeader {
 public:
  explicit WithoutLeader(RunContext& context)
      : context_(context),
        chance_(context.choices.stream("without_leader/story")),
        storm_(context, {.groups = 1,
                         .profile = {},
                         .probe_interval = milliseconds(300),
                         .s3_clients = 1,
                         .plan = FaultPlan{}}),
        balancer_(context.world.add_machine("balancer")) {}

  void run() {
    if (!storm_.set_up()) return;
    storm_.nemesis().start();
    balancer_.start([this](Env& env) { probe_all(env); });
    const std::size_t first = chance_.choose(3);
    for (std::size_t i = 0; i < 3 && !context_.report.failed(); ++i) {
      // Whoever leads has led for a while, and all have caught up.
      if (!context_.run_for(6 * election_timeout())) break;
      lose_leader((first + i) % 3);
    }
    balancer_.kill();
    if (context_.report.failed()) return;
    storm_.heal();
    storm_.demand_progress();
    if (!context_.report.failed()) storm_.check();
  }

 private:
  Duration election_timeout() const { return storm_.config().election_timeout; }

  void lose_leader(std::size_t how) {
    term_before_ = storm_.claim().latest()->term.value;
    const std::size_t leader = *storm_.latest_leader();
    const Duration step = election_timeout() / 100;
    FaultAction fault{
        .kind = FaultKind::isolate, .duration = 6 * election_timeout(), .targets = {leader}};
    if (how == 0) {
      fault.duration = step * static_cast<std::int64_t>(80 + chance_.choose(100));
      storm_.nemesis().strike(fault);
      if (!context_.run_for(fault.duration)) return;
      return demand_leader("its leader could reach the others again after a short cut",
                           "without leader: a cut was over");
    }
    fault.kind = how == 1 ? FaultKind::full_disk : FaultKind::stop;
    fault.bytes = storm_.config().disk_reserve_bytes * 3 / 4;
    storm_.nemesis().strike(fault);
    demand_leader(how == 1 ? "its leader's disk was full" : "its leader was told to stop",
                  how == 1 ? "without leader: a disk was full" : "without leader: one was stopped");
  }

  // A term without a leader: its candidates stood at the same instant and shared the votes, which
  // chance alone decides. The next election comes within two election timeouts.
  Duration spent_on_split_votes() {
    const auto terms =
        static_cast<std::int64_t>(storm_.claim().latest()->term.value - term_before_);
    return 2 * election_timeout() * std::max<std::int64_t>(terms - 1, 0);
  }

  // A leader whose disk is full refuses writes that the others could take, so it must hand over.
  bool watch_leader(Duration span) {
    const sim::TrueTime end = context_.world.now() + span;
    const std::size_t number = *storm_.latest_leader() + 1;
    const auto is_full = [&] {
      Node* const node = storm_.cluster().node(number);
      return node != nullptr && node->raft().disk_is_full();
    };
    const bool was_full = context_.run_until(is_full, end + -2 * election_timeout());
    if (!context_.run_until(end)) return false;
    if (was_full && storm_.claim().latest()->term.value == term_before_) {
      context_.fail("without leader", "a leader with a full disk kept the lead");
    }
    return !context_.report.failed();
  }

  // From now on, and for some election timeouts, there is never no leader for half of one.
  void demand_leader(std::string_view since_when, std::string_view mark) {
    const sim::TrueTime begin = context_.world.now();
    greens_ = {begin};
    if (!watch_leader(4 * election_timeout())) return;
    greens_.push_back(context_.world.now());
    std::sort(greens_.begin(), greens_.end());
    Duration longest{};
    for (std::size_t i = 1; i < greens_.size(); ++i) {
      longest = std::max<Duration>(longest, greens_[i] - greens_[i - 1]);
    }
    context_.report.reached(mark);
    const Duration bound = election_timeout() / 2 + spent_on_split_votes();
    if (longest <= bound) return;
    context_.fail("without leader", since_when,
                  fmt::format("the cluster was without a leader for {} after {}; the bound "
                              "is {}",
                              say(longest), since_when, say(bound)));
  }

  // A probe that hangs holds up no other.
  void probe_all(Env& env) {
    TaskGroup probes(env.scheduler);
    while (true) {
      for (std::size_t node = 1; node <= storm_.cluster().size(); ++node) {
        probes.spawn("balancer's probe", [this, &env, node] { probe(env, node); });
      }
      env.scheduler.sleep_for(election_timeout() / 25);
    }
  }

  void probe(Env& env, std::size_t node) {
    HttpClient client(env.network, env.scheduler, Cluster::address(node, kS3Port));
    const sim::TrueTime start = context_.world.now();
    const auto result =
        client.call({.method = "GET", .target = leader_target("s3"), .headers = {}, .body = {}},
                    Deadline::in(env.clock, election_timeout()));
    const bool is_green = result.end == CallResult::End::answered && result.response.status == 200;
    if (is_green) greens_.push_back(start);
  }

  RunContext& context_;
  sim::ChoiceStream& chance_;
  Storm storm_;
  sim::Machine& balancer_;
  std::uint64_t term_before_ = 0;      // The fault.
  std::vector<sim::TrueTime> greens_;  // When probes began that were answered 200.
};

void run_without_leader(RunContext& context) {
  WithoutLeader(context).run();
}

}  // namespace

Scenario without_leader() {
  return {.name = "without_leader",
          .promise =
              "After a short partition, and when a leader stops or runs out of space, there is a "
              "leader within half an election timeout, unless votes are split.",
          .must_reach = {"without leader: a cut was over", "without leader: a disk was full",
                         "without leader: one was stopped", "raft: heard that the leader gave up",
                         "raft: leader without space handed over"},
          .run = run_without_leader};
}

}  // namespace keelson::scenarios
