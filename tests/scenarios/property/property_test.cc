// Properties over generated plans and workloads, of a system that is not Keelson: a box that keeps
// the largest number it was sent. It answers before its file is synced, so a loss of power can make
// it forget.
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <rapidcheck.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <set>

#include "core/runtime/env.h"
#include "scenarios/base/faults/nemesis.h"
#include "scenarios/base/property/fault_plans.h"
#include "scenarios/base/property/workloads.h"
#include "scenarios/base/run.h"
#include "tests/properties/promise.h"

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;
using properties::falsify;
using properties::holds;

int number_of(std::string_view text) {
  int number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

// A number has eight digits, which may arrive in pieces.
std::optional<int> receive_number(Connection& connection, Deadline deadline) {
  std::string text;
  for (char part[8]; text.size() < sizeof part;) {
    const auto size = connection.read(part, deadline);
    if (!size || *size == 0) return std::nullopt;
    text.append(part, *size);
  }
  return number_of(text);
}

void keep_largest(Env& env, bool syncs) {
  const auto file = env.disk.open("largest", OpenMode::create, Deadline::never());
  if (syncs) (void)env.disk.sync_directory("", Deadline::never());
  const auto listener = env.network.listen("box:1");
  char text[16];
  while (const auto connection = (*listener)->accept(Deadline::never())) {
    const auto asked = receive_number(**connection, Deadline::never());
    if (!asked) continue;
    const auto had = (*file)->pread(text, 0, Deadline::never());
    const int largest = std::max(*asked, number_of({text, had ? *had : 0}));
    (void)(*file)->pwrite(fmt::format("{:08}", largest), 0, Deadline::never());
    if (syncs) (void)(*file)->sync(Deadline::never());
    (void)(*connection)->write(fmt::format("{:08}", largest), Deadline::never());
  }
}

struct Played {
  std::optional<Failure> failure;
  int answers = 0;
};

Played play(const FaultPlan& plan, const std::vector<Request<int>>& requests, bool syncs) {
  Played played;
  const auto run = [&](RunContext& context) {
    sim::Machine& box = context.world.add_machine("box");
    box.start([=](Env& env) { keep_largest(env, syncs); });
    context.world.add_machine("client").start([&](Env& env) {
      int largest = 0;
      const Instant began = env.clock.now();
      for (const Request<int>& request : requests) {
        env.scheduler.sleep_until(began + request.at);
        const Deadline deadline = Deadline::in(env.clock, 100ms);
        const auto connection = env.network.connect("box:1", deadline);
        if (!connection || !(*connection)->write(fmt::format("{:08}", request.operation), deadline))
          continue;
        const auto answer = receive_number(**connection, deadline);
        if (!answer) continue;
        ++played.answers;
        if (*answer < largest) context.fail("box", "it forgot the largest number");
        largest = std::max(largest, *answer);
      }
    });
    Nemesis nemesis(context.world, {.nodes = {&box}}, plan);
    nemesis.start();
    context.run_for(3s);
    stop_machines(context.world);
  };
  sim::Choices choices(1);
  played.failure =
      run_scenario({.name = "box", .promise = "", .must_reach = {}, .run = run}, choices).failure;
  return played;
}

const PlanBounds kCrashes{.kinds = {FaultKind::crash, FaultKind::kill, FaultKind::pause}};

TEST(PropertyTest, ABoxThatSyncsForgetsNothing) {
  int answers = 0;
  EXPECT_TRUE(holds("a box that syncs forgets nothing", 200, [&] {
    const auto plan = *fault_plans(1, kCrashes);
    const auto requests = *workloads(rc::gen::inRange(1, 100));
    const Played played = play(plan, requests, true);
    answers += played.answers;
    RC_ASSERT(!played.failure);
  }));
  EXPECT_GT(answers, 1'000);
}

TEST(PropertyTest, ABoxThatDoesNotIsShownByOneLossOfPowerAndTwoRequests) {
  std::vector<FaultKind> kinds;
  std::size_t requests_left = 0;
  const auto broken = falsify(1, [&] {
    const auto plan = *fault_plans(1, kCrashes);
    const auto requests = *workloads(rc::gen::inRange(1, 100));
    if (!play(plan, requests, false).failure) return;
    kinds.clear();
    for (const FaultAction& action : plan.actions) kinds.push_back(action.kind);
    requests_left = requests.size();
    RC_FAIL("it forgot");
  });
  ASSERT_TRUE(broken.has_value());
  EXPECT_EQ(kinds, std::vector{FaultKind::crash}) << broken->told;
  EXPECT_EQ(requests_left, 2u) << broken->told;
}

TEST(PropertyTest, DefaultPlansFitAnyNumberOfNodesSplitMessagesAndSpareSyncedData) {
  for (const std::size_t nodes : {1, 2, 7, 70}) {
    bool splits = false;
    std::set<std::size_t> targets;
    for (std::uint64_t seed = 0; seed < 300; ++seed) {
      const FaultPlan plan = fault_plans(nodes)(rc::Random(seed), 100).value();
      splits = splits || plan.conditions.links.segment_per_million > 0;
      for (const FaultAction& action : plan.actions) {
        ASSERT_TRUE(is_valid(action, nodes) && !damages_durable_data(action.kind));
        if (!action.targets.empty()) targets.insert(action.targets[0]);
      }
    }
    EXPECT_TRUE(splits);
    EXPECT_EQ(targets.size(), nodes);
  }
}

TEST(PropertyTest, AWorkloadIsInOrderAndWithinItsBounds) {
  std::set<std::size_t> clients;
  EXPECT_TRUE(holds("a workload is in order and within its bounds", 200, [&] {
    const auto requests =
        *workloads(rc::gen::inRange(1, 100), {.clients = 3, .requests_most = 20, .span = 1s});
    RC_ASSERT(requests.size() <= 20u);
    sim::Duration previous{};
    for (const Request<int>& request : requests) {
      RC_ASSERT(request.at >= previous);
      RC_ASSERT(request.at < 1s);
      previous = request.at;
      clients.insert(request.client);
    }
  }));
  EXPECT_EQ(clients, (std::set<std::size_t>{0, 1, 2}));
}

}  // namespace
}  // namespace keelson::scenarios
