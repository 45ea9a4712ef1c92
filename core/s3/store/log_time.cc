// Tested by tests/core/s3/locks_test.cc.
#include "core/s3/store/log_time.h"

#include <algorithm>
#include <cstdlib>
#include <functional>

#include "core/date/dates.h"
#include "core/date/majority_time.h"
#include "core/kv/spread.h"

namespace keelson::api::s3 {

namespace {

using access::MajorityTime;

constexpr std::int64_t kBetweenReportsMs = 60'000;
constexpr Duration kBetweenChecksMax = std::chrono::seconds(2);
constexpr Duration kStepTime = std::chrono::seconds(10);
constexpr const char* kClockJob = "The report of the clock for locks and lifecycle rules";

Bytes clock_key(std::uint64_t node) {
  return kv::spread("s3") + Bytes("s3/clock-") + std::to_string(node);
}

}  // namespace

Outcome<std::int64_t> log_time(const Context& context, Deadline /*deadline*/) {
  return date::to_delete_by(context.clock, context.store.log_now());
}

Outcome<std::int64_t> date_of_write(const Context& context, Deadline /*deadline*/) {
  return date::to_stamp(context.clock, context.store.log_now());
}

Outcome<std::int64_t> date_in_bucket(const Context& context, Deadline /*deadline*/,
                                     std::string_view bucket) {
  // A node that has just started may not know the log's time, but a row's version is such a time.
  const kv::Timestamp settings(context.store.known_settings(bucket).version);
  return date::to_stamp(context.clock, std::max(context.store.log_now(), settings));
}

Outcome<void> ask_for_clock_reports(const Context& context, Deadline deadline) {
  TRY(const auto found, context.store.get({MajorityTime::key()}, deadline));
  if (found[0]) return {};
  kv::Batch batch{.conditions = {is_absent(MajorityTime::key())},
                  .mutations = {MajorityTime::request()}};
  TRY(context.store.execute(std::move(batch), deadline));
  return {};
}

std::int64_t time_of_majority(std::vector<std::int64_t> clocks) {
  std::sort(clocks.begin(), clocks.end(), std::greater());
  return clocks.empty() ? 0 : clocks[clocks.size() / 2];
}

ClockWatch::ClockWatch(const Context& context, Duration interval,
                       std::function<bool(const Bytes& key)> may_have,
                       std::function<std::uint64_t(const Bytes& key)> epoch_of)
    : context_(context),
      interval_(std::min(interval, kBetweenChecksMax)),
      may_have_(std::move(may_have)),
      epoch_of_(std::move(epoch_of)),
      health_(context.clock),
      fibers_(context.scheduler) {}

void ClockWatch::start() {
  fibers_.spawn("s3 clocks", [this] {
    std::int64_t reported_ms = 0;
    std::uint64_t reported_in = 0;
    while (true) {
      const std::uint64_t epoch = epoch_of_ ? epoch_of_(MajorityTime::key()) : 0;
      if (std::exchange(reported_in, epoch) != epoch) reported_ms = 0;
      const std::int64_t now_ms = date::to_show(context_.clock);
      if (std::abs(now_ms - reported_ms) >= kBetweenReportsMs && may_have_(MajorityTime::key())) {
        const auto is_known = write();
        health_.note(kClockJob, is_known);
        reported_ms = is_known && *is_known ? now_ms : 0;
      } else {
        health_.forget(kClockJob);
      }
      context_.scheduler.sleep_for(interval_);
    }
  });
}

Outcome<bool> ClockWatch::write() {
  const Deadline deadline = Deadline::in(context_.clock, kStepTime);
  const BlobSharing* const cluster = context_.options.sharing;
  const std::uint64_t self = cluster == nullptr ? 1 : cluster->self();
  TRY(const auto asked, context_.store.get({MajorityTime::key()}, deadline));
  if (!asked[0]) return false;  // Nobody has asked for the time.
  // The report has no condition, so nodes that report at the same moment are all heard.
  kv::Batch report{.mutations = {{clock_key(self), std::to_string(date::to_show(context_.clock))}}};
  TRY(context_.store.execute(std::move(report), deadline));
  std::vector<Bytes> keys = {MajorityTime::key()};
  for (const std::uint64_t node : cluster == nullptr ? std::vector{self} : cluster->members()) {
    keys.push_back(clock_key(node));
  }
  TRY(const auto found, context_.store.get(std::move(keys), deadline));
  std::vector<std::int64_t> clocks;
  for (std::size_t i = 1; i < found.size(); ++i) clocks.push_back(MajorityTime::of(found[i]).ms);
  const std::int64_t time_ms = time_of_majority(std::move(clocks));
  if (time_ms == 0 || !found[0]) return false;  // Too few have told their time.
  kv::Batch batch{.conditions = {version_is(MajorityTime::key(), found[0]->version)},
                  .mutations = {{MajorityTime::key(), std::to_string(time_ms)}}};
  TRY(const kv::BatchOutcome outcome, context_.store.execute(std::move(batch), deadline));
  return outcome.applied;
}

}  // namespace keelson::api::s3
