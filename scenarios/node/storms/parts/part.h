// The parts of the one storm: shapes, workloads, operators and episodes. START HERE.
//
// A seed draws each part by itself, so any two meet unless one weakens a guarantee that the other
// needs. That takes a reason which is true of real clusters: a check that would be confused gives
// up only the demand that cannot hold. A new part is one row of part_table.cc, and the function
// that the row names.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/dealer.h"
#include "sim/choices.h"

namespace keelson::scenarios {

struct StormDraft;

// Each of these holds in a run unless one of its parts weakens it.
enum Guarantee : std::uint32_t {
  kUsualShape = 1 << 0,    // No part has chosen the number of machines.
  kThreeVoters = 1 << 1,   // Every group always has at least three.
  kNoPlanner = 1 << 2,     // Placement is off.
  kFixedMembers = 1 << 3,  // No operator adds or removes a member.
  kFixedShards = 1 << 4,   // No operator moves a shard.
  kOpenServices = 1 << 5,  // A request succeeds without a key of the workload's own.
  kTrueDate = 1 << 6,      // Most wall clocks are wrong by minutes at most.
  kRunningClocks = 1 << 7,
  kLargeChunks = 1 << 8,      // An object of some kilobytes is one value.
  kFaultBudget = 1 << 9,      // No part has used up the damage that a group survives.
  kReadableValues = 1 << 10,  // Every row has a good copy.
  kOneEpoch = 1 << 11,        // No recovery begins a new log while workloads run.
  kKeptWrites = 1 << 12,      // No operator gives up an acknowledged write.
  kNewestVersion = 1 << 13,   // All nodes are of this release.
  kKeptMajority = 1 << 14,    // No group loses most of its machines for good.
};

// This says how likely a part is. With kAlways, the part is required.
struct Odds {
  static constexpr std::uint32_t kAlways = 1000;

  std::string_view part;
  std::uint32_t per_thousand = kAlways;
};

struct StormPart {
  std::string_view name;
  std::string_view meaning;              // One sentence without its full stop, for `list --parts`.
  std::function<void(StormDraft&)> add;  // It may be null.
  std::uint32_t per_thousand;            // This share of the runs draws it, and has it if it fits.
  std::uint32_t needs = 0;               // These two are sets of guarantees.
  std::uint32_t weakens = 0;
  // It has more effect beside these later parts, so it makes them this likely.
  std::vector<Odds> brings = {};
  // An upheaval changes the data, the members or the date of a cluster. The scenario `upheavals`
  // draws four in proportion to this weight, which is 0 for all other parts.
  std::uint32_t upheaval_weight = 0;
  bool is_workload = false;
};

// If two parts conflict, the earlier one stays. Episodes that play alone have this order, too.
const std::vector<StormPart>& storm_parts();
// REQUIRES: the table has a part of this name.
std::string_view meaning_of_part(std::string_view part);

// This says which parts a seed deals. All others have their odds, unless it is said here.
enum class Deal : std::uint8_t {
  named_pair,    // The seed may name two parts of storm_deck().
  upheavals,     // Four upheavals, and at most one workload.
  one_workload,  // One workload, and no other parts than those that it brings.
};

struct PartWishes {
  std::vector<Odds> odds = {};  // These replace the table's. A part with 0 is left out.
  // Otherwise a run has only the parts above, and those that they cannot do without.
  bool draws_others = false;
  std::uint32_t needs = 0;         // Only a part with Odds::kAlways may weaken these guarantees.
  bool is_dealt = false;           // The seed deals parts, as `deal` says.
  bool has_rules_of_0_10 = false;  // Parts also exclude each other as in that release.
  Deal deal = Deal::named_pair;
};

// Returns parts that fit each other, in the order of the table. Each part has its own stream of
// choices, so a new row leaves stored failures as they are. Errors: invalid_argument, if a name is
// unknown, or if a part with Odds::kAlways does not fit.
Result<std::vector<const StormPart*>> select_parts(sim::Choices& choices, const PartWishes& wishes);

// These two describe the scenario `storm`.
PartWishes wishes_of_storm();
const Deck& storm_deck();

}  // namespace keelson::scenarios
