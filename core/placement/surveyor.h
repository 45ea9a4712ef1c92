// Surveyor: makes one survey out of the answers to roll calls. It remembers since when a machine
// is silent, and keeps the mean load of each group. A new planner starts with a new surveyor.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "core/placement/survey.h"
#include "core/runtime/clock.h"

namespace keelson::placement {

class Surveyor {
 public:
  explicit Surveyor(const std::vector<GroupId>& groups);

  // Adds the groups that it does not have yet. REQUIRES: they are sorted, and it has the first.
  void add_groups(const std::vector<GroupId>& groups);
  // Takes the answers to one roll call.
  void take(const std::vector<Survey>& answers, Instant now);

  // The machines are the members of all groups, as far as they are known.
  const Survey& survey() const { return survey_; }

 private:
  struct Heard {
    MachineReport report;
    Instant at;
  };

  void take(const GroupReport& report);
  std::set<NodeId> members() const;

  Survey survey_;
  std::map<NodeId, Heard> heard_;
};

}  // namespace keelson::placement
