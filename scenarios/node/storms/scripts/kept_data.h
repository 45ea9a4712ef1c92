// KeptData: the tables and queues whose data a repair has kept without a record. A repair leaves
// such data as it is, so every later one reports it again.
// Tested by tests/scenarios/false_alarms_test.cc.
#pragma once

#include <fmt/format.h>

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/recovery/repairs.h"

namespace keelson::scenarios::scripts {

class KeptData {
 public:
  struct Objection {
    std::string kind;
    std::string message;
  };

  // Takes the findings of the repair after a loss.
  void note(const std::vector<recovery::Finding>& findings) {
    for (const recovery::Finding& finding : findings) {
      if (is_about_kept_data(finding)) kept_.emplace(finding.kind, finding.name);
    }
  }

  // Takes the findings of a later repair. It must find the kept data, and nothing else.
  std::optional<Objection> check(const std::vector<recovery::Finding>& findings) const {
    auto unreported = kept_;
    for (const recovery::Finding& finding : findings) {
      if (is_about_kept_data(finding) && unreported.erase({finding.kind, finding.name}) > 0)
        continue;
      return Objection{"a repair without cause",
                       fmt::format("the rows should agree, but a repair says of the {} {}: {} {}",
                                   finding.kind, finding.name, finding.text, finding.item)};
    }
    if (unreported.empty()) return std::nullopt;
    const auto& [kind, id] = *unreported.begin();
    return Objection{"kept data is gone",
                     fmt::format("a repair kept the {} {}, but the next one lacks it", kind, id)};
  }

 private:
  static bool is_about_kept_data(const recovery::Finding& finding) {
    return finding.what == "record_lost";
  }

  std::set<std::pair<std::string, std::string>> kept_;  // Each is a kind and an id.
};

}  // namespace keelson::scenarios::scripts
