// Receipts: the rows by which DynamoDB recognizes a retried write, and gives its first answer.
//
//   receipt = time:u64 size:u32 fingerprint ["gone"] answer ["\n"]
//   stop    = time:u64 0xffffffff:u32 attempt:u32 invocation
//
// `size` covers the fingerprint and the word after it. Releases before 0.11.0 know neither of the
// optional parts. They refuse a retry whose answer is gone as another request, and the line end
// does not change the JSON.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "core/aws/service_store.h"
#include "core/dynamodb/values/refusal.h"
#include "core/runtime/knob.h"

namespace keelson::api::dynamodb {

// Receipts and stops are kept for this long.
inline constexpr std::int64_t kReceiptMs = std::int64_t{10} * 60 * 1000;
bool is_over(BytesView receipt, std::int64_t now_ms);

struct Context;
// Returns the time by which receipts are dated and judged. A node may not know yet that its clock
// is slow, and its receipt would seem old to all others. So the log's time counts if it is later.
std::int64_t receipt_time_ms(const Context& context);
// Earlier releases date a receipt by their clock alone, so its row's version must be old too.
bool is_over(const Context& context, const kv::VersionedValue& row);

struct Receipt {
  std::int64_t written_ms = 0;
  Bytes fingerprint = {};
  std::optional<std::string> answer = {};
  bool has_seen_first_attempt = false;  // The line end says this.

  Bytes encode() const;
  // Returns nothing for a stop.
  static std::optional<Receipt> decode(BytesView row);
};

// An attempt of this call was refused, so it and the earlier ones must not act any more.
struct AttemptStop {
  std::int64_t written_ms = 0;
  std::uint32_t attempt = 0;
  Bytes invocation = {};

  Bytes encode() const;
  // Returns nothing for a receipt.
  static std::optional<AttemptStop> decode(BytesView row);
};

// Simulated clients must know this limit, so all nodes have the same.
inline constexpr Knob<std::size_t> kAnswersBudget{"cluster.answers_budget", 16 << 20, 128};

// KeptAnswers: keeps the large answers in the receipts that this node has written within a budget.
// Retries come soon, so the oldest answers go first. Their receipts stay. Answers that a restart or
// a failure leaves behind go with their receipts.
class KeptAnswers {
 public:
  struct Kept {
    Bytes key;
    std::uint64_t version = 0;
    std::size_t bytes = 0;
    Bytes without_answer;  // The row's value once its answer has gone.
  };

  static bool is_large(BytesView answer);

  // Suspends if the budget is exceeded.
  void add(Kept answer, ServiceStore<Refusal>& store, Deadline deadline);

 private:
  kv::Batch take_oldest();

  std::deque<Kept> answers_;  // The oldest comes first.
  std::size_t bytes_ = 0;
};

}  // namespace keelson::api::dynamodb
