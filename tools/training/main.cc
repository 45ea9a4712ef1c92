// keelson-training runs the fixed seeds that give the production build its profile.
//
// The counts must be the same in every build. So this program reads no clock, file or argument,
// whereas a gate does.
#include <cinttypes>
#include <cstdint>
#include <cstdio>

#include "core/base/check.h"
#include "core/runtime/fiber.h"
#include "scenarios/base/run.h"
#include "scenarios/node/storms/catalogue.h"
#include "sim/choices.h"

namespace {

struct Lesson {
  const char* scenario;
  std::uint64_t seeds;
};

// A real node mostly serves requests without faults, and a gate mostly runs `storm`.
constexpr Lesson kLessons[] = {
    {"storm", 40},           {"calm_requests", 12}, {"planned_operations", 4},
    {"s3_register", 6},      {"dynamodb_item", 3},  {"sqs_standard", 3},
    {"replaced_leader", 10}, {"repair_walk", 10},   {"raft_walk", 50},
};

}  // namespace

int main() {
  keelson::StackPool stacks;
  for (const auto& [name, seeds] : kLessons) {
    std::fprintf(stderr, "%" PRIu64 " seeds of %s\n", seeds, name);
    const auto* const scenario = keelson::scenarios::find_scenario(name);
    CHECK(scenario != nullptr);
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
      keelson::sim::Choices choices(seed, keelson::sim::Choices::Recording::on);
      const auto result = run_scenario(*scenario, choices, {.stacks = &stacks, .listener = {}});
      if (!result.failure) continue;
      std::fprintf(stderr, "BROKEN: %s\nrepeat: keelson-gate run %s --seed %" PRIu64 "\n",
                   result.failure->message.c_str(), name, seed);
      return 1;
    }
  }
  return 0;
}
