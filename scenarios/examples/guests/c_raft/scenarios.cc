#include "scenarios/examples/guests/c_raft/scenarios.h"

#include <fmt/format.h>

#include <cstring>

#include "scenarios/base/faults/nemesis.h"
#include "scenarios/examples/guests/c_raft/narrator.h"
#include "scenarios/examples/guests/c_raft/promises.h"
#include "scenarios/examples/guests/c_raft/server.h"
#include "sim/heap.h"

namespace keelson::c_raft {
namespace {

using scenarios::FaultKind;
using scenarios::RunContext;
using namespace std::chrono_literals;

sim::Heap& heap_of(void* world) {
  return static_cast<sim::World*>(world)->running()->heap();
}

// The library's memory goes with the process of the server that took it.
class HeapsOfMachines {
 public:
  explicit HeapsOfMachines(sim::World& world) {
    heap_.data = &world;
    heap_.malloc = [](void* of, std::size_t size) { return heap_of(of).allocate(size); };
    heap_.free = [](void* of, void* block) { heap_of(of).give_back(block); };
    heap_.calloc = [](void* of, std::size_t count, std::size_t size) {
      return std::memset(heap_of(of).allocate(count * size), 0, count * size);
    };
    heap_.realloc = [](void* of, void* block, std::size_t size) {
      return heap_of(of).reallocate(block, size);
    };
    heap_.aligned_alloc = [](void* of, std::size_t alignment, std::size_t size) {
      return heap_of(of).allocate(size, alignment);
    };
    heap_.aligned_free = [](void* of, std::size_t, void* block) { heap_of(of).give_back(block); };
    raft_heap_set(&heap_);
  }
  ~HeapsOfMachines() { raft_heap_set_default(); }
  HeapsOfMachines(const HeapsOfMachines&) = delete;
  HeapsOfMachines& operator=(const HeapsOfMachines&) = delete;

 private:
  raft_heap heap_ = {};
};

Settings draw_settings(sim::Choices& choices) {
  sim::ChoiceStream& chance = choices.stream("c_raft/settings");
  Settings settings;
  settings.election_timeout_ms = pick<unsigned>(chance, {200, 100, 400});
  settings.heartbeat_ms = settings.election_timeout_ms / 10;
  settings.snapshot_threshold = pick<unsigned>(chance, {1024, 64, 8});
  settings.snapshot_trailing = pick<unsigned>(chance, {128, 16, 1});
  settings.pre_vote = chance.choose(2) == 1;
  return settings;
}

// What a Raft has to survive. Disks keep their word and no more: what else becomes of them is not
// the library's business but its user's.
scenarios::FaultPlan draw_plan(sim::Choices& choices, std::size_t servers, Duration span,
                               const Settings& settings) {
  scenarios::FaultProfile profile;
  for (const FaultKind kind :
       {FaultKind::full_disk, FaultKind::read_error, FaultKind::write_error, FaultKind::sync_error,
        FaultKind::rot, FaultKind::misdirected_write, FaultKind::misplaced_block,
        FaultKind::wiped_disk, FaultKind::step_wall_clock, FaultKind::cut_clients}) {
    profile.set(kind, 0);
  }
  profile.strike_leaders_per_thousand = 700;
  profile.election_timeout = std::chrono::milliseconds(settings.election_timeout_ms);
  return draw_fault_plan_in_time(choices, servers, span, profile);
}

void run_servers(RunContext& context, Promise promise, bool reports_before_sync = false) {
  const HeapsOfMachines heaps(context.world);
  Settings settings = draw_settings(context.choices);
  settings.reports_before_sync = reports_before_sync;
  Promises promises(context, promise);
  ServerNarrator narrator;
  const scenarios::Narration narration(context, narrator);
  const std::size_t count = context.choices.stream("c_raft/servers").chance(200'000) ? 5 : 3;
  std::map<raft_id, std::string> addresses;
  for (raft_id id = 1; id <= count; ++id) addresses[id] = fmt::format("n{}:7000", id);

  scenarios::NemesisTargets targets{.nodes = {}};
  for (raft_id id = 1; id <= count; ++id) {
    sim::Machine& machine = context.world.add_machine(fmt::format("n{}", id));
    machine.disk().set_tap(&promises);
    targets.nodes.push_back(&machine);
    machine.start([&, id](Env& env) {
      struct Running {
        ~Running() { narrator.runs(machine, nullptr); }
        ServerNarrator& narrator;
        const std::uint32_t machine;
      } running{narrator, machine.index()};
      Server server(env, machine, id, addresses, settings, promises);
      narrator.runs(machine.index(), &server);
      server.run();
    });
  }
  targets.leader = [&]() -> std::optional<std::size_t> {
    if (promises.latest_leader() == 0) return std::nullopt;
    return promises.latest_leader() - 1;
  };
  targets.leaders_seen = [&] { return promises.leads(); };

  const auto takes_writes = [&](std::size_t writes) {
    const std::size_t wanted = promises.acknowledged_count() + writes;
    const bool done = context.run_until([&] { return promises.acknowledged_count() >= wanted; },
                                        context.world.now() + 20s);
    if (!done) promises.fail(Promise::progress, "a healthy cluster took no writes within 20 s");
  };
  takes_writes(1);
  constexpr Duration kSpan = 4s;
  scenarios::Nemesis nemesis(context.world, std::move(targets),
                             draw_plan(context.choices, count, kSpan, settings));
  nemesis.start();
  context.run_for(kSpan);
  nemesis.heal_everything();
  takes_writes(20);
  scenarios::stop_machines(context.world);
}

template <Promise promise>
void run(RunContext& context) {
  run_servers(context, promise);
}

void run_wrong_adapter(RunContext& context) {
  run_servers(context, Promise::adapter, true);
}

}  // namespace

std::vector<scenarios::Scenario> all_scenarios() {
  return {
      {.name = "acknowledged_writes",
       .promise = "What was acknowledged is never replaced, and servers apply the same commands.",
       .must_reach = {"c_raft: a write was acknowledged"},
       .run = run<Promise::acknowledged_writes>},
      {.name = "one_leader",
       .promise = "No two servers lead in one term.",
       .must_reach = {},
       .run = run<Promise::one_leader>},
      {.name = "commitment",
       .promise = "A leader commits by counting copies of entries of its own term alone.",
       .must_reach = {},
       .run = run<Promise::commitment>},
      {.name = "addressees",
       .promise = "Every message is for a server that there is.",
       .must_reach = {},
       .run = run<Promise::addressees>},
      {.name = "installation",
       .promise = "A server does not stand for election while it stores its leader's snapshot.",
       .must_reach = {},
       .run = run<Promise::installation>},
      {.name = "progress",
       .promise = "A healthy cluster takes writes within 20 s.",
       .must_reach = {},
       .run = run<Promise::progress>},
      {.name = "adapter",
       .promise = "What the adapter reports as stored is durable.",
       .must_reach = {},
       .run = run<Promise::adapter>},
      {.name = "wrong_adapter",
       .promise = "The same of an adapter that reports too early: broken by design.",
       .must_reach = {},
       .run = run_wrong_adapter,
       .fails_by_design = true},
  };
}

}  // namespace keelson::c_raft
