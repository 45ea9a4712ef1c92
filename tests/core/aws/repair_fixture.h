// Damages a store as a recovery does: one range of keys goes back to an earlier moment, and all
// other keys stay as they are.
#pragma once

#include <set>

#include "core/aws/repair_pass.h"
#include "tests/core/aws/adapter_fixture.h"

namespace keelson::api {

class Recoveries {
 public:
  using Findings = std::set<std::string>;  // Each is "code name", and then " item" if it has one.

  Recoveries(FakeStore& store, RandomSource& random) : store_(store), random_(random) {}

  // Notes a moment to which a range can go back. Moment 0 is the empty store.
  std::size_t note_moment() {
    moments_.push_back(store_.values);
    return moments_.size() - 1;
  }

  // Begins with the last moment that was noted.
  void lose(const kv::KeyRange& range, std::size_t moment) {
    lost_ = range;
    store_.values = moments_.back();
    std::erase_if(store_.values, [&](const auto& row) { return range.contains(row.first); });
    for (const auto& row : moments_.at(moment)) {
      if (range.contains(row.first)) store_.values.insert(row);
    }
  }

  // Calls `check` after the loss of each range between two cuts, back to each moment.
  void for_each_loss(const std::set<Bytes>& cuts, const std::function<void()>& check) {
    for (auto from = cuts.begin(); from != cuts.end(); ++from) {
      for (auto to = std::next(from); to != cuts.end(); ++to) {
        for (std::size_t moment = 0; moment < moments_.size(); ++moment) {
          SCOPED_TRACE("from " + testing::PrintToString(*from) + " to " +
                       testing::PrintToString(*to) + " back to " + std::to_string(moment));
          lose({*from, *to}, moment);
          check();
          if (testing::Test::HasFailure()) return;
        }
      }
    }
  }

  // REQUIRES: called on a fiber if the store suspends.
  Findings repair(const std::function<Result<void>(RepairPass&)>& steps) {
    Findings findings;
    const auto report = [&](const Damage& damage, std::string_view name, std::string_view item) {
      findings.insert(std::string(damage.code) + " " + std::string(name) +
                      (item.empty() ? "" : " " + std::string(item)));
      return Result<void>();
    };
    RepairPass pass({.store = store_,
                     .random = random_,
                     .shards = {{{"\1", lost_.from}}, {lost_, true}, {{lost_.to, ""}}},
                     .next_step = [] { return Result<Deadline>(Deadline::never()); },
                     .report = report,
                     .may_have_torn_shard = was_moving});
    const Result<void> done = steps(pass);
    EXPECT_TRUE(done.has_value()) << done.error().message;
    return findings;
  }

  static kv::KeyRange everything() { return {"\1", "\xff\xff\xff"}; }

  bool was_moving = false;

 private:
  FakeStore& store_;
  RandomSource& random_;
  std::vector<decltype(FakeStore::values)> moments_{1};
  kv::KeyRange lost_ = everything();
};

}  // namespace keelson::api
