// Tested by tests/core/coordinator/shard_test.cc.
#include "core/coordinator/shard_directory.h"

#include <fmt/format.h>

#include <variant>

namespace keelson::kv {

const ShardMap& ShardDirectory::map() const {
  const ShardMap& known = state_.memory(options_.default_group()).shards;
  const ShardMap& newest = heard_.version() > known.version() ? heard_ : known;
  return newest.version() == 0 ? initial_ : newest;
}

Result<void> ShardDirectory::confirm_map(Deadline deadline) {
  const auto is_usable = [this] {
    return has_answer_ || options_.groups.size() == 1 || map().version() != 0;
  };
  if (!is_usable()) ask_for_map(deadline);
  if (is_usable()) return {};
  return Error{ErrorCode::unavailable, "the default group has not sent the shard map yet"};
}

void ShardDirectory::ask_for_map(Deadline deadline) {
  const auto reply =
      client_.read(options_.default_group(), {.keys = {Bytes(kShardMapRow)}}, deadline);
  if (!reply) return;
  has_answer_ = true;
  if (!reply->values.at(0)) return;
  const auto map = decode_shard_map(reply->values.at(0)->value);
  if (map && map->version() > heard_.version()) heard_ = *map;
}

Result<void> ShardDirectory::change(const ShardChange& change, std::uint64_t version,
                                    Deadline deadline) {
  ShardMap next = map();
  if (next.version() != version) {
    return Error{ErrorCode::conflict,
                 fmt::format("the shard map has version {}, not {}", next.version(), version)};
  }
  if (version == 0 && !std::holds_alternative<FoundShards>(change)) {
    return Error{ErrorCode::unavailable,
                 "the shard map is not written down yet: that needs every member of the default "
                 "group, of a version that knows shards"};
  }
  TRY(next.apply(change));
  if (const auto* const move = std::get_if<MoveShard>(&change);
      move != nullptr && !client_.has_group(move->to)) {
    return Error{ErrorCode::invalid_argument, fmt::format("there is no {}", to_string(move->to))};
  }
  TRY(const CommandResult result,
      client_.command(options_.default_group(), ChangeShards{.version = version, .change = change},
                      {}, deadline));
  if (result.status == CommandResult::Status::done) return {};
  return Error{ErrorCode::conflict, "the shard map is another one by now"};
}

}  // namespace keelson::kv
