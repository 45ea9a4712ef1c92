// Search: the part of a scenario that outlasts its runs. It makes a baseline run without faults,
// and aims the seeds at what it has seen. The baseline depends only on the scenario, so a seed
// still means one run. A caller that ignores the search gets blind runs.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/base/chances.h"
#include "scenarios/base/findings.h"
#include "scenarios/base/request_record.h"
#include "scenarios/base/run.h"
#include "scenarios/base/suite_part.h"

namespace keelson::sim {
struct DiskContent;
}  // namespace keelson::sim

namespace keelson::scenarios {

// Keeps the results of baselines for other workers, and for later calls of the tester.
class BaselineStore {
 public:
  virtual ~BaselineStore() = default;

  // Offers the stored text to `take`. If there is none, or that returns false, the result of `make`
  // is stored. Other processes wait for that, if they ask for the same key.
  virtual void share(const std::string& key, const std::function<bool(const std::string&)>& take,
                     const std::function<std::string()>& make) = 0;

  // These keep compiled programs. The first returns the name that the others take.
  virtual std::string put_file(const std::string& content) = 0;
  virtual bool has_file(const std::string& name) = 0;
  virtual std::optional<std::string> file(const std::string& name) = 0;
};

// SearchSetup: what the tester gives a search before its first run.
struct SearchSetup {
  std::shared_ptr<BaselineStore> store = {};  // It may be null.
  // Returns the sorted, relative paths of the source files in a folder. It may be empty.
  std::function<std::vector<std::string>(const std::string& folder)> list_sources = {};
  // It is told which test is under way in a baseline, as "FORMAT:NAME", or else an empty text.
  std::function<void(const std::string& test)> on_test = {};
  std::vector<std::string> skipped = {};  // These are names that `on_test` has got.
};

class Recorder;
struct Finding;

class Search {
 public:
  virtual ~Search() = default;

  // --- for the caller of run_scenario() ---

  // Runs the scenario once, without a listener.
  using Run = std::function<RunResult(sim::Choices& choices)>;
  virtual void set_up(SearchSetup setup) = 0;
  // Makes the baseline runs that the seed needs, unless that is done. The following runs have the
  // tests of that seed (suite_part.h), or more tests if those do not work alone. With `is_hasty`,
  // it does not try that out, and the caller must ask gives_way() after the seed's run.
  virtual void look_first(std::uint64_t seed, bool is_hasty, const Run& run) = 0;
  // Call it after look_first(). The following runs have only these tests, if they run alone at all.
  // The arguments are Finding::format and Finding::short_name. A name need not exist.
  virtual void narrow_to(const std::string& format, const std::vector<std::string>& tests,
                         const Run& run) = 0;
  // The following seeds delay threads only near these lines, unless there are none.
  virtual void aim_at(const ChangedLines& lines) = 0;
  // True if the last run says nothing, because its tests also fail alone without any fault, or
  // none ran. The seed must then run again, after a look that is not hasty.
  virtual bool gives_way(const Run& run) = 0;
  // Returns the parts that should share the seeds. Without `changes`, it uses no filters.
  // Call it before look_first(), so that the baseline can see which tests reach the changes.
  virtual std::vector<SuitePart> plan(const std::function<ChangedLines()>& changes,
                                      const Run& run) = 0;
  virtual std::string folder() const = 0;
  // Call it before each run. `replayed` is null unless the run has fixed choices.
  virtual void prepare(std::uint64_t seed, const sim::ChoicesByStream* replayed) = 0;
  // Returns those of the last run.
  virtual Findings findings() const = 0;
  // Call it after each run, which has recorded its `choices`. It answers the open questions of the
  // run's findings that take only a few runs. With `wants_needs`, it asks each red one's need.
  virtual void examine(const sim::Choices& choices, bool wants_needs, std::vector<Finding>& found,
                       const Run& run) = 0;
  // Varies the seed's run until `is_over`, to learn what one of its failures needs. The result may
  // also explain other failures that have the same cause.
  using Diagnoses = std::map<std::string, Diagnosis>;  // By fingerprint.
  virtual Diagnoses diagnose(std::uint64_t seed, const std::string& fingerprint, const Run& run,
                             const std::function<bool()>& is_over) = 0;
  // Returns the absolute paths of the files that the baseline has come across.
  virtual std::set<std::string> files_of_baseline() const = 0;

  // --- for a run ---

  // Returns the date on which the world begins, as WorldOptions::wall_epoch_ms.
  virtual std::int64_t begin_run() = 0;
  virtual Chances& chances() = 0;
  // A diagnosis may limit how long a request is delayed.
  virtual std::optional<Duration> longest_request_delay() const = 0;
  virtual RequestRecord& requests() = 0;
  // The baseline notes here whether a port of a machine's localhost leads to AWS.
  virtual std::map<std::uint16_t, bool>& forwarded_ports(const std::string& machine) = 0;
  // Returns the compiled files that the machine is to have from the start, or null. Without
  // `with_caches`, it returns null unless the run needs them. The result lasts for the run.
  virtual const sim::DiskContent* built_for(const std::string& machine, bool with_caches) const = 0;
};

// A scenario with a search has this as its `run`.
struct SearchedRun {
  std::function<void(RunContext& context)> run;
  std::shared_ptr<Search> search;
  std::shared_ptr<Recorder> recorder = {};

  void operator()(RunContext& context) const { run(context); }
};

// Returns null if the scenario has none.
inline Search* search_of(const Scenario& scenario) {
  const auto* const searched = scenario.run.target<SearchedRun>();
  return searched == nullptr ? nullptr : searched->search.get();
}

}  // namespace keelson::scenarios
