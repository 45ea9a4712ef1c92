#include "scenarios/node/workloads/bulk_workload.h"

#include <fmt/format.h>

#include <map>

#include "core/kv/spread.h"

namespace keelson::scenarios {

namespace {

// A copy sends and drops 256 rows at once, and copies again before the fence after 16 changes.
constexpr std::size_t kBulkRows = 600;
constexpr std::size_t kBulkChangesMax = 30;
constexpr std::size_t kBulkBatchesMax = 300;
constexpr Duration kBulkPatience = std::chrono::seconds(1);

Bytes bulk_key(std::size_t row) {
  return BulkWorkload::first_key() + fmt::format("{:03}", row);
}

}  // namespace

BulkWorkload::BulkWorkload(sim::World& world, Cluster& cluster, Report& report,
                           RegisterHistory::MayUndo may_undo)
    : world_(world),
      cluster_(cluster),
      report_(report),
      may_undo_(std::move(may_undo)),
      chance_(world.choices().stream("bulk")),
      rows_(kBulkRows) {}

Bytes BulkWorkload::first_key() {
  return kv::spread("bulk") + "bulk/";
}

void BulkWorkload::tick() {
  if (is_settled_) return;
  world_.at(world_.now() + std::chrono::milliseconds(4), [this] { tick(); });
  if (world_.now() < next_call_) return;
  const std::size_t number = 1 + (world_.now().ns / 4'000'000 / 25) % cluster_.size();
  Node* const node = cluster_.node(number);
  if (node == nullptr) return;
  const std::optional<kv::ShardMove>& move = node->coordinator().shards().move();
  const bool is_copied = move && !move->is_switched && move->range.contains(first_key());
  std::function<void(Env&, Node&)> call;
  if (is_settling_) {
    call = std::bind_front(&BulkWorkload::read_all, this);
  } else if (!is_set_up_) {
    call = [this](Env& env, Node& its_node) { write(env, its_node, kBulkRows); };
  } else if (is_copied && !is_stopping_ && batches_ < kBulkBatchesMax) {
    chance_.begin_item();
    const std::size_t count = 1 + chance_.rarely(300'000, kBulkChangesMax);
    call = [this, count](Env& env, Node& its_node) { write(env, its_node, count); };
  }
  if (call && cluster_.spawn_client(number, call)) next_call_ = world_.now() + kBulkPatience;
}

void BulkWorkload::write(Env& env, Node& node, std::size_t count) {
  chance_.begin_item();
  const std::size_t first = chance_.choose(kBulkRows);
  const bool deletes = count < kBulkRows && chance_.chance(400'000);
  const std::string value = deletes ? "" : std::to_string(batches_);
  ++batches_;
  kv::Batch batch;
  std::map<std::size_t, std::size_t> writes;
  for (std::size_t i = 0; i < count; ++i) {
    const std::size_t row = (first + 37 * i) % kBulkRows;  // This reaches every row once.
    batch.mutations.push_back({bulk_key(row), deletes ? std::nullopt : std::optional(value)});
    writes[row] = rows_[row].begin_write(value, world_.now());
  }
  const auto done = node.coordinator().execute(batch, Deadline::in(env.clock, kBulkPatience));
  if (!done) return;
  for (const auto& [row, its_write] : writes) {
    rows_[row].end_write(its_write, Outcome::ok, world_.now());
  }
  if (is_set_up_) report_.reached("bulk: rows changed while their shard moved");
  is_set_up_ = true;
  next_call_ = world_.now();
}

void BulkWorkload::read_all(Env& env, Node& node) {
  const sim::TrueTime begun = world_.now();
  std::map<Bytes, Bytes> found;
  for (kv::KeyRange rest{first_key(), kv::end_of(first_key())}; rest.from != rest.to;) {
    const auto reply =
        node.coordinator().scan({.from = rest.from, .to = rest.to, .rows_limit = 1000},
                                Deadline::in(env.clock, kBulkPatience));
    if (!reply) return;
    for (const kv::ScannedRow& row : reply->rows) found[row.key] = row.value.value;
    rest.from = reply->covered_to;
  }
  for (std::size_t row = 0; row < kBulkRows; ++row) {
    rows_[row].note_read(found[bulk_key(row)], {begun, world_.now()});
  }
  is_settled_ = true;
}

void BulkWorkload::check() {
  for (std::size_t row = 0; row < kBulkRows; ++row) {
    const auto wrong = rows_[row].check(may_undo_);
    if (!wrong) continue;
    return report_.fail("moved rows", "wrong value", fmt::format("row {}: {}", row, *wrong),
                        world_.now());
  }
}

}  // namespace keelson::scenarios
