#include "tests/conditions/recovery_steps.h"

#include <fnmatch.h>

#include <algorithm>
#include <stdexcept>

#include "core/access/user_repair.h"
#include "core/dynamodb/jobs/table_repair.h"
#include "core/s3/jobs/bucket_repair.h"
#include "core/sns/topic_repair.h"
#include "core/sqs/jobs/queue_repair.h"

namespace keelson::races {

namespace {

// Globs see a dot for each byte that cannot be printed.
bool key_matches(Bytes key, const std::string& glob) {
  std::ranges::replace_if(
      key, [](char byte) { return byte < ' ' || byte > '~'; }, '.');
  return fnmatch(glob.c_str(), key.c_str(), 0) == 0;
}

void roll_back(const std::string& glob, RaceWorld& world) {
  auto& rows = world.store.values;
  std::size_t changes =
      std::erase_if(rows, [&](auto& row) { return key_matches(row.first, glob); });
  for (const auto& row : world.remembered) {
    if (key_matches(row.first, glob) && rows.insert(row).second) ++changes;
  }
  if (changes == 0) throw std::runtime_error("no key matches " + glob);
}

// Each row begins a shard of its own, so all rows are in doubt and may disagree.
std::vector<api::RepairedShard> shard_for_each_row(const RaceWorld& world) {
  std::vector<api::RepairedShard> shards = {{{"\1", ""}, true}};
  for (const auto& [key, value] : world.store.values) {
    if (key <= shards.back().range.from) continue;
    shards.back().range.to = key;
    shards.push_back({{key, ""}, true});
  }
  return shards;
}

Result<void> repair_service(const std::string& service, RaceNode& node) {
  api::RepairPass pass({.store = node.store,
                        .random = node.world.chance,
                        .shards = shard_for_each_row(node.world),
                        .next_step = [&] { return Result<Deadline>(node.deadline()); },
                        .report = [](auto&&...) { return Result<void>(); }});
  if (service == "users") return access::repair_users(pass);
  if (service == "tables") {
    TRY(api::dynamodb::repair_tables(pass));
    TRY(api::dynamodb::repair_streams(pass, node.world.scheduler));
    return api::dynamodb::repair_indexes(pass);
  }
  if (service == "queues") {
    TRY(api::sqs::repair_queues(pass));
    TRY(api::sns::repair_topics(pass));
    return api::sqs::repair_messages(pass);
  }
  if (service != "buckets") throw std::runtime_error("unknown service: " + service);
  TRY(api::s3::repair_buckets(pass));
  return api::s3::repair_objects(pass);
}

}  // namespace

bool run_recovery_step(const std::string& kind, const std::string& argument, RaceNode& node) {
  if (kind == "remember") {
    node.world.remembered = {node.world.store.values.begin(), node.world.store.values.end()};
  } else if (kind == "roll_back") {
    roll_back(argument, node.world);
  } else if (kind == "repair") {
    (void)repair_service(argument, node);
  } else {
    return false;
  }
  return true;
}

}  // namespace keelson::races
