// Tested by tests/scenarios/programs/test_scenario_errors.py.
#include "scenarios/programs/description/dependencies.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <vector>

namespace keelson::programs {

namespace {

// A depth-first search through the dependencies.
class DependencySearch {
 public:
  explicit DependencySearch(const System& system) : system_(system) {}

  std::optional<DependencyError> visit(const Host& host, const Service& service) {
    const std::string name = full_name(host.name, service.name);
    if (finished_.contains(name)) return std::nullopt;
    if (const auto again = std::find(path_.begin(), path_.end(), name); again != path_.end()) {
      return DependencyError{
          host.name, service.name,
          fmt::format("{} waits for {}", fmt::join(again, path_.end(), " waits for "), name)};
    }
    path_.push_back(name);
    for (const Dependency& dependency : service.after) {
      if (auto error = follow(host, service, dependency)) return error;
    }
    path_.pop_back();
    finished_.insert(name);
    return std::nullopt;
  }

 private:
  std::optional<DependencyError> follow(const Host& host, const Service& service,
                                        const Dependency& dependency) {
    bool is_found = false;
    for (const Host& other : system_.machines) {
      if (other.name != dependency.machine) continue;
      is_found = dependency.service.empty();
      for (const Service& awaited : other.services) {
        if (!dependency.service.empty() && awaited.name != dependency.service) continue;
        is_found = true;
        if (auto error = visit(other, awaited)) return error;
      }
    }
    if (is_found) return std::nullopt;
    return DependencyError{host.name, service.name,
                           fmt::format("{} waits for {}, which does not exist", path_.back(),
                                       full_name(dependency.machine, dependency.service))};
  }

  const System& system_;
  std::vector<std::string> path_;
  std::set<std::string> finished_;
};

}  // namespace

std::string full_name(const std::string& machine, const std::string& service) {
  return service.empty() ? machine : machine + "/" + service;
}

std::optional<DependencyError> check_dependencies(const System& system) {
  DependencySearch search(system);
  for (const Host& host : system.machines) {
    for (const Service& service : host.services) {
      if (auto error = search.visit(host, service)) return error;
    }
  }
  return std::nullopt;
}

}  // namespace keelson::programs
