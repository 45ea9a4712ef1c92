// Tested by tests/core/node/repair_test.cc and tests/real/operations/test_recovery.py.
#include "core/recovery/repairs.h"

#include <utility>

#include "core/base/packed.h"
#include "core/kv/full_disk.h"
#include "core/runtime/knob.h"

namespace keelson::recovery {

namespace {

constexpr GroupId kGroupOfRepairs(0);
constexpr BytesView kRequestRow{"\0ua", 3};
constexpr BytesView kDoneRow{"\0ud", 3};
constexpr BytesView kFindingRows{"\0uf", 3};
constexpr char kRepairFormat = 1;

auto fields_of(Any<Finding> auto& finding) {
  return members(finding.kind, finding.name, finding.what, finding.item, finding.text,
                 finding.is_loss);
}

}  // namespace

std::optional<Finding> finding_in(BytesView key, BytesView value) {
  char format = 0;
  Finding finding;
  if (!key.starts_with(kFindingRows) || !unpack(value, format, fields_of(finding)) ||
      format != kRepairFormat) {
    return std::nullopt;
  }
  return finding;
}

Bytes repair_request_entry(kv::Timestamp at) {
  Bytes entry = kv::encode_command(kv::Batch{.mutations = {{Bytes(kRequestRow), Bytes()}}});
  kv::set_stamp(entry, {.at = at, .safe_point = {}});
  return entry;
}

Repairs::Repairs(RandomSource& random, const Epochs& epochs, kv::StateStore& state,
                 kv::GroupClient& client)
    : random_(random),
      epochs_(epochs),
      client_(client),
      requests_(state, {Bytes(kRequestRow), kv::end_of(kRequestRow)}) {}

Result<void> Repairs::request(Deadline deadline, const std::string& discarded) {
  TRY(write({.mutations = {{Bytes(kRequestRow), discarded}}}, deadline));
  cleared_.reset();
  return {};
}

void Repairs::notice_request() {
  const auto rows = requests_.scan(kGroupOfRepairs, 1);
  if (rows ? !rows->empty() : rows.error().code != kv::kHasNoState) cleared_.reset();
}

Result<RepairOrder> Repairs::read_order(Deadline deadline) {
  RepairOrder order{.epochs = epochs_.known()};
  TRY(const kv::ReadReply reply,
      client_.read(kGroupOfRepairs, {.keys = {Bytes(kRequestRow), Bytes(kDoneRow)}}, deadline));
  if (const auto& request = reply.values.at(0)) {
    order.request = request->version;
    order.discarded = request->value;
  }
  std::map<GroupId, raft::Epoch> repaired;
  if (const auto& done = reply.values.at(1)) {
    char format = 0;
    if (!unpack(done->value, format, repaired) || format != kRepairFormat) {
      return Error{ErrorCode::corrupt, "the record of the last repair cannot be read"};
    }
    order.last_end = done->version;
  }
  for (const auto& [group, epoch] : order.epochs) {
    if (epoch > repaired[group]) order.recovered.insert(group);
  }
  cleared_ = order.is_due() ? std::nullopt : std::optional(order.epochs);
  return order;
}

// The order is read first, so a report that says "done" has all findings.
Result<RepairReport> Repairs::report(Deadline deadline) {
  TRY(const RepairOrder order, read_order(deadline));
  if (!order.is_due() && order.last_end == 0) return RepairReport();
  RepairReport report{.state =
                          order.is_due() ? RepairReport::State::due : RepairReport::State::done};
  TRY(const std::vector<kv::Row> rows, read_findings(deadline));
  for (const kv::Row& row : rows) {
    if (order.is_due() && row.value.version <= order.last_end) continue;
    auto finding = finding_in(row.key, row.value.value);
    if (!finding) return Error{ErrorCode::corrupt, "a finding of the repair cannot be read"};
    report.findings.push_back(*std::move(finding));
  }
  return report;
}

Result<void> Repairs::begin(const RepairOrder& order, Deadline deadline) {
  static constexpr Knob<std::size_t> kRemovedAtOnce{"recovery.repairs.removed_at_once", 256, 2};
  TRY(const std::vector<kv::Row> rows, read_findings(deadline));
  kv::Batch batch;
  for (const kv::Row& row : rows) {
    if (row.value.version <= order.last_end) batch.mutations.push_back({row.key, std::nullopt});
    if (batch.mutations.size() == kRemovedAtOnce()) TRY(write(std::exchange(batch, {}), deadline));
  }
  return batch.mutations.empty() ? Result<void>() : write(std::move(batch), deadline);
}

Result<void> Repairs::add(const Finding& finding, Deadline deadline) {
  const Bytes key = Bytes(kFindingRows) + finding.kind + '\0' + finding.name + '\0' + finding.what +
                    '\0' + finding.item;
  return write({.mutations = {{key, packed(kRepairFormat, fields_of(finding))}}}, deadline);
}

Result<void> Repairs::finish(const RepairOrder& order, Deadline deadline) {
  using Kind = kv::Condition::Kind;
  return write({.conditions = {{.key = Bytes(kRequestRow),
                                .kind = order.request ? Kind::version_is : Kind::absent,
                                .version = order.request.value_or(0)}},
                .mutations = {{Bytes(kRequestRow), std::nullopt},
                              {Bytes(kDoneRow), packed(kRepairFormat, order.epochs)}}},
               deadline);
}

Result<std::vector<kv::Row>> Repairs::read_findings(Deadline deadline) {
  static constexpr Knob<std::size_t> kRowsRead{"recovery.repairs.rows_read", 256, 2};
  std::vector<kv::Row> rows;
  for (kv::KeyRange range{Bytes(kFindingRows), kv::end_of(kFindingRows)}; range.from < range.to;) {
    TRY(kv::ReadReply reply,
        client_.read(kGroupOfRepairs, {.range = range, .rows_limit = kRowsRead()}, deadline));
    rows.insert(rows.end(), reply.rows.begin(), reply.rows.end());
    range.from = std::move(reply.covered_to);
  }
  return rows;
}

Result<void> Repairs::write(kv::Batch batch, Deadline deadline) {
  kv::allow_on_full_disk(batch);
  batch.token = kv::own_token(random_.identifier());
  TRY(client_.execute(kGroupOfRepairs, std::move(batch), deadline));
  return {};
}

}  // namespace keelson::recovery
