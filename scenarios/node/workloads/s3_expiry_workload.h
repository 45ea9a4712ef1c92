// Clients write to a versioned bucket and list it, while one of them changes its lifecycle rule.
// Whatever goes must have been due, by the true date, under a rule that was in force after it was
// last seen. After the storm, everything that is due must go before another day passes.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "scenarios/node/cluster/batch_holds.h"
#include "scenarios/node/oracles/setting_history.h"
#include "scenarios/node/workloads/s3_calendar_workload.h"

namespace keelson::scenarios {

class S3ExpiryWorkload : public S3CalendarWorkload {
 public:
  S3ExpiryWorkload(sim::World& world, Report& report, const BatchHolds& holds,
                   bool days_pass = true)
      : S3CalendarWorkload(world, report, days_pass), holds_(holds) {}

 private:
  struct Rule {
    std::string prefix = {};
    std::int64_t days = 0;  // For current and for old versions. 0: the bucket has no rule.
    std::size_t versions_kept = 0;
  };
  struct Version {
    std::string id;
    std::int64_t written_on;  // The earliest date that it may bear.
    sim::TrueTime seen;       // It was there at this time or later.
    bool is_gone = false;
  };
  // One client writes all versions of a key in a row. After that only rules change it.
  struct Key {
    std::vector<Version> versions = {};  // The oldest first.
    sim::TrueTime finished = {};
    sim::TrueTime seen_current = {};
    bool is_expired = false;
    bool has_marker = false;
    std::size_t older_versions = 0;  // Written before overwrite_held_key(), and no longer checked.
  };

  bool prepare(Client& client) override;
  void act(Client& client) override;
  bool look_at_all(Client& client) override;

  bool set_rule(Client& client, const Rule& rule);
  void write_key(Client& client);
  void write_versions(Client& client, const std::string& name, Key key, std::uint64_t count);
  void overwrite_held_key(Client& client);
  // Lists and judges all keys. False if no node answered.
  bool list(Client& client);
  void judge_current(const std::string& name, Key& key);
  void judge_removal(const std::string& name, Key& key, std::size_t index);
  // `newer` is the most old versions that may have been newer than the one that went.
  void demand_rule(const std::string& name, sim::TrueTime seen, std::int64_t counted_from,
                   std::size_t newer);

  const BatchHolds& holds_;
  SettingHistory<Rule> rules_{Rule{{}, 0, 0}};
  std::map<std::string, Key> keys_;
  std::size_t keys_begun_ = 0;
  enum class Ending { not_begun, objects_are_due, everything_is_due } ending_ = Ending::not_begun;
};

}  // namespace keelson::scenarios
