// Tested by tests/tools/test_suite_parts.py.
#include "scenarios/programs/command/suite/division.h"

#include <algorithm>
#include <bit>
#include <map>
#include <set>

#include "core/base/bytes.h"

namespace keelson::programs {

namespace {

using scenarios::PartKey;
using scenarios::SuitePart;

constexpr std::size_t kMostTestsInPart = 16;
constexpr std::size_t kManyTests = 32;

// The time is shared in these proportions, among the kinds of parts that there are.
constexpr std::uint64_t kWeightOfChanged = 1'200'000;
constexpr std::uint64_t kWeightOfActive = 400'000;
constexpr std::uint64_t kWeightOfWhole = 100'000;
constexpr std::uint64_t kWeightOfDocTests = 10'000;  // Each run of them compiles.
// Among the active parts, one with rivals counts for so many that only change files.
constexpr std::uint64_t kSharesOfRivals = 4;

bool has_name(std::uint64_t names, const ListedTest& test) {
  const std::uint64_t leaf =
      1 << PartKey::kNameBits | hash64(test.name) % (1 << PartKey::kNameBits);
  return leaf >> (std::bit_width(leaf) - std::bit_width(names)) == names;
}

std::string with_package(const ListedTest& test, const TestProgram* program) {
  if (program == nullptr || program->package.empty()) return test.name;
  return program->package + (program->format == "Go" ? "." : "::") + test.name;
}

struct Division {
  const TestList& list;
  const TestProgram* program;
  bool has_changes;
  std::vector<SuitePart> parts = {};

  void add(PartKey key, std::vector<ListedTest> tests) {
    std::erase_if(tests, [&](const ListedTest& each) {
      return key.names != 0 && !has_name(key.names, each);
    });
    if (tests.empty()) return;
    SuitePart part{.first_seed = key.first_seed(), .is_whole = false, .cost = 0};
    std::uint64_t starts = 0;  // A test that computes for long has few calls, but many of these.
    for (const ListedTest& each : tests) {
      part.cost += each.calls;
      starts += each.end_of_starts - each.first_start;
      part.tests.push_back(with_package(each, program));
      part.has_rivals |= each.has_rivals;
      part.changed_tests += has_changes && each.reaches_change ? 1 : 0;
      if (has_changes && each.has_rivals) part.foci.insert(each.foci.begin(), each.foci.end());
    }
    // Delays make the tests about three times as costly, but not the start. Among many tests, the
    // unchanged ones also share the start of their machine, or each would get too few seeds.
    const bool shares_machine = list.tests.size() > kManyTests && part.changed_tests == 0;
    const std::uint64_t start = list.calls_of_start + (shares_machine ? kCallsOfAnyRun : 0);
    const bool is_small = tests.size() <= kMostTestsInPart && 3 * (part.cost + starts) <= start;
    if (is_small || key.names == 0 || tests.size() == 1 || key.names >> PartKey::kNameBits != 0) {
      part.cost += list.calls_of_start + kCallsOfAnyRun;
      return parts.push_back(part);
    }
    add({key.file, 2 * key.names}, tests);
    add({key.file, 2 * key.names + 1}, tests);
  }
};

}  // namespace

std::uint64_t key_of_file(const std::string& name) {
  return hash64(name) % (1 << PartKey::kFileBits);
}

TestSelection select_tests(const TestList& list, const TestProgram* program, PartKey key) {
  // The script that starts all programs counts as the whole command.
  if (program != nullptr && program->format.empty()) return {.whole_names = {""}};
  TestSelection selection;
  std::set<std::string> other_files;
  for (const ListedTest& test : list.tests) {
    if (program == nullptr && key_of_file(test.file) != key.file) {
      other_files.insert(test.file);
    } else if (key.names == 0 || (test.is_active() && has_name(key.names, test))) {
      selection.tests.push_back(test);
      selection.names.push_back(test.name);
      selection.whole_names.push_back(with_package(test, program));
    }
  }
  selection.other_files.assign(other_files.begin(), other_files.end());
  return selection;
}

std::vector<SuitePart> divide_tests(const TestList& list, bool has_changes,
                                    const TestProgram* program, std::uint64_t file) {
  Division division{list, program, has_changes};
  std::map<std::uint64_t, std::vector<ListedTest>> files;
  for (const ListedTest& test : list.tests) {
    if (test.is_active()) files[program != nullptr ? file : key_of_file(test.file)].push_back(test);
  }
  for (const auto& [key, tests] : files) division.add({key, list.is_of_files ? 0U : 1U}, tests);
  const bool is_whole_command = program == nullptr && division.parts.size() == 1 &&
                                division.parts.front().tests.size() == list.tests.size();
  return is_whole_command ? std::vector<SuitePart>() : division.parts;
}

SuitePart part_of_program(const TestProgram& program, std::uint64_t file) {
  return {.first_seed = PartKey{file, 0}.first_seed(),
          .cost = program.list.calls + kCallsOfAnyRun,
          .tests = select_tests(program.list, &program, {file, 0}).whole_names};
}

std::vector<SuitePart> with_weights(std::vector<SuitePart> parts,
                                    std::optional<SuitePart> all_at_once,
                                    std::uint64_t calls_of_command, const TestPrograms& programs) {
  if (parts.empty()) return parts;
  const auto shares_of = [](const SuitePart& part) {
    return part.has_rivals ? kSharesOfRivals : 1;
  };
  std::uint64_t changed = 0;
  std::uint64_t active = 0;
  std::uint64_t cost_of_programs = 0;
  for (const SuitePart& part : parts) {
    changed += part.changed_tests > 0 ? 1 : 0;
    active += part.is_whole ? 0 : shares_of(part);
    cost_of_programs += part.is_whole ? part.cost : 0;
  }
  const auto share = [](std::uint64_t weight, std::uint64_t sharers) {
    return 1 + weight / std::max<std::uint64_t>(sharers, 1);
  };
  const bool do_programs_race =
      programs.all.size() > 1 && (all_at_once || programs.have_overlapped);
  for (SuitePart& part : parts) {
    part.weight = part.is_whole ? share(kWeightOfWhole * part.cost, cost_of_programs)
                                : share(kWeightOfActive * shares_of(part), active);
    if (part.changed_tests > 0) part.weight += share(kWeightOfChanged, changed);
    if (do_programs_race) part.is_whole = false;
  }
  const bool needs_launcher = programs.all.size() != 1 && !all_at_once;
  const std::uint64_t weight =
      (programs.has_other_programs && !programs.all.empty()) || (needs_launcher && do_programs_race)
          ? kWeightOfActive
      : needs_launcher         ? kWeightOfWhole
      : programs.has_doc_tests ? kWeightOfDocTests
                               : 0;
  if (all_at_once) parts.emplace_back(*all_at_once).weight = kWeightOfActive;
  if (weight > 0)
    parts.push_back({.weight = weight, .cost = calls_of_command + kCallsOfAnyRun, .tests = {""}});
  return parts;
}

PartKey key_of_accepted_tests() {
  return {key_of_file("the accepted tests"), 0};
}

void add_accepted_tests(std::vector<SuitePart>& parts, std::uint64_t calls_of_command) {
  if (parts.empty())
    parts.push_back({.weight = kWeightOfActive, .cost = calls_of_command + kCallsOfAnyRun});
  const SuitePart accepted{.first_seed = key_of_accepted_tests().first_seed(),
                           .is_whole = false,
                           .weight = kWeightOfActive / (parts.size() + 1),
                           .cost = std::ranges::min(parts, {}, &SuitePart::cost).cost};
  parts.insert(parts.begin(), accepted);
}

}  // namespace keelson::programs
