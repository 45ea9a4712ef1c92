// AnomalyList: collects what a check finds. It keeps the first example of each kind, and counts the
// others.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/checker/check_options.h"

namespace keelson::checker {

class AnomalyList {
 public:
  // Calls `explain` only for the first anomaly of its name.
  void add(std::string_view name, const std::function<std::string()>& explain,
           std::vector<std::size_t> lines = {}, std::string missing = {});
  bool is_empty() const { return kinds_.empty(); }

  // Returns a valid or invalid conclusion, with the kinds in the order in which they were found.
  Conclusion conclusion() const;

 private:
  struct Counted {
    Anomaly first;
    std::size_t count = 1;
  };

  std::vector<Counted> kinds_;
};

}  // namespace keelson::checker
