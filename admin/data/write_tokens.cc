// Tested by tests/admin/data_forwarding_test.cc.
#include "admin/data/write_tokens.h"

#include <utility>

#include "admin/requests/answers.h"
#include "core/aws/service_store.h"
#include "core/date/dates.h"
#include "core/digest/digest.h"
#include "core/kv/key_range.h"
#include "core/kv/spread.h"

namespace keelson::admin {

namespace {

constexpr std::string_view kWrites = "writes/answered/";
constexpr std::int64_t kKeptSeconds = 86'400;
constexpr std::size_t kTimeBytes = sizeof(std::uint64_t);
constexpr std::size_t kBegunBytes = kTimeBytes + 32;  // A row without an answer.
constexpr std::size_t kNeighbours = 8;
constexpr Duration kBetweenLooks = std::chrono::milliseconds(50);

Bytes first_write() {
  return kv::spread("writes/answered") + Bytes(kWrites);
}

api::HttpResponse replay(BytesView answer) {
  const auto status = static_cast<int>(read_u32(answer));
  const Bytes body(answer.substr(sizeof(std::uint32_t)));
  api::HttpResponse response = body.empty() ? no_content() : json_answer(status, body);
  response.status = status;
  response.headers.add("Idempotent-Replayed", "true");
  return response;
}

}  // namespace

api::HttpResponse WriteTokens::once(const Write& write,
                                    const std::function<api::HttpResponse()>& carry_out,
                                    Deadline deadline) {
  CHECK(!write.token.empty());
  const Bytes key = first_write() + sha256(write.who + '\n' + write.token);
  Bytes value;
  append_u64(value, static_cast<std::uint64_t>(date::to_show(clock_) / 1000));
  value += sha256(write.asked);
  while (true) {
    const auto is_ours = begin(key, value, deadline);
    if (!is_ours) {
      return leader_unavailable("nothing was changed: " + is_ours.error().message, false);
    }
    if (*is_ours) break;
    const auto rows = store_.get({key}, deadline);
    if (!rows) return leader_unavailable("it was sent before: " + rows.error().message, true);
    if (!rows->front()) continue;  // What had begun it could not do it.
    const BytesView known = rows->front()->value;
    if (known.substr(kTimeBytes, kBegunBytes - kTimeBytes) != BytesView(value).substr(kTimeBytes)) {
      return api::json_error(409, "token_reused", "this token was sent with another request");
    }
    if (known.size() > kBegunBytes) return replay(known.substr(kBegunBytes));
    if (clock_.now() + kBetweenLooks >= deadline.at) {
      return leader_unavailable(
          "it was sent before, and its outcome is not known right now: "
          "look, before you send it with another token",
          true);
    }
    scheduler_.sleep_for(kBetweenLooks);
  }
  api::HttpResponse response = carry_out();
  if (write.step_time > Duration::zero()) deadline = Deadline::in(clock_, write.step_time);
  end(key, std::move(value), response, deadline);
  return response;
}

// Takes away what its neighbours have left there long ago.
Result<bool> WriteTokens::begin(const Bytes& key, const Bytes& value, Deadline deadline) {
  kv::Batch batch{.token = kv::own_token(random_.identifier())};
  batch.conditions.push_back(api::is_absent(key));
  batch.mutations.push_back({key, value});
  TRY(const kv::ScanReply neighbours, store_.scan({.from = key,
                                                   .to = kv::end_of(first_write()),
                                                   .rows_limit = kNeighbours,
                                                   .value_octets = kTimeBytes},
                                                  deadline));
  const std::int64_t now = date::to_show(clock_) / 1000;
  for (const kv::ScannedRow& row : neighbours.rows) {
    if (row.key == key || row.value.value.size() < kTimeBytes) continue;
    const auto begun = static_cast<std::int64_t>(read_u64(row.value.value));
    if (begun + kKeptSeconds < now) batch.mutations.push_back({row.key, std::nullopt});
  }
  TRY(const kv::BatchOutcome outcome, store_.execute(std::move(batch), deadline));
  return outcome.applied;
}

// A refusal is kept as well: another sending may still be on its way, and must not do later what
// its client was told has not happened. If this cannot be written, nobody knows for good.
void WriteTokens::end(const Bytes& key, Bytes value, const api::HttpResponse& response,
                      Deadline deadline) {
  if (is_of_unknown_outcome(response)) return;
  kv::Batch batch{.token = kv::own_token(random_.identifier())};
  if (response.status >= 500) {
    batch.mutations.push_back({key, std::nullopt});
  } else {
    append_u32(value, static_cast<std::uint32_t>(response.status));
    batch.mutations.push_back({key, std::move(value) + response.body});
  }
  (void)store_.execute(std::move(batch), deadline);
}

}  // namespace keelson::admin
