// A client stores objects, items and messages, and deletes them all. The disks must have most of
// that room back soon, although unfinished uploads are kept for ever, and nobody orders a snapshot.
// In one of the two scenarios the client goes on until the disks are full, and something else may
// take the rest of them. Then small writes must succeed again, too.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "scenarios/node/storms/scripts/rows.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t kPuts = 500;
constexpr std::size_t kPutsMost = 3000;    // To fill disks.
constexpr std::uint64_t kRoom = 20 << 20;  // Of each disk that is to be full.
// As in production, a quarter of it has room for what a collector removes at once.
constexpr std::uint64_t kReserve = 12 << 20;
constexpr Duration kFillBound = 120s;
constexpr Duration kDeleteBound = 60s;
constexpr Duration kSpaceBound = 60s;

// No unfinished upload is ever given up: what is deleted must not wait for that.
void short_logs(NodeConfig& config) {
  config.disk_reserve_bytes = kReserve;
  config.wal_segment_bytes = 64 << 10;
  config.wal_bytes_max = 256 << 10;
  config.log_bytes_max = 128 << 10;
  config.state_unsaved_bytes_limit = 32 << 10;
  config.state_wal_bytes_limit = 64 << 10;
  config.body_bytes_least = 4 << 10;
  config.s3_chunk_bytes = 8 << 10;
  config.snapshot_chunk_bytes = 32 << 10;  // A follower needs one in time.
  config.s3_collect_interval = 1s;
  config.s3_collect_grace = std::chrono::hours(1'000'000);
  config.dynamodb_upkeep_interval = 1s;
}

constexpr const char* kFilled = "filled";  // The bucket, the table and the queue have this name.

using BytesByNode = std::map<NodeId, std::uint64_t>;

// Returns the bytes in use, without the reserve, which a node takes and releases by itself.
std::uint64_t used_bytes(BuiltInScript& s, NodeId node) {
  const sim::FileBytes* const reserve = s.disk(node).visible_file("RESERVED");
  return s.disk(node).used_bytes() - (reserve != nullptr ? reserve->size() : 0);
}

BytesByNode used_bytes(BuiltInScript& s) {
  BytesByNode all;
  for (const NodeId node : s.nodes()) all[node] = used_bytes(s, node);
  return all;
}

// Where disks are to be full, it goes on until nothing is taken any more. Returns the number of
// objects that may exist.
std::size_t store_much(ClusterClient& client, sim::ChoiceStream& chance, bool fills_disks) {
  std::size_t objects = 0;
  int refused = 0;
  for (std::size_t i = 0; i < (fills_disks ? kPutsMost : kPuts) && refused < 3; ++i) {
    const std::string text(1 + chance.choose(20'000), 'x');
    const std::uint64_t kind = chance.choose(4);
    const Reply<> reply = kind == 0
                              ? client.put_item(kFilled, {{"id", std::to_string(i)}, {"v", text}})
                          : kind == 1 ? client.send_message(kFilled, text)
                                      : client.put_object(kFilled, std::to_string(objects++), text);
    refused = reply.is_done() || !fills_disks ? 0 : refused + 1;
  }
  return objects;
}

void delete_all(ClusterClient& client, std::size_t objects) {
  for (std::size_t i = 0; i < objects; ++i)
    client.until_done([&] { return client.delete_object(kFilled, std::to_string(i)); });
  // The error says that an earlier attempt has succeeded.
  const auto is_gone = [](const JsonReply& reply, std::string_view error) {
    return reply.is_done() || reply.error == error;
  };
  while (!is_gone(client.dynamodb("DeleteTable", R"({"TableName":"filled"})"),
                  "ResourceNotFoundException"))
    client.sleep_for(100ms);
  while (!is_gone(client.sqs("DeleteQueue", R"({"QueueUrl":"filled"})"), "QueueDoesNotExist"))
    client.sleep_for(100ms);
}

void demand_space(BuiltInScript& s, const BytesByNode& before, const BytesByNode& filled) {
  // A leader that takes very few calls drops some of a job's, and each such pass times out.
  const bool drops_calls = s.config().peer_calls_max < NodeConfig().peer_calls_max;
  const Duration bound = kSpaceBound * (drops_calls ? 10 : 1);
  const sim::TrueTime limit = s.now() + bound;
  for (const NodeId node : s.nodes()) {
    const std::uint64_t first = before.at(node);
    const auto left = [&] { return std::max(used_bytes(s, node), first) - first; };
    const std::uint64_t added = filled.at(node) - first;
    if (s.holds_by(limit, [&] { return left() <= added / 4; })) continue;
    s.fail(
        "free space", "the disks",
        fmt::format("{} after everything was deleted, {} uses {} of the {} bytes that were added",
                    say(bound), to_string(node), left(), added));
  }
  s.reached("deleted space: the disks have it back");
}

void fill_and_delete(BuiltInScript& s, bool fills_disks) {
  sim::ChoiceStream& chance = s.stream("deleted_space/story");
  s.options().adjust = short_logs;
  s.start();
  s.as_client("no bucket, table and queue were made", kFillBound, [](ClusterClient& client) {
    client.until_done([&] { return client.create_bucket(kFilled); });
    client.until_done([&] { return client.create_table(kFilled); });
    client.until_done([&] { return client.create_queue(kFilled); });
  });
  const BytesByNode before = used_bytes(s);
  const auto limit_disks = [&] {
    if (!fills_disks) return;
    for (const auto& [node, bytes] : before) s.disk(node).set_capacity(bytes + kRoom);
  };
  limit_disks();
  std::size_t objects = 0;
  s.as_client("not everything was stored", kFillBound,
              [&](ClusterClient& client) { objects = store_much(client, chance, fills_disks); });
  const BytesByNode filled = used_bytes(s);
  if (fills_disks) s.reached("deleted space: a full disk refused a write");
  if (fills_disks && chance.choose(2) != 0) {
    // A log file, a backup or another program's data takes the rest.
    for (const NodeId node : s.nodes()) s.disk(node).leave_free(0);
    s.reached("deleted space: nothing at all was free");
  }
  s.sleep(1ms * chance.choose(2000));
  s.as_client("not everything was deleted", kDeleteBound,
              [&](ClusterClient& client) { delete_all(client, objects); });
  demand_space(s, before, filled);
  limit_disks();  // What others took is gone, too.
  s.as_client("no small write succeeded after that", kSpaceBound, [](ClusterClient& client) {
    client.until_done([&] { return client.put_object(kFilled, "small", "x"); });
  });
}

void deleted_space(BuiltInScript& s) {
  fill_and_delete(s, /*fills_disks=*/false);
}

void full_disks(BuiltInScript& s) {
  fill_and_delete(s, /*fills_disks=*/true);
}

}  // namespace

ScenarioRows deleted_space_rows() {
  const StormOptions beside_filler{.nodes = 3,
                                   .probe_interval = 500ms,
                                   .s3_clients = 1,
                                   .s3_interval = 500ms,
                                   .plan = FaultPlan()};
  // clang-format off
  return {
    {.name = "deleted_space",
     .promise = "What is deleted gives its space back to all disks soon, and waits for no snapshot "
                "and no unfinished upload.",
     .paths = {"deleted space: the disks have it back"},
     .options = beside_filler,
     .script = deleted_space},
    {.name = "full_disks",
     .promise = "Whatever frees space can always be written: when everything is deleted from disks "
                "that are full, they have the space back, and small writes succeed again.",
     .paths = {"deleted space: a full disk refused a write",
               "deleted space: nothing at all was free", "deleted space: the disks have it back"},
     .options = beside_filler,
     .script = full_disks},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts
