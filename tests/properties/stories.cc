// Tested by tests/properties/generators_test.cc.
#include "tests/properties/stories.h"

#include <rapidcheck.h>

#include "scenarios/property/ranges.h"

namespace keelson::properties {

namespace {

using namespace std::chrono_literals;
using scenarios::chance;
using scenarios::one_of;
using scenarios::within;

rc::Gen<Shape> shapes(const StoryBounds& bounds) {
  return rc::gen::apply(
      [bounds](bool is_five, std::size_t groups, Duration election_timeout, bool leases,
               std::uint64_t segment) {
        return Shape{.nodes = bounds.nodes.value_or(is_five ? 5 : 3),
                     .groups = bounds.groups.value_or(groups),
                     .election_timeout = election_timeout,
                     .leases = bounds.leases.value_or(leases),
                     .wal_segment_bytes = segment};
      },
      chance(20), within<std::size_t>(1, 3), one_of<Duration>({250ms, 150ms, 400ms}), chance(50),
      one_of<std::uint64_t>({64 << 20, 64 << 10, 4 << 10}));
}

}  // namespace

rc::Gen<Story> stories(const StoryBounds& bounds) {
  scenarios::PlanBounds plan = bounds.plan;
  if (plan.kinds.empty()) plan.kinds = scenarios::kinds_by_simplicity();
  plan.places = {"wal/", "state/"};
  return rc::gen::apply(
      [](const auto& plan_for, const Shape& shape, std::size_t s3_clients, std::uint64_t seed) {
        Story story{
            .shape = shape, .plan = plan_for(shape.nodes), .s3_clients = s3_clients, .seed = seed};
        // A lease rests on clocks that go on; one that stands still is beyond what it promises.
        if (shape.leases) {
          std::erase_if(story.plan.actions, [](const FaultAction& action) {
            return action.kind == FaultKind::freeze_clock;
          });
        }
        return story;
      },
      scenarios::open_fault_plans(plan), shapes(bounds),
      within<std::size_t>(1, bounds.s3_clients_most),
      // Another seed is another run, not a simpler one.
      rc::gen::noShrink(within<std::uint64_t>(0, 999'999)));
}

}  // namespace keelson::properties
