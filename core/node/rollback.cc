// Tested by tests/core/node/rollback_test.cc and the storm's part restored_image.
#include "core/node/rollback.h"

#include <string>
#include <utility>

#include "core/base/number.h"
#include "core/date/dates.h"
#include "core/node/small_files.h"
#include "core/placement/checked_file.h"

namespace keelson {

namespace {

placement::CheckedFile rollback_file() {
  return {Rollback::kPath, "keelson rollback 1\n"};
}

}  // namespace

Result<void> Rollback::open(Deadline deadline) {
  const auto stored = rollback_file().read(env_.disk, deadline);
  if (!stored && stored.error().code == ErrorCode::io_error) return stored.error();
  // A damaged file has lost its date, but still shows that there was a rollback.
  if (!stored) noticed_ms_ = date::to_show(env_.clock);
  if (stored && *stored) noticed_ms_ = parse_number<std::int64_t>(**stored);
  return {};
}

void Rollback::renew(NodeId witness, storage::Identity identity,
                     std::function<void(Incarnation)> on_renewed,
                     std::function<Result<void>(Incarnation)> prepare) {
  SOMETIMES(env_.marks, "node: learned that its disk was rolled back");
  env_.log.event(
      "node", "its disk was rolled back: " + to_string(witness) +
                  " has seen a longer log here. This node has no vote until it is admitted again");
  const std::int64_t now_ms = date::to_show(env_.clock);
  noticed_ms_ = now_ms;
  identity.incarnation = storage::draw_incarnation(env_);
  const auto attempt = [this, now_ms, identity, first = std::move(prepare)]() -> Result<void> {
    if (first) TRY(first(identity.incarnation));
    return store(identity, now_ms);
  };
  fiber_.spawn("new incarnation", [this, attempt, identity, done = std::move(on_renewed)] {
    for (auto stored = attempt(); !stored; stored = attempt()) {
      env_.log.event("node", "cannot store its new incarnation: " + stored.error().message);
      env_.scheduler.sleep_for(std::chrono::seconds(1));
    }
    done(identity.incarnation);
  });
}

Result<void> Rollback::renew_at_start(const Error& loss, storage::Identity identity) {
  env_.log.event("node", "its log is damaged: " + loss.message +
                             ". This node has no vote until it is admitted again");
  identity.incarnation = storage::draw_incarnation(env_);
  return store(identity, date::to_show(env_.clock));
}

Result<void> Rollback::store(const storage::Identity& identity, std::int64_t now_ms) {
  TRY(rollback_file().write(env_.disk, std::to_string(now_ms), Deadline::never()));
  TRY(storage::write_identity(env_.disk, identity, Deadline::never()));
  return copy_small_file(env_.disk, "IDENTITY", Deadline::never());
}

}  // namespace keelson
