// RevisionRules: what a store like etcd promises about revisions and watches.
//
// * Each change has a revision of its own, and revisions never go back.
// * A read returns the last change of its key, up to the revision that it reports.
// * A watch delivers changes in their order, without gaps or repeats, and only real ones.
//
// REQUIRES: each write changes one key, and watches cover all keys that are mentioned here. Other
// clients may write other keys, so some revisions stay unknown.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "scenarios/base/checker/check_options.h"

namespace keelson::checker {

struct Change {
  std::int64_t revision = 0;
  std::string key = {};
  std::optional<std::string> value = {};  // A deletion has none.

  bool operator==(const Change&) const = default;
};

// "a = 7 at revision 12".
std::string describe(const Change& change);

// In each call, `who` names the session, and `known` is newest() from before its request was sent.
class RevisionRules {
 public:
  // Call it before a write is sent.
  void on_attempt(const std::string& key, const std::string& value);
  void on_write(const std::string& who, std::int64_t known, const Change& change);
  void on_read(const std::string& who, std::int64_t known, std::int64_t revision,
               const std::string& key, const std::optional<Change>& found);
  // The watch had been asked for the changes from revision `next` on, or had delivered those
  // before.
  void on_event(const std::string& who, std::int64_t next, const Change& change);

  // The highest revision that any reply has shown, and the highest of a known change.
  std::int64_t newest() const { return newest_; }
  std::int64_t newest_change() const { return changes_.empty() ? 0 : changes_.rbegin()->first; }
  // The first rule that was broken.
  const std::optional<Anomaly>& broken() const { return broken_; }

 private:
  struct Told {
    std::string who;
    Change change;
  };

  // Revisions that a watch has passed without an event.
  struct Gap {
    std::string who;
    std::int64_t first = 0;
  };

  void learn(const std::string& who, const Change& change);
  void report_gap(const Gap& gap, std::int64_t end, const Change& missing);
  void report(std::string name, std::string explanation);

  std::set<std::pair<std::string, std::string>> attempts_;
  std::map<std::int64_t, Told> changes_;   // By revision.
  std::multimap<std::int64_t, Gap> gaps_;  // By the revision of the event after the gap.
  std::map<std::string, std::set<std::int64_t>> revisions_;  // Each key has its known changes.
  std::int64_t newest_ = 0;
  std::optional<Anomaly> broken_;
};

}  // namespace keelson::checker
