#include "scenarios/node/cluster/batch_holds.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/choices.h"

namespace keelson::scenarios {

// The rarer a condition is, the likelier is a hold, because background jobs write seldom.
void BatchHolds::maybe_hold(Scheduler& scheduler, const kv::Batch& batch) {
  if (!is_on_ || batch.conditions.empty()) return;
  std::uint64_t seen = UINT64_MAX;
  for (const kv::Condition& condition : batch.conditions) {
    seen = std::min(seen, batches_by_site_[{condition.site.file, condition.site.line}]++);
  }
  sim::ChoiceStream& chance = world_.choices().stream("storm/holds");
  chance.begin_item();
  if (!chance.chance(static_cast<std::uint32_t>(1'000'000 / (2 + seen)))) return;
  const Duration span = kLongest * static_cast<std::int64_t>(1 + chance.choose(5)) / 5;
  ++count_;
  keys_by_release_.erase(keys_by_release_.begin(), keys_by_release_.upper_bound(world_.now()));
  for (const kv::Condition& condition : batch.conditions) {
    keys_by_release_.emplace(world_.now() + span, condition.key);
  }
  scheduler.sleep_for(span);
}

std::vector<Bytes> BatchHolds::keys() const {
  std::vector<Bytes> keys;
  for (const auto& [release, key] : keys_by_release_) {
    if (release > world_.now()) keys.push_back(key);
  }
  return keys;
}

namespace {

// The compiler may have been given absolute paths.
std::string name_of_site(const SourceLine& site) {
  std::string_view file = site.file;
  for (const std::string_view root : {"/core/", "/admin/"}) {
    const std::size_t at = file.rfind(root);
    if (at != std::string_view::npos) file.remove_prefix(at + 1);
  }
  return fmt::format("{}:{}", file, site.line);
}

}  // namespace

Result<kv::BatchOutcome> ConditionTrial::run(kv::Batch batch, const Execute& execute) {
  std::vector<std::string> sites;
  std::vector<std::size_t> positions;  // They locate the kept conditions in the caller's batch.
  for (kv::Condition& condition : std::exchange(batch.conditions, {})) {
    sites.push_back(name_of_site(condition.site));
    used_.insert(sites.back());
    if (sites.back() == dropped_) continue;
    positions.push_back(sites.size() - 1);
    batch.conditions.push_back(std::move(condition));
  }
  auto outcome = execute(std::move(batch));
  if (outcome && !outcome->applied && outcome->failed_condition < positions.size()) {
    outcome->failed_condition = positions[outcome->failed_condition];
    failed_.insert(sites[outcome->failed_condition]);
  }
  return outcome;
}

kv::BatchHook batch_hook(std::function<void(Scheduler&, const kv::Batch&)> before,
                         ConditionTrial* trial) {
  return [before = std::move(before), trial](Scheduler& scheduler, kv::Batch batch,
                                             const ConditionTrial::Execute& execute) {
    before(scheduler, batch);
    return trial == nullptr ? execute(std::move(batch)) : trial->run(std::move(batch), execute);
  };
}

}  // namespace keelson::scenarios
