// How the nemesis damages disks, within the fault budget.
// Tested by tests/scenarios/faults/nemesis_test.cc.
#include <algorithm>

#include "scenarios/faults/fault_event.h"
#include "scenarios/faults/nemesis.h"
#include "sim/disk/sim_disk.h"
#include "sim/stream_table.h"
#include "sim/world.h"

namespace keelson::scenarios {

namespace {

using sim::HarmKind;

// Bits flip more often than sectors die.
HarmKind rot_of(const FaultAction& action) {
  switch (action.others % 3) {
    case 0: return HarmKind::zeroed_sector;
    case 1: return HarmKind::flipped_bits;
    default: return HarmKind::unreadable_sector;
  }
}

}  // namespace

// Rot lies until somebody looks, which is mostly at the next start.
void Nemesis::rot(const FaultAction& action) {
  const std::size_t position = action.targets[0];
  if (!budget_.may_harm(position)) return;
  const bool is_in_log = !targets_.log_place.empty() && action.place == targets_.log_place;
  const bool is_done =
      is_in_log ? rot_in_log(position, rot_of(action))
                : node(position).disk().harm(rot_of(action), action.place).has_value();
  if (is_done) crash_harmed(position, action.duration);
}

void Nemesis::misplace_block(const FaultAction& action) {
  const std::size_t position = action.targets[0];
  if (targets_.paged_file.empty() || !budget_.may_harm(position)) return;
  constexpr std::size_t kPageBytes = 4096;
  const auto harm = node(position).disk().misplace_block(targets_.paged_file, kPageBytes);
  if (harm) crash_harmed(position, action.duration);
}

// Its next start has to look at what is on the disk.
void Nemesis::crash_harmed(std::size_t position, Duration down_for) {
  budget_.harmed(position);
  states_[position].may_fail = true;
  if (!is_fragile(position)) node(position).crash();
  later(down_for, [this, position] { start_if_free(position); });
}

// Not in the last batch of the log, nor behind it: rot there looks like a tear, and a node that
// takes it for one forgets in silence (core/storage/wal.h says so).
bool Nemesis::rot_in_log(std::size_t position, HarmKind kind) {
  if (!targets_.log_at_rest) return false;
  const auto [path, end] = targets_.log_at_rest(position);
  if (end == 0) return false;
  sim::ChoiceStream& chance = world_.choices().stream(stream_name(sim::StreamKind::rot));
  const std::uint64_t offset = chance.choose(end);
  const std::uint64_t most = kind == HarmKind::flipped_bits ? 2 : sim::kSectorBytes;
  return node(position)
      .disk()
      .harm_at(kind, path, offset, std::min<std::uint64_t>(most, end - offset))
      .has_value();
}

void Nemesis::misdirect(const FaultAction& action) {
  const std::size_t position = action.targets[0];
  if (!targets_.log_syncs || !budget_.may_harm(position)) return;
  budget_.harmed(position);
  NodeState& state = states_[position];
  state.may_fail = true;
  state.awaits_harm = true;
  // One batch goes astray, a seal or another batch follows, and that is durable.
  constexpr std::uint64_t kSyncsUntilSeen = 4;
  if (action.place == targets_.log_place) {
    state.fragile_until_sync = targets_.log_syncs(position) + kSyncsUntilSeen;
  }
  node(position).disk().misdirect_next_write(action.place);
}

void Nemesis::wipe(std::size_t position) {
  world_.ledger().injected("disk.wiped");
  if (node(position).disk().has_visible_files()) world_.ledger().effective("disk.wiped");
  if (targets_.before_wipe) targets_.before_wipe(position);
  node(position).disk().wipe();
  budget_.harmed(position);
  states_[position].fragile_until_sync.reset();
  states_[position].awaits_harm = false;
  if (targets_.on_wiped) targets_.on_wiped(position);
}

// What was armed counts as done, until there is something that can be undone.
bool Nemesis::is_whole(std::size_t position) {
  NodeState& state = states_[position];
  if (node(position).disk().is_harmed()) state.awaits_harm = false;
  return !state.awaits_harm && targets_.is_whole && targets_.is_whole(position);
}

void Nemesis::lose_disk(std::size_t position) {
  record_fault(world_, {.name = FaultEvent::kLostDisk, .machines = {node(position).name()}});
  keep_down(position);
  node(position).kill();
  wipe(position);
  later(std::chrono::milliseconds(20), [this, position] { let_up(position); });
}

void Nemesis::lose_writes(std::size_t position, sim::SimDisk::WriteFilter is_lost) {
  budget_.harmed(position);
  states_[position].may_fail = true;
  node(position).disk().lose_writes(std::move(is_lost));
}

bool Nemesis::is_fragile(std::size_t position) {
  NodeState& state = states_[position];
  if (!state.fragile_until_sync) return false;
  if (targets_.log_syncs(position) >= *state.fragile_until_sync) state.fragile_until_sync.reset();
  return state.fragile_until_sync.has_value();
}

}  // namespace keelson::scenarios
