// Tested by tests/tools/test_self_timing.py.
#include "scenarios/programs/command/self_timing.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/runtime/scheduler.h"
#include "sim/kernel/code/code_file.h"
#include "sim/machine.h"

namespace keelson::programs {

namespace {

// Each wrong guess costs two more tries of the baseline.
constexpr std::size_t kMaxRejectedSites = 2;
constexpr std::uint64_t kMaxCountedReads = 50'000;
constexpr Duration kSuspiciousComputing = std::chrono::seconds(1);

std::string where_clock_is_read(const packaged::Visit& visit) {
  const std::vector<packaged::SourceLine> stack = visit.stack();
  const packaged::SourceLine frame = std::ranges::min(stack, {}, &packaged::SourceLine::author);
  const std::string program(visit.thread().process.executable);
  return frame.author == packaged::Author::runtime ? program : program + " at " + frame.brief();
}

}  // namespace

bool TimedSites::end_try(bool has_failed) {
  const bool is_no_help =
      std::exchange(had_long_round, false) &&
      std::ranges::any_of(slow, [](const auto& each) { return each.second.scales; });
  if (std::exchange(needs_another_try, false)) return true;
  if (!(has_failed || is_no_help) || slow.empty()) return false;
  for (const auto& [name, site] : std::exchange(slow, {})) rejected.insert(name);
  return true;
}

std::vector<std::string> TimedSites::warnings() const {
  std::vector<std::string> all;
  all.reserve(slow.size());
  for (const auto& [name, site] : slow) {
    all.push_back(fmt::format(
        "{} times its own work, so each read of the clock there takes 125 ms or more", site.where));
  }
  return all;
}

SelfTiming::SelfTiming(scenarios::RunContext& context, PlaceScope::Test is_subject,
                       TimedSites& sites, bool is_baseline)
    : context_(context),
      is_subject_(std::move(is_subject)),
      sites_(sites),
      is_baseline_(is_baseline) {}

std::uint64_t SelfTiming::round_for(const packaged::WatchedThread& thread) {
  if (is_baseline_) count_call(thread.process.id);
  const bool is_needed = is_baseline_ ? sites_.are_counted : !sites_.slow.empty();
  return is_needed && is_subject_(thread) ? 1 : 0;
}

// A process that tunes its work does little else. A test runner that compiles many files also
// computes between its reads of the clock, and each wrong guess repeats the baseline.
void SelfTiming::count_call(int process) {
  constexpr std::uint64_t kCallsOfOtherWork = 1000;
  if (++calls_[process] % kCallsOfOtherWork != 0) return;
  computed_[process] = {};
  for (auto& [site, reads] : reads_) {
    if (reads.process == process) reads.computed = {};
  }
}

bool SelfTiming::watches_file(const std::string& path) const {
  const auto has = [&](const char* part) { return path.contains(part); };
  return !has(".so") || has("/libc.so") || has("/ld-musl");
}

packaged::Offsets SelfTiming::places_in(const packaged::MappedCode& code,
                                        const packaged::Offsets& /*running*/) {
  packaged::Offsets offsets;
  for (const char* const name : {"clock_gettime", "getrusage", "times", "time.Now", "time.Since"}) {
    const auto offset = code.file->find_function(name);
    if (!offset) continue;
    offsets.push_back(*offset);
    const packaged::Offsets& body = code.file->places_in(*code.file->function_at(*offset)).all;
    // The last place of a function in Go is the call that makes it start again.
    if (code.file->is_go() && !body.empty())
      offsets.insert(offsets.end(), body.begin(), body.end() - 1);
  }
  return offsets;
}

// Go preempts a goroutine that was held at a function's entry, and would bring it there for ever.
SelfTiming::Next SelfTiming::on_visit(packaged::Visit& visit) {
  std::string& site = entered_from_[visit.thread().id];
  const bool is_entry = visit.code.file->function_at(visit.offset)->begin == visit.offset;
  if (is_entry) site = visit.call_site();
  if (!site.empty() && is_entry != visit.code.file->is_go())
    on_read(visit, std::exchange(site, ""));
  const bool may_guess =
      sites_.rejected.size() < kMaxRejectedSites && ++all_reads_ < kMaxCountedReads;
  return may_guess || !sites_.slow.empty() ? Next::keep : Next::remove;
}

void SelfTiming::on_read(packaged::Visit& visit, const std::string& site) {
  constexpr std::uint64_t kDoublings = 7, kLeastReads = 6, kLeastRounds = 3;
  Reads& reads = reads_[site];
  ++reads.count;
  const Duration computed = is_baseline_ ? computed_since_last_read(visit) : Duration();
  const int process = reads.process = visit.thread().process.id;
  computed_[process] = {};
  if (computed > Duration::zero()) last_rounds_[process] = site;
  if (const auto slow = sites_.slow.find(site); slow != sites_.slow.end()) {
    const std::chrono::milliseconds span(125 << (reads.count + (slow->second.scales ? 2 : -1)) %
                                                    kDoublings);
    if (is_baseline_ && reads.count >= slow->second.plain_reads) {
      sites_.rejected.insert(sites_.slow.extract(slow).key());
      give_up_try(visit.thread());
    }
    return visit.compute_for(span);
  }
  reads.computed += computed;
  if (computed > Duration::zero() && ++reads.after_computing == 1)
    reads.where = where_clock_is_read(visit);
  const bool may_guess = sites_.rejected.size() < kMaxRejectedSites;
  if (may_guess && reads.computed >= kSuspiciousComputing && reads.count >= kLeastReads &&
      reads.after_computing >= kLeastRounds && !sites_.rejected.contains(site)) {
    sites_.slow[site] = {reads.count, reads.where};
    give_up_try(visit.thread());
  }
}

void SelfTiming::on_computing(const packaged::WatchedThread& thread, Duration used) {
  if (!is_baseline_ || !is_subject_(thread)) return;
  const Duration computed = computed_[thread.process.id] += used;
  if (computed < kSuspiciousComputing) return;
  if (!std::exchange(sites_.are_counted, true)) return give_up_try(thread);
  sites_.had_long_round = true;
  const std::string site = last_rounds_[thread.process.id];
  if (computed < 2 * kSuspiciousComputing || site.empty() || sites_.rejected.contains(site) ||
      sites_.rejected.size() >= kMaxRejectedSites) {
    return;
  }
  if (!sites_.slow.contains(site)) {
    sites_.slow[site] = {UINT64_MAX, reads_[site].where, true};
  } else if (sites_.slow[site].scales) {
    sites_.rejected.insert(sites_.slow.extract(site).key());
  } else {
    return;
  }
  give_up_try(thread);
}

// Returns 0 if the process has mostly waited or made calls, since the clock then moves by itself.
Duration SelfTiming::computed_since_last_read(const packaged::Visit& visit) {
  constexpr int kLeastRatio = 20;
  const std::pair now(visit.real_time(), context_.world.now());
  const auto last = std::exchange(last_reads_[visit.thread().process.id], now);
  const Duration used = now.first - last.first;
  const bool is_round =
      used > std::chrono::microseconds(200) && used / kLeastRatio > now.second - last.second;
  return is_round && last.first > Duration::zero() ? used : Duration();
}

// The run ends only when the thread suspends.
void SelfTiming::give_up_try(const packaged::WatchedThread& thread) {
  sites_.needs_another_try = true;
  context_.fail("baseline", "it must be repeated");
  thread.machine.scheduler().sleep_for(std::chrono::hours(1));
}

}  // namespace keelson::programs
