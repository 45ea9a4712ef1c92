// Suite: a tested command and its parts (scenarios/base/suite_part.h). Each part is a command that
// inherits the baseline of the whole. It gets a run without faults only after it has failed.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/programs/command/suite/kept_results.h"

namespace keelson::programs {

class Suite {
 public:
  using Run = scenarios::Search::Run;
  struct Part {
    CommandState state;
    CommandBaseline baseline = {};  // It is empty in a part that inherits.
    const TestProgram* program = nullptr;
    std::vector<std::string> tests = {""};  // They are keys of Findings::turns.
    bool is_filtered = false;
    std::optional<bool> works_alone = {};
  };

  Suite(TestedCommand test, std::shared_ptr<KeptResults> kept);

  Part& whole() const { return *whole_; }
  // Runs use this part.
  Part& present() const { return *present_; }
  // See Search::built_for().
  const sim::DiskContent* built_files(bool with_caches) const;

  // A part whose tests fail without the others, or are gone, gives way to the next larger one.
  void turn_to_seed(std::uint64_t seed, bool is_hasty, const Run& run);
  // See Search::gives_way().
  bool gives_way(const Run& run);
  // Narrows the present part, unless the tests do not run alone. Returns false then, and also if
  // they fail in a new way when they are alone.
  bool turn_to_tests(const std::string& format, const std::vector<std::string>& names,
                     const Run& run);
  // See Search::plan().
  std::vector<scenarios::SuitePart> plan(const std::function<scenarios::ChangedLines()>& changes,
                                         const Run& run);

 private:
  using PartPtr = std::shared_ptr<Part>;

  void make_first_baseline(const scenarios::ChangedLines& changes, const Run& run);
  bool can_divide() const;
  bool skips_accepted_tests() const;
  bool enter(const PartPtr& part);
  PartPtr unfiltered(const TestProgram* program) const;
  PartPtr with_baseline(const PartPtr& part, const Run& run);
  bool works_alone(Part& part, const Run& run);
  PartPtr heir(const TestProgram* program) const;
  PartPtr part_of_accepted_tests(const Run& run);
  PartPtr make_part(scenarios::PartKey key, const Run& run);
  PartPtr part_for(scenarios::PartKey key, const Run& run);
  std::vector<scenarios::SuitePart> divide(bool uses_filters,
                                           const scenarios::ChangedLines& changed, const Run& run);
  std::vector<scenarios::SuitePart> plan_programs(bool uses_filters,
                                                  const scenarios::ChangedLines& changes,
                                                  const Run& run);
  TestList list_of_files() const;
  TestList list_of(const TestProgram* program, const scenarios::ChangedLines& changes,
                   const Run& run);
  bool fails_only_as_whole(const AllFailures& failures) const;
  bool is_worth_listing() const;
  bool does_division_pay(const std::vector<scenarios::SuitePart>& parts) const;

  const std::shared_ptr<KeptResults> kept_;
  const PartPtr whole_;
  PartPtr present_;
  std::optional<TestedCommand> given_;                    // The first baseline has begun with it.
  std::map<std::uint64_t, const TestProgram*> programs_;  // By PartKey::file.
  std::map<std::uint64_t, PartPtr> parts_;  // By first seed. One without tests is null.
  std::optional<TestProgram> all_at_once_;
  // The disk holds the files of this program, or those of the command itself.
  std::optional<const TestProgram*> loaded_for_;
  sim::DiskContent disk_;
};

}  // namespace keelson::programs
