// LineCoverage: the source lines of the tested programs, and which of them have run. It adds up
// over seeds, workers and shards.
#pragma once

#include <any>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace keelson::scenarios {

// A sum takes the largest.
enum class Reach : std::uint8_t { no_code, never, under_faults, without_faults };

struct SourceCoverage {
  std::vector<Reach> lines = {};              // By number.
  std::map<int, std::string> functions = {};  // By first line.

  // A line keeps its alphabetically first name, so the order of calls does not matter.
  void add_function(int line, const std::string& name);
};

struct LineCoverage {
  std::map<std::string, SourceCoverage> sources = {};  // By path.
  // These programs ran, but could not be covered.
  std::set<std::string> without_lines = {};
  std::set<std::string> interpreters = {};

  void add(const LineCoverage& other);
};

// The coverage that one worker has seen of one scenario. Later runs do not watch those lines again.
struct LineRecord {
  LineCoverage seen = {};
  Reach reach = Reach::under_faults;  // The present run gives this to its lines.
  std::set<const SourceCoverage*> changed = {};
  std::any watcher = {};  // Runs keep here what they have read of their programs.

  // Returns the sources that have changed since the last call.
  LineCoverage take_news();

  // A process has one run at a time. This is null unless that run is to record its lines.
  static inline LineRecord* present = nullptr;
};

}  // namespace keelson::scenarios
