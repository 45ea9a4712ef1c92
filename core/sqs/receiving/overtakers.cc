// Tested by tests/core/sqs/overtakers_test.cc.
#include "core/sqs/receiving/overtakers.h"

#include <algorithm>

#include "core/runtime/knob.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson::api::sqs {

namespace {

constexpr Knob<std::size_t> kLatestMax{"sqs.overtakers.latest_max", 300, 4};
constexpr Knob<std::size_t> kBusyFrom{"sqs.overtakers.busy_from", 30, 2};
constexpr Knob<std::size_t> kRowsMax{"sqs.overtakers.rows_max", 1000, 2};
constexpr Knob<std::size_t> kRowsOfTenantMax{"sqs.overtakers.rows_of_tenant_max", 50, 1};
// Messages in flight or delayed are hidden. Only this many of them are remembered.
constexpr Knob<std::size_t> kHiddenRowsMax{"sqs.overtakers.hidden_rows_max", 500, 1};
constexpr std::size_t kHiddenRowsOfTenantMax = 10;
// After a search that has seen everything: what is sent meanwhile is heard of.
constexpr Knob<Duration> kRestsFor{"sqs.overtakers.rests_for", std::chrono::seconds(10),
                                   std::chrono::milliseconds(200)};
constexpr Duration kPagesApart = std::chrono::milliseconds(50);
// Those that found no room come next, once there is some.
constexpr Duration kLeavesOutFor = std::chrono::milliseconds(250);

}  // namespace

std::int64_t KnownRow::visible_ms(BytesView key) const {
  return std::max(kv::ms_of(kv::Timestamp(version)) + state.hidden_ms,
                  kv::ms_of(parse_due_key(key).due));
}

void Overtakers::note_received(BytesView place) {
  latest_.push_back(tenant_of(place));
  if (latest_.back()) ++received_[*latest_.back()];
  if (latest_.size() <= kLatestMax()) return;
  if (const Tenant oldest = latest_.front(); oldest && --received_[*oldest] == 0) {
    received_.erase(*oldest);
  }
  latest_.pop_front();
}

std::size_t Overtakers::load_of(BytesView place) const {
  const Tenant tenant = tenant_of(place);
  const auto found = tenant ? received_.find(*tenant) : received_.end();
  return found == received_.end() || found->second < kBusyFrom() ? 0 : found->second;
}

void Overtakers::set_front(const KnownRows& oldest) {
  is_front_busy_ = false;
  front_tenants_.clear();
  for (const auto& [key, row] : oldest) {
    const Bytes place = parse_due_key(key).place;
    is_front_busy_ = is_front_busy_ || load_of(place) > 0;
    if (const Tenant tenant = tenant_of(place)) front_tenants_.insert(*tenant);
  }
  if (!is_front_busy_) clear();
}

void Overtakers::offer(BytesView key, const KnownRow& row, std::int64_t now_ms) {
  const Tenant tenant = tenant_of(parse_due_key(key).place);
  if (!is_front_busy_ || (tenant && front_tenants_.contains(*tenant))) return;
  erase(key);
  const auto found = kept_.find(tenant);
  const std::size_t kept = found == kept_.end() ? 0 : found->second;
  if (row.visible_ms(key) > now_ms) {
    if (rows_.size() >= kHiddenRowsMax() || kept >= kHiddenRowsOfTenantMax) return;
  } else if (rows_.size() >= kRowsMax() || kept >= kRowsOfTenantMax()) {
    if (left_out_from_.empty() || key < left_out_from_) left_out_from_ = Bytes(key);
    return;
  }
  ++kept_[tenant];
  rows_.emplace(Bytes(key), row);
}

void Overtakers::erase(BytesView key) {
  const auto known = rows_.find(key);
  if (known == rows_.end()) return;
  const auto kept = kept_.find(tenant_of(parse_due_key(key).place));
  if (--kept->second == 0) kept_.erase(kept);
  rows_.erase(known);
}

void Overtakers::erase_before(BytesView key) {
  while (!rows_.empty() && rows_.begin()->first < key) erase(Bytes(rows_.begin()->first));
}

void Overtakers::clear() {
  rows_.clear();
  kept_.clear();
  searched_to_.clear();
  left_out_from_.clear();
  rests_until_ = {INT64_MIN};
}

std::optional<Bytes> Overtakers::next_page(BytesView front_end, Instant now) {
  if (!is_front_busy_ || now < rests_until_) return std::nullopt;
  return std::max(searched_to_, Bytes(front_end));
}

void Overtakers::note_searched(Bytes to, bool is_end, Instant now) {
  if (!is_end) {
    searched_to_ = std::move(to);
    rests_until_ = now + kPagesApart;
    return;
  }
  searched_to_ = std::move(left_out_from_);
  left_out_from_.clear();
  rests_until_ = now + (searched_to_.empty() ? kRestsFor() : kLeavesOutFor);
}

}  // namespace keelson::api::sqs
