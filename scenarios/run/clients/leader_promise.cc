// Tested by tests/scenarios/programs/test_one_leader.py.
#include "scenarios/run/clients/leader_promise.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "scenarios/run/clients/probe_pace.h"

namespace keelson::programs {

namespace {

bool is_part_of_name(char c) {
  return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '-';
}

std::string in_lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return lower;
}

bool is_quick(const scenarios::ContradictingOperation& probe) {
  return probe.returned - probe.called <= kSlowestProbe;
}

std::string say_overlap(Duration span) {
  const auto whole = std::chrono::floor<std::chrono::milliseconds>(span);
  return whole.count() > 0 ? "at least " + scenarios::say(whole) : "a moment";
}

// A verdict joins equal warnings of its seeds, so this rounds to 100 ms, 200 ms, 500 ms, 1 s and so
// on.
std::string say_range(Duration span) {
  Duration high = std::chrono::milliseconds(100);
  if (span < high) return "less than " + scenarios::say(high);
  for (int step = 0;; ++step) {
    const Duration low = high;
    high = step % 3 == 1 ? low * 5 / 2 : low * 2;
    if (span < high) return scenarios::say(low) + " to " + scenarios::say(high);
  }
}

}  // namespace

std::optional<std::uint64_t> number_named(std::string_view name, std::string_view text) {
  const std::string lower = in_lower_case(text);
  const std::string word = in_lower_case(name);
  for (auto at = lower.find(word); at != std::string::npos; at = lower.find(word, at + 1)) {
    const std::size_t end = at + word.size();
    const std::size_t digits = lower.find_first_not_of(" \t\r\n\"':=>", end);
    if (digits == std::string::npos) break;
    if (at > 0 && is_part_of_name(lower[at - 1])) continue;
    if (digits == end && is_part_of_name(word.back())) continue;
    const bool is_hex = lower.compare(digits, 2, "0x") == 0;
    std::uint64_t number = 0;
    const auto read = std::from_chars(lower.data() + digits + (is_hex ? 2 : 0),
                                      lower.data() + lower.size(), number, is_hex ? 16 : 10);
    if (read.ec == std::errc()) return number;
  }
  return std::nullopt;
}

LeaderPromise::LeaderPromise(scenarios::RunContext& context, LeaderSign sign, std::string group)
    : context_(context), sign_(std::move(sign)), group_(std::move(group)) {
  context_.report.evidence().promises.try_emplace(promise(), 0);  // Until the leader changes.
}

LeaderPromise::~LeaderPromise() {
  if (!longest_overlap_) return;
  context_.report.warn(fmt::format("two leaders overlapped for {}, which 'overlap' allows",
                                   say_range(*longest_overlap_)));
}

void LeaderPromise::leads(const std::string& machine, const std::string& client,
                          sim::TrueTime begin, std::string_view reply) {
  const auto term = sign_.term.empty() ? std::nullopt : number_named(sign_.term, reply);
  if (!sign_.term.empty() && !term) {
    context_.report.warn(fmt::format(
        "a leader's reply had no number after '{}', so it was not checked", sign_.term));
    return does_not_lead(machine);
  }
  const Probe probe{.client = client,
                    .server = machine,
                    .called = begin,
                    .returned = context_.world.now(),
                    .label = machine + " answered as the leader" +
                             (term ? fmt::format(" of term {}", *term) : "")};
  const Reign& reign = add_to_reign(probe, term);
  for (const Reign& other : reigns_) {
    if (candidate_of(other.probes.front()) == candidate_of(probe)) continue;
    if (other.term > term) check_stale(probe, other);
    if (other.term == term) {
      check_overlap(reign, other);
      check_overlap(other, reign);
    }
    // Equal terms show a change only once the other machine has stopped leading.
    if (other.term != term || (is_quick(probe) && !is_contested(candidate_of(probe))))
      context_.report.checked(promise());
  }
}

void LeaderPromise::does_not_lead(const std::string& candidate) {
  if (open_reigns_.erase(candidate) == 0) return;
  for (const auto& [successor, position] : open_reigns_) {
    if (is_quick(reigns_[position].probes.back())) context_.report.checked(promise());
  }
}

bool LeaderPromise::is_contested(const std::string& candidate) const {
  return open_reigns_.size() > 1 && open_reigns_.contains(candidate);
}

const LeaderPromise::Reign& LeaderPromise::add_to_reign(const Probe& probe,
                                                        std::optional<std::uint64_t> term) {
  if (const auto open = open_reigns_.find(candidate_of(probe)); open != open_reigns_.end()) {
    Reign& reign = reigns_[open->second];
    if (reign.term == term && probe.returned <= reign.probes.back().called + kShortestReigns) {
      reign.probes.push_back(probe);
      return reign;
    }
  }
  open_reigns_[candidate_of(probe)] = reigns_.size();
  return reigns_.emplace_back(Reign{term, {probe}});
}

void LeaderPromise::check_stale(const Probe& probe, const Reign& successor) {
  const Probe& first = successor.probes.front();
  if (probe.called <= first.returned || is_allowed(probe.called - first.returned)) return;
  scenarios::fail_with_contradiction(
      context_, promise(), "stale leader",
      fmt::format("{} had been stale for {} when it was asked: {}", probe.server,
                  say_overlap(probe.called - first.returned),
                  scenarios::say_in_order({first, probe})),
      {first, probe});
}

void LeaderPromise::check_overlap(const Reign& outer, const Reign& inner) {
  const auto first =
      std::ranges::upper_bound(inner.probes, outer.probes.front().returned, {}, &Probe::called);
  const auto end =
      std::ranges::lower_bound(inner.probes, outer.probes.back().called, {}, &Probe::returned);
  if (first >= end) return;
  const Duration overlap = std::min(outer.probes.back().called, inner.probes.back().called) -
                           std::max(outer.probes.front().returned, inner.probes.front().returned);
  if (is_allowed(overlap)) return;
  const auto next = std::ranges::lower_bound(outer.probes, first->called, {}, &Probe::returned);
  const scenarios::Contradiction replies = {*(next - 1), *first, outer.probes.back()};
  scenarios::fail_with_contradiction(
      context_, promise(), group_.empty() ? "overlap" : group_,
      fmt::format("{} and {} both led for {}: {}", outer.machine(), inner.machine(),
                  say_overlap(overlap), scenarios::say_in_order(replies)),
      replies);
}

bool LeaderPromise::is_allowed(Duration overlap) {
  if (sign_.overlap == Duration::zero() || overlap > sign_.overlap) {
    longest_overlap_.reset();
    return false;
  }
  longest_overlap_ = std::max(overlap, longest_overlap_.value_or(overlap));
  return true;
}

}  // namespace keelson::programs
