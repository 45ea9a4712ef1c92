// What clients were told of the versions in a bucket, and whether it can all be true: the promises
// of core/s3/store/versions.h. Moments are numbers that grow with each call and each answer.
//
// Bodies have an ETag of their own, so that a version whose id nobody was told is known by it.
// Copies have that of their source, and are judged only where their ids are known.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/history.h"

namespace keelson::scenarios {

// A version as an answer shows it.
struct SeenVersion {
  std::string key;
  std::string id;    // "null", or what the store made up.
  std::string etag;  // Empty: a delete marker.
  bool is_latest = false;
};

class VersionHistory {
 public:
  using Moment = std::uint64_t;
  // What is wrong, in words; nothing if all is well.
  using Verdict = std::optional<std::string>;

  Moment now() { return ++last_; }

  // --- writes: the number that put() gives names one ---

  // An empty ETag is that of a delete marker.
  std::size_t put(const std::string& key, const std::string& etag);
  // `id` is empty if the answer named none.
  void has_put(std::size_t write, Outcome outcome, const std::string& id);
  void removes(const std::string& key, const std::string& id);
  void has_removed(const std::string& key, const std::string& id);
  // From now on, or no longer, each write makes a version of its own.
  void is_enabled();
  void suspends();
  // Whether that has been so since then.
  bool was_enabled(Moment since) const;
  // A suspension got no answer. It may take effect once, even after versions are on again.
  void may_suspend_late();

  // --- reads that began at `since` ---

  // By its id; nothing was there if `seen` has no ETag.
  Verdict read_version(const std::string& key, const std::string& id,
                       const std::optional<std::string>& etag, Moment since);
  // The current object; nothing if there is none.
  Verdict read_current(const std::string& key, const std::optional<SeenVersion>& seen,
                       Moment since) const;
  // All pages, one after the other. `is_quiet`: nobody wrote meanwhile.
  Verdict listed(const std::vector<SeenVersion>& versions, Moment since, bool is_quiet) const;

  // Ids that can still be read, to choose from.
  std::vector<std::string> lasting(const std::string& key, bool with_markers = false) const;
  // REQUIRES: an answer named this version.
  const std::string& etag_of(const std::string& key, const std::string& id) const;

 private:
  static constexpr Moment kNever = UINT64_MAX;

  struct Write {
    std::string key;
    std::string etag;
    std::string id = {};  // Empty: unknown.
    Outcome outcome = Outcome::pending;
    Moment called = 0;
    Moment returned = kNever;
    Moment removal_called = kNever;
    Moment removed = kNever;

    bool is_own_version() const { return !id.empty() && id != "null"; }
  };
  struct Span {
    Moment from;
    Moment to;
  };
  struct SeenNull {
    std::string etag;
    Moment since;  // When the last read began that gave it.
    Moment answered = 0;
  };

  struct NullRemovals {
    int open = 0;  // So many were not acknowledged.
    Moment answered = 0;
  };

  bool lasts(const Write& write, Moment since) const;
  const Write* find(const std::string& key, const std::string& id) const;
  const Write* find_seen(const SeenVersion& seen) const;
  Verdict check_origin(const SeenVersion& seen, Moment since) const;
  bool must_have_null(const std::string& key, Moment since) const;
  Moment last_replacement(const Write& write) const;
  Verdict read_null(const std::string& key, const std::string& etag, Moment since);

  Moment last_ = 0;
  std::vector<Write> writes_;
  std::map<std::string, NullRemovals> null_removals_;
  std::vector<Span> enabled_;  // The last may go on.
  // Each lasts until a write shows that it has taken effect.
  std::vector<Span> late_suspensions_;
  std::map<std::string, std::vector<SeenNull>> nulls_;
};

}  // namespace keelson::scenarios
