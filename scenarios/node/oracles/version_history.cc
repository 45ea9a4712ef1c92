// Tested by tests/scenarios/node/oracles/version_history_test.cc.
#include "scenarios/node/oracles/version_history.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "core/base/check.h"

namespace keelson::scenarios {

std::size_t VersionHistory::put(const std::string& key, const std::string& etag) {
  writes_.push_back({.key = key, .etag = etag, .called = now()});
  return writes_.size() - 1;
}

void VersionHistory::has_put(std::size_t write, Outcome outcome, const std::string& id) {
  Write& done = writes_[write];
  done.outcome = outcome;
  if (outcome == Outcome::ok) done.id = id.empty() ? "null" : id;
  if (outcome != Outcome::unknown) done.returned = now();
  if (done.id != "null" || !was_enabled(done.called)) return;
  const auto late = std::ranges::find(late_suspensions_, kNever, &Span::to);
  if (late == late_suspensions_.end()) return;
  late->to = now();
  suspends();
}

void VersionHistory::removes(const std::string& key, const std::string& id) {
  if (id == "null") ++null_removals_[key].open;
  const Moment moment = now();
  for (Write& write : writes_) {
    if (write.key == key && write.id == id) {
      write.removal_called = std::min(write.removal_called, moment);
    }
  }
}

void VersionHistory::has_removed(const std::string& key, const std::string& id) {
  const Moment moment = now();
  if (id == "null") null_removals_[key] = {null_removals_[key].open - 1, moment};
  if (id == "null") return;  // Another may have taken its place since.
  for (Write& write : writes_) {
    if (write.key == key && write.id == id) write.removed = std::min(write.removed, moment);
  }
}

void VersionHistory::is_enabled() {
  enabled_.push_back({now(), kNever});
}

void VersionHistory::suspends() {
  if (!enabled_.empty()) enabled_.back().to = std::min(enabled_.back().to, now());
}

bool VersionHistory::was_enabled(Moment since) const {
  return !enabled_.empty() && enabled_.back().to == kNever && enabled_.back().from < since;
}

void VersionHistory::may_suspend_late() {
  late_suspensions_.push_back({now(), kNever});
}

// A version that was there before `since`, and that nobody has asked to remove.
bool VersionHistory::lasts(const Write& write, Moment since) const {
  return write.is_own_version() && write.returned < since && write.removal_called == kNever;
}

const VersionHistory::Write* VersionHistory::find(const std::string& key,
                                                  const std::string& id) const {
  for (const Write& write : writes_) {
    if (write.key == key && write.id == id) return &write;
  }
  return nullptr;
}

// The write that made it, if that is known for certain.
const VersionHistory::Write* VersionHistory::find_seen(const SeenVersion& seen) const {
  if (seen.id != "null") return find(seen.key, seen.id);
  const Write* found = nullptr;
  for (const Write& write : writes_) {
    const bool may_be = write.key == seen.key && write.etag == seen.etag &&
                        write.outcome != Outcome::fail && !write.is_own_version();
    if (may_be && found != nullptr) return nullptr;
    if (may_be) found = &write;
  }
  return found;
}

// Some write must have made the version, and nothing may have removed or replaced it by `since`.
VersionHistory::Verdict VersionHistory::check_origin(const SeenVersion& seen, Moment since) const {
  Moment replaced = 0;
  for (const Write& write : writes_) {
    if (seen.id == "null" && write.key == seen.key && write.id == "null" && write.returned < since)
      replaced = write.called;
  }
  const Write* const named = seen.id == "null" ? nullptr : find(seen.key, seen.id);
  const auto explains = [&](const Write& write) {
    if (named != nullptr && named != &write) return false;
    return write.key == seen.key && write.etag == seen.etag && write.outcome != Outcome::fail &&
           (write.id.empty() || write.id == seen.id) && write.removed > since &&
           write.returned > replaced;
  };
  if (std::ranges::any_of(writes_, explains)) return std::nullopt;
  return fmt::format("{}: the version {} was never written, or should be gone", seen.key, seen.id);
}

// True if the version "null" was written before `since`, and after all that may have removed it.
bool VersionHistory::must_have_null(const std::string& key, Moment since) const {
  const NullRemovals removals =
      null_removals_.contains(key) ? null_removals_.at(key) : NullRemovals();
  Moment removed = removals.open > 0 ? kNever : removals.answered;
  Moment written = 0;
  for (const Write& write : writes_) {
    if (write.key != key || write.is_own_version() || write.outcome == Outcome::fail) continue;
    if (write.etag.empty()) removed = std::max(removed, write.returned);
    if (write.returned < since) written = write.called;
  }
  return written > removed;
}

// Until when the write may have replaced the version "null": not while each made its own.
VersionHistory::Moment VersionHistory::last_replacement(const Write& write) const {
  for (const Span& span : enabled_) {
    if (write.returned <= span.from || span.to <= write.returned) continue;
    const auto may_suspend = [&](const Span& late) {
      return late.from < write.returned && late.to > span.from;
    };
    if (std::ranges::none_of(late_suspensions_, may_suspend)) return span.from;
  }
  return write.returned;
}

VersionHistory::Verdict VersionHistory::read_null(const std::string& key, const std::string& etag,
                                                  Moment since) {
  std::vector<SeenNull>& seen = nulls_[key];
  const Write* const write = find_seen({.key = key, .id = "null", .etag = etag});
  if (write != nullptr) {
    for (const SeenNull& before : seen) {
      // A read that began before the other was answered may show what was there before it.
      if (before.etag == etag || since < before.answered) continue;
      if (last_replacement(*write) >= before.since) continue;
      return fmt::format("{}: the null version {} was replaced by {} although versions were on",
                         key, before.etag, etag);
    }
  }
  std::erase_if(seen, [&](const SeenNull& before) { return before.etag == etag; });
  seen.push_back({.etag = etag, .since = since, .answered = last_});
  return std::nullopt;
}

VersionHistory::Verdict VersionHistory::read_version(const std::string& key, const std::string& id,
                                                     const std::optional<std::string>& etag,
                                                     Moment since) {
  if (id == "null" && !etag && must_have_null(key, since))
    return key + ": the version null is gone";
  if (Verdict wrong = etag ? check_origin({key, id, *etag}, since) : std::nullopt) return wrong;
  if (id == "null") return etag ? read_null(key, *etag, since) : std::nullopt;
  const Write* const write = find(key, id);
  if (write == nullptr) return std::nullopt;  // That of a write whose answer got lost.
  if (!etag && lasts(*write, since)) return fmt::format("{}: the version {} is gone", key, id);
  return std::nullopt;
}

VersionHistory::Verdict VersionHistory::read_current(const std::string& key,
                                                     const std::optional<SeenVersion>& seen,
                                                     Moment since) const {
  if (!seen && must_have_null(key, since))
    return key + ": there is no object, but the version null";
  if (Verdict wrong = seen ? check_origin(*seen, since) : std::nullopt) return wrong;
  const Write* const shown = seen ? find_seen(*seen) : nullptr;
  if (seen && shown == nullptr) return std::nullopt;  // Whose outcome is not known yet.
  for (const Write& write : writes_) {
    if (write.key != key || !lasts(write, since)) continue;
    if (!seen) return fmt::format("{}: there is no object, but the version {}", key, write.id);
    if (shown->returned < write.called) {
      return fmt::format("{}: {} is current, although {} was put later", key, seen->id, write.id);
    }
  }
  return std::nullopt;
}

VersionHistory::Verdict VersionHistory::listed(const std::vector<SeenVersion>& versions,
                                               Moment since, bool is_quiet) const {
  std::set<std::pair<std::string, std::string>> ids;
  std::set<std::string> latest;
  const SeenVersion* newer = nullptr;
  for (const SeenVersion& seen : versions) {
    const std::string name = seen.key + " " + seen.id;
    if (newer != nullptr && seen.key < newer->key) return "keys are not in order at " + name;
    const bool is_first = newer == nullptr || newer->key != seen.key;
    if (seen.is_latest && !latest.insert(seen.key).second) return "two are latest: " + name;
    if (is_quiet && seen.is_latest != is_first) return "the latest is not the first: " + name;
    // The version "null" can be replaced while pages are read.
    const bool is_new = ids.emplace(seen.key, seen.id).second;
    if (!is_new && (is_quiet || seen.id != "null")) return "listed twice: " + name;
    const Write* const write = find_seen(seen);
    if (write != nullptr && write->is_own_version()) {
      if (write->removed < since) return "removed, and listed: " + name;
      if (write->etag != seen.etag) return "listed with another ETag: " + name;
    }
    if (Verdict wrong = check_origin(seen, since)) return wrong;
    const Write* const above = is_first ? nullptr : find_seen(*newer);
    if (above != nullptr && write != nullptr && above->returned < write->called) {
      // A version that is put while pages are read follows the newest one that is left by then.
      // That may be behind a version that an earlier page has shown, and that was removed since.
      const bool may_be_gone = newer->id == "null" || above->removal_called < write->returned;
      const bool took_its_place = !is_quiet && may_be_gone && write->returned > since;
      if (!took_its_place) return "listed as older than " + newer->id + ": " + name;
    }
    newer = &seen;
  }
  for (const Write& write : writes_) {
    const bool is_kept_null = is_quiet && write.id == "null" && must_have_null(write.key, since);
    if ((lasts(write, since) || is_kept_null) && !ids.contains({write.key, write.id})) {
      return fmt::format("{} {} is not listed", write.key, write.id);
    }
  }
  return std::nullopt;
}

const std::string& VersionHistory::etag_of(const std::string& key, const std::string& id) const {
  const Write* const write = find(key, id);
  CHECK(write != nullptr);
  return write->etag;
}

std::vector<std::string> VersionHistory::lasting(const std::string& key, bool with_markers) const {
  std::vector<std::string> ids;
  for (const Write& write : writes_) {
    if (write.key == key && (with_markers || !write.etag.empty()) && lasts(write, kNever))
      ids.push_back(write.id);
  }
  return ids;
}

}  // namespace keelson::scenarios
