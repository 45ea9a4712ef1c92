// Tested by tests/core/node/scrub_test.cc and the scenario lost_writes.
#include "core/node/scrub.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/packed.h"
#include "core/state/state_damage.h"

namespace keelson {

namespace {

//   request = 1:u8 group:u64 index:u64 position    answered by digest:u64 bytes:u64 next
//           | 2:u8 group:u64 digest:u64            the majority has another digest than this one
enum class ScrubRequest : std::uint8_t { read = 1, repair = 2 };

// An idle scrub checks this often whether it leads a group that is due.
constexpr Duration kScrubIdlePause = std::chrono::seconds(10);
// Small rows cost more than their bytes, so the throttle counts a slice as at least this much.
constexpr std::uint64_t kSliceCostMin = 64 << 10;

Bytes encode_slice(const kv::SliceDigest& slice) {
  return packed(slice.digest, slice.bytes, sized(slice.next));
}

std::optional<kv::SliceDigest> decode_slice(const Result<Bytes>& reply) {
  kv::SliceDigest slice;
  if (!reply || !unpack(*reply, slice.digest, slice.bytes, sized(slice.next))) return std::nullopt;
  return slice;
}

// Returns the slice that a majority of the voters have read, or null.
const kv::SliceDigest* slice_of_majority(const raft::Configuration& members,
                                         const std::map<NodeId, kv::SliceDigest>& digests) {
  if (members.is_joint()) return nullptr;
  for (const auto& candidate : digests) {
    std::size_t votes = 0;
    for (const auto& [node, slice] : digests) {
      if (members.is_voter(node) && slice == candidate.second) ++votes;
    }
    if (2 * votes > members.voters_count()) return &candidate.second;
  }
  return nullptr;
}

}  // namespace

Scrub::Scrub(Env& env, const NodeConfig& config, raft::RaftNode& raft, kv::StateStore& state,
             kv::PeerCaller& peers, api::Metrics& metrics)
    : env_(env),
      config_(config),
      raft_(raft),
      state_(state),
      peers_(peers),
      bytes_(metrics.counter("keelson_scrub_bytes_total", "Bytes of rows that the scrub has read")),
      passes_(metrics.counter("keelson_scrub_passes_total", "Scrubs of a group that have ended")),
      errors_(metrics.counter("keelson_scrub_errors_total",
                              "Slices that could not be read, or that differ between replicas")),
      skipped_(metrics.counter("keelson_scrub_skipped_total",
                               "Slices that were compared without some replica")),
      first_pass_(env.clock.now() + std::min(config.scrub_interval, kFirstPassAfter)),
      fiber_(env.scheduler) {}

std::string Scrub::problem() const {
  for (const auto& [group, progress] : progress_) {
    if (!progress.problem.empty()) return progress.problem;
  }
  return {};
}

void Scrub::start() {
  if (config_.scrub_interval > Duration::zero()) fiber_.spawn("scrub", [this] { run(); });
}

void Scrub::run() {
  const Duration idle_pause = std::min(config_.scrub_interval, kScrubIdlePause);
  while (true) {
    Duration pause = idle_pause;
    if (const auto group = due_group()) {
      const std::uint64_t cost = std::max(scrub_slice(*group), kSliceCostMin);
      pause = std::chrono::microseconds(cost * 1'000'000 / config_.scrub_bytes_per_second);
    }
    env_.scheduler.sleep_for(pause);
  }
}

// Returns the group that has waited longest.
std::optional<GroupId> Scrub::due_group() {
  std::optional<GroupId> found;
  Instant earliest = env_.clock.now();
  for (const GroupId group : raft_.groups()) {
    if (raft_.core(group).role() != raft::Role::leader) continue;
    if (progress_of(group).due > earliest) continue;
    earliest = progress_of(group).due;
    found = group;
  }
  return found;
}

// Returns the bytes that this node has read.
std::uint64_t Scrub::scrub_slice(GroupId group) {
  const raft::Configuration members = raft_.core(group).configuration();
  const Digests digests = collect(group, members, Bytes(progress_of(group).position));
  if (digests.size() < members.nodes().size()) skipped_.add();
  compare(group, members, digests);
  const auto own = digests.find(config_.node_id);
  return own == digests.end() ? 0 : own->second.bytes;
}

// No member has applied anything after the leader's last entry yet, so all can stop there.
Scrub::Digests Scrub::collect(GroupId group, const raft::Configuration& members,
                              const Bytes& position) {
  const raft::LogIndex index = raft_.core(group).last_log_index();
  const Bytes request = packed(ScrubRequest::read, group, index, sized(position));
  Digests digests;
  TaskGroup calls(env_.scheduler);
  for (const NodeId node : members.nodes()) {
    if (node == config_.node_id) continue;
    calls.spawn("scrub call", [&, node] {
      if (auto slice = decode_slice(peers_.call(node, request, deadline()))) digests[node] = *slice;
    });
  }
  if (auto slice = read_slice(group, index, position)) digests[config_.node_id] = *slice;
  (void)calls.join(Deadline::never());
  return digests;
}

void Scrub::compare(GroupId group, const raft::Configuration& members, const Digests& digests) {
  const auto differ = [](const auto& a, const auto& b) { return a.second != b.second; };
  if (std::adjacent_find(digests.begin(), digests.end(), differ) == digests.end()) {
    if (digests.size() > 1) SOMETIMES(env_.marks, "scrub: replicas agree");
    return;
  }
  const kv::SliceDigest* const majority = slice_of_majority(members, digests);
  if (majority == nullptr) {
    errors_.add();
    env_.log.event("scrub", to_string(group) + ": the replicas differ, and no majority agrees");
    progress_of(group).problem = fmt::format(
        "The replicas of {} differ, and no majority agrees. Start the nodes that are down.",
        to_string(group));
    return;
  }
  for (const auto& [node, slice] : digests) {
    if (slice == *majority) continue;
    const std::string what = fmt::format("{}: the rows of {} differ from those of the majority",
                                         to_string(group), to_string(node));
    if (node == config_.node_id) {
      note_damage(group, what);
      continue;
    }
    errors_.add();
    env_.log.event("scrub", what);
    (void)peers_.call(node, packed(ScrubRequest::repair, group, slice.digest), deadline());
  }
}

Bytes Scrub::serve(NodeId from, BytesView request) {
  ScrubRequest kind{};
  GroupId group;
  std::uint64_t number = 0;
  if (!take_packed(request, kind, group, number)) return {};
  // Only this node's own leader shares its history: a group may have been recovered without others.
  if (!raft_.has_group(group) || raft_.core(group).leader() != from) return {};
  if (kind == ScrubRequest::read) {
    const auto slice = read_slice(group, raft::LogIndex(number), request);
    return slice ? encode_slice(*slice) : Bytes();
  }
  // A request that comes after the repair finds no such digest.
  if (kind == ScrubRequest::repair && progress_of(group).last_digest == number) {
    note_damage(group, "the rows of this node differ from those of the majority");
  }
  return {};
}

std::optional<kv::SliceDigest> Scrub::read_slice(GroupId group, raft::LogIndex index,
                                                 BytesView position) {
  auto slice = state_.digest_slice(group, index, position, deadline());
  Progress& progress = progress_of(group);
  if (slice) {
    bytes_.add(slice->bytes);
    if (position.empty()) progress.problem.clear();
    progress.position = slice->next;
    progress.last_digest = slice->digest;
    progress.due = std::min(progress.due, env_.clock.now());
    if (slice->next.empty()) {
      passes_.add();
      progress.due = env_.clock.now() + config_.scrub_interval;
    }
    if (!slice->has_damaged_value) return *std::move(slice);
    SOMETIMES(env_.marks, "scrub: found a damaged value");
    errors_.add();
    return std::nullopt;
  }
  const Error& error = slice.error();
  if (error.code == ErrorCode::corrupt) {
    note_damage(group, error.message);
  } else if (error.code == ErrorCode::io_error) {
    errors_.add();
    env_.log.event("scrub", fmt::format("{}: cannot read: {}", to_string(group), error.message));
  } else {
    return std::nullopt;  // The leader tries the slice again.
  }
  progress = {.due = env_.clock.now() + config_.scrub_interval};
  if (error.code == ErrorCode::io_error) {
    progress.due = std::min(progress.due, env_.clock.now() + kFirstPassAfter);
    progress.problem = advice_on_unreadable(error.message);
  }
  return std::nullopt;
}

void Scrub::note_damage(GroupId group, const std::string& what) {
  SOMETIMES(env_.marks, "scrub: found damage");
  errors_.add();
  env_.log.event("scrub", "found damage: " + what);
  state_.damage().note(group, {ErrorCode::corrupt, what});
}

Scrub::Progress& Scrub::progress_of(GroupId group) {
  return progress_.try_emplace(group, Progress{.due = first_pass_}).first->second;
}

Deadline Scrub::deadline() const {
  return Deadline::in(env_.clock, config_.election_timeout);
}

}  // namespace keelson
