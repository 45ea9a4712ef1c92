// Tested by tests/core/dynamodb/retries_test.cc.
#include "core/dynamodb/store/receipts.h"

#include <algorithm>
#include <utility>

#include "core/date/dates.h"
#include "core/dynamodb/store/call.h"
#include "core/kv/full_disk.h"

namespace keelson::api::dynamodb {

namespace {

constexpr std::uint32_t kStop = UINT32_MAX;  // It stands in the place of a fingerprint's size.
constexpr std::size_t kReceiptHeadBytes = 12;
constexpr BytesView kAnswerIsGone = "gone";

// A smaller answer costs about as much as the rest of its row.
constexpr Knob<std::size_t> kSmallAnswerBytes{"dynamodb.receipts.small_answer_bytes", 256, 16};
constexpr std::size_t kAnswersLookedAt = 256;
// Keys that begin with the same spread are nearly always in one group.
constexpr std::size_t kSpreadBytes = 2;

// A receipt that has expired or was replaced meanwhile is left as it is.
bool write_unchanged(kv::Batch rows, ServiceStore<Refusal>& store, Deadline deadline) {
  while (!rows.mutations.empty()) {
    kv::Batch batch = rows;
    kv::allow_on_full_disk(batch);
    const auto outcome = store.execute(std::move(batch), deadline);
    if (!outcome || outcome->applied) return outcome.has_value();
    const auto changed = static_cast<std::ptrdiff_t>(outcome->failed_condition);
    rows.conditions.erase(rows.conditions.begin() + changed);
    rows.mutations.erase(rows.mutations.begin() + changed);
  }
  return true;
}

}  // namespace

bool is_over(BytesView receipt, std::int64_t now_ms) {
  return receipt.size() < kReceiptHeadBytes ||
         static_cast<std::int64_t>(read_u64(receipt)) + kReceiptMs < now_ms;
}

std::int64_t receipt_time_ms(const Context& context) {
  return date::of_receipt(context.clock, context.store.now());
}

bool is_over(const Context& context, const kv::VersionedValue& row) {
  const std::int64_t now_ms = receipt_time_ms(context);
  if (row.value.size() < kReceiptHeadBytes) return true;
  return is_over(row.value, now_ms) && kv::ms_of(kv::Timestamp(row.version)) + kReceiptMs < now_ms;
}

Bytes Receipt::encode() const {
  const BytesView word = answer ? BytesView() : kAnswerIsGone;
  Bytes row;
  append_u64(row, static_cast<std::uint64_t>(written_ms));
  append_u32(row, static_cast<std::uint32_t>(fingerprint.size() + word.size()));
  row += fingerprint;
  row += answer ? BytesView(*answer) : word;
  if (has_seen_first_attempt) row += '\n';
  return row;
}

std::optional<Receipt> Receipt::decode(BytesView row) {
  if (row.size() < kReceiptHeadBytes) return std::nullopt;
  const std::size_t size = read_u32(row.substr(8));
  if (size > row.size() - kReceiptHeadBytes) return std::nullopt;
  BytesView answer = row.substr(kReceiptHeadBytes + size);
  Receipt receipt{.written_ms = static_cast<std::int64_t>(read_u64(row)),
                  .fingerprint = Bytes(row.substr(kReceiptHeadBytes, size)),
                  .has_seen_first_attempt = answer.ends_with('\n')};
  if (receipt.has_seen_first_attempt) answer.remove_suffix(1);
  if (answer.empty() && receipt.fingerprint.ends_with(kAnswerIsGone)) {
    receipt.fingerprint.resize(size - kAnswerIsGone.size());
  } else {
    receipt.answer = answer;
  }
  return receipt;
}

Bytes AttemptStop::encode() const {
  const FixedInts head(static_cast<std::uint64_t>(written_ms), kStop, attempt);
  return Bytes(head.view()) + invocation;
}

std::optional<AttemptStop> AttemptStop::decode(BytesView row) {
  if (row.size() < kReceiptHeadBytes + 4 || read_u32(row.substr(8)) != kStop) return std::nullopt;
  return AttemptStop{.written_ms = static_cast<std::int64_t>(read_u64(row)),
                     .attempt = read_u32(row.substr(kReceiptHeadBytes)),
                     .invocation = Bytes(row.substr(kReceiptHeadBytes + 4))};
}

bool KeptAnswers::is_large(BytesView answer) {
  return answer.size() > kSmallAnswerBytes();
}

void KeptAnswers::add(Kept answer, ServiceStore<Refusal>& store, Deadline deadline) {
  const kv::Timestamp expired =
      kv::Timestamp(answer.version) - std::chrono::milliseconds(kReceiptMs);
  for (; !answers_.empty() && answers_.front().version < expired.value; answers_.pop_front()) {
    bytes_ -= answers_.front().bytes;
  }
  bytes_ += answer.bytes;
  answers_.push_back(std::move(answer));
  while (bytes_ > kAnswersBudget()) {
    if (!write_unchanged(take_oldest(), store, deadline)) return;
  }
}

// The neighbours of the oldest answer go with it, so that few writes pay for a second batch.
kv::Batch KeptAnswers::take_oldest() {
  const Bytes spread = answers_.front().key.substr(0, kSpreadBytes);
  const std::size_t count = std::min(1 + answers_.size() / 8, kAnswersLookedAt);
  const auto end =
      std::stable_partition(answers_.begin(), answers_.begin() + static_cast<std::ptrdiff_t>(count),
                            [&](const Kept& kept) { return kept.key.starts_with(spread); });
  kv::Batch batch;
  for (auto kept = answers_.begin(); kept != end; ++kept) {
    bytes_ -= kept->bytes;
    batch.conditions.push_back(version_is(kept->key, kept->version));
    batch.mutations.push_back({std::move(kept->key), std::move(kept->without_answer)});
  }
  answers_.erase(answers_.begin(), end);
  return batch;
}

}  // namespace keelson::api::dynamodb
