// A node's log under power losses, and on slow, failing or full disks.
#include "scenarios/node/storms/scripts/rows.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

// Segments, logs and chunks are outgrown all the time.
void small_logs(NodeConfig& config) {
  config.wal_segment_bytes = 4 << 10;
  config.wal_bytes_max = 12 << 10;
  config.log_bytes_max = 2 << 10;
}

// Most disks that fill up leave some of the reserve, for deletes.
void small_logs_and_reserve(NodeConfig& config) {
  small_logs(config);
  config.disk_reserve_bytes = 48 << 10;
}

void small_logs_and_chunks(NodeConfig& config) {
  small_logs(config);
  config.snapshot_chunk_bytes = 400;
}

}  // namespace

ScenarioRows logs_rows() {
  using enum FaultKind;
  // clang-format off
  return {
    {.name = "torn_write",
     .promise = "A power loss in the middle of a write tears only data that was not synced.",
     .paths = {"wal: torn tail cut"},
     .options = {.profile = of_disks(
                     {{crash, 1000}, {crash_all, 700}, {slow_disk, 500}}, {.slot = 150ms}),
                 .probes = false, .s3_clients = 4, .s3_interval = 15ms}},
    // Writes take as long as elections do: a leader whose disk stalls is replaced while entries
    // that no other node has wait for it, and those of its successor come before they are written.
    {.name = "slow_disks",
     .promise = "No write is acknowledged before it is durable, however slow the disks are and "
                "however often the leader changes.",
     .paths = {"raft: conflicting suffix truncated"},
     .options = {.nodes = 3, .groups = 1,
                 .profile = of_disks(
                     {{slow_disk, 1000}, {isolate, 300}, {crash, 300}},
                     {.sync_latency_most = 70ms, .leader_aim_per_thousand = 1000, .slot = 150ms}),
                 .leases = false, .probes = false, .s3_clients = 6, .s3_interval = 5ms,
                 .adjust = single_entries}},
    {.name = "lost_sync",
     .promise = "A node whose sync fails ends rather than try again, and what was acknowledged is "
                "still there.",
     .paths = {"node: ended itself when its disk failed"},
     .options = {.profile = of_disks(
                     {{sync_error, 1000}, {write_error, 600}, {read_error, 300}, {crash, 700},
                      {crash_all, 300}},
                     {.leader_aim_per_thousand = 700, .slot = 150ms}),
                 .probes = false, .s3_clients = 4, .s3_interval = 15ms}},
    {.name = "disk_full",
     .promise = "A node without space acknowledges nothing, hands leadership to a node that has "
                "space, and takes writes again when there is space.",
     .paths = {"raft: leader without space handed over", "raft: space returned",
               "raft: a full disk took what frees space"},
     .options = {.profile = of_disks(
                     {{full_disk, 1000}, {crash, 300}, {isolate, 300}},
                     {.leader_aim_per_thousand = 600}),
                 .s3_clients = 4, .s3_interval = 20ms, .adjust = small_logs_and_reserve}},
    // Followers that come back find that what they need is gone everywhere.
    {.name = "snapshot_catch_up",
     .promise = "A follower that needs what every log has forgotten is brought up to date by a "
                "snapshot, while writes go on.",
     .paths = {"raft: log compacted", "raft: snapshot installed",
               "raft: snapshot chunk sent again"},
     .options = {.profile = of_disks(
                     {{isolate, 1000}, {crash, 800}, {kill, 500}, {reset_connections, 500},
                      {slow_disk, 300}},
                     {.leader_aim_per_thousand = 200}, /*bad_network=*/600),
                 .probes = false, .s3_clients = 4, .s3_interval = 10ms,
                 .adjust = small_logs_and_chunks}},
    {.name = "crash_loop",
     .promise = "A node that loses power again and again, in the middle of its recovery too, "
                "forgets nothing.",
     .paths = {"wal: torn tail cut"},
     .options = {.profile = of_disks({{crash_loop, 1000}, {crash, 500}, {slow_disk, 500}}),
                 .s3_clients = 3, .s3_interval = 20ms, .adjust = small_logs}},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts
