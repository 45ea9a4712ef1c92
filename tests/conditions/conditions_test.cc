// Runs all races, and then each again without a condition that mattered in it. See README.md.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <regex>

#include "tests/conditions/race_file.h"

namespace keelson::races {
namespace {

namespace fs = std::filesystem;

std::vector<std::string> lines_of(const fs::path& path) {
  std::ifstream file(fs::path(SOURCE_FOLDER) / path);
  std::vector<std::string> lines;
  for (std::string line; std::getline(file, line);) lines.push_back(line);
  return lines;
}

bool makes_a_condition(const std::string& line) {
  static const std::regex call(R"((^|[^:\w]|api::|kv::)(exists|is_absent|version_is|is_unchanged|)"
                               R"(nothing_between|is_current|are_current|bucket_exists)\()");
  const auto has = [&](const char* text) { return line.find(text) != std::string::npos; };
  if (!has("exists(") && !has("is_") && !has("nothing_between(") && !has("_is(") &&
      !has("_current("))
    return false;
  const bool passes_its_site_on = has("site)");
  return !passes_its_site_on && std::regex_search(line.substr(0, line.find("//")), call);
}

// Maps "file:number" to "file: text of the line", which does not change when lines move.
std::map<std::string, std::string> sites_in_the_source() {
  std::map<std::string, std::string> sites;
  for (const char* const folder : {"admin", "core/access", "core/dynamodb", "core/events",
                                   "core/s3", "core/sns", "core/sqs"}) {
    for (const auto& entry : fs::recursive_directory_iterator(fs::path(SOURCE_FOLDER) / folder)) {
      if (entry.path().extension() != ".cc") continue;
      const std::string file = entry.path().lexically_relative(SOURCE_FOLDER).string();
      std::size_t number = 0;
      for (const std::string& line : lines_of(file)) {
        ++number;
        if (!makes_a_condition(line)) continue;
        sites[fmt::format("{}:{}", file, number)] =
            file + ": " + line.substr(line.find_first_not_of(' '));
      }
    }
  }
  return sites;
}

// Within a macro's arguments, compilers report the first or the last line of the macro's call.
std::string nearest_site(const std::string& site, const std::map<std::string, std::string>& sites) {
  const std::size_t number_at = site.rfind(':') + 1;
  for (const int distance : {0, 1, -1, 2, -2}) {
    std::string near = site.substr(0, number_at);
    near += std::to_string(std::stoi(site.substr(number_at)) + distance);
    if (sites.contains(near)) return near;
  }
  return "";
}

std::multiset<std::string> explained_survivors() {
  std::multiset<std::string> survivors;
  for (const std::string& line : lines_of("tests/conditions/survivors.txt")) {
    if (!line.empty() && line.front() != '#') survivors.insert(line);
  }
  return survivors;
}

struct Findings {
  std::size_t races = 0;
  std::set<std::string> used_sites;
  std::map<std::string, std::string> noticed_by;  // The name of a race, by site.
};

void examine(const Family& family, Findings& findings) {
  const char* const shown = std::getenv("SHOW_FAMILY");
  for (const RaceResult& result : run_family(family, findings.used_sites)) {
    ++findings.races;
    ASSERT_FALSE(result.outcome.find("set-up failed") != std::string::npos)
        << family.name << result.outcome;
    if (shown != nullptr && family.name == shown) {
      fmt::print("{}\nstopped by: {}\n{}\n\n", result.race.name(),
                 fmt::join(result.failed_sites, " "), result.outcome);
    }
    if (!result.allowed.contains(result.outcome)) {
      ADD_FAILURE() << fmt::format("{}\n--- gave\n{}\n--- and not one of\n{}", result.race.name(),
                                   result.outcome, fmt::join(result.allowed, "\n---\n"));
      continue;
    }
    // A condition that stopped no batch of this race cannot be missed in it.
    for (const std::string& site : result.failed_sites) {
      if (findings.noticed_by.contains(site)) continue;
      if (result.allowed.contains(outcome_without(result.race, site))) continue;
      findings.noticed_by[site] = result.race.name();
    }
  }
}

TEST(ConditionsTest, RacesAreSerializableAndEachConditionIsMissedOrExplained) {
  Findings findings;
  for (const char* const file : {"s3", "dynamodb", "queues", "accounts", "jobs", "repair"}) {
    for (const Family& family :
         parse_families(lines_of(fmt::format("tests/conditions/{}.races", file)))) {
      examine(family, findings);
    }
  }
  const auto sites = sites_in_the_source();
  for (const std::string& site : findings.used_sites) {
    const std::string known = nearest_site(site, sites);
    EXPECT_NE(known, "") << "a condition was not made by a known function: " << site;
    if (auto entry = findings.noticed_by.extract(site)) findings.noticed_by[known] = entry.mapped();
  }
  std::multiset<std::string> explained = explained_survivors();
  for (const auto& [site, text] : sites) {
    const auto race = findings.noticed_by.find(site);
    fmt::print("{:36} {}\n", site, race == findings.noticed_by.end() ? "survives" : race->second);
    if (race != findings.noticed_by.end() || !explained.extract(text).empty()) continue;
    ADD_FAILURE() << "No race misses this condition. Add one, or explain it in survivors.txt:\n"
                  << text;
  }
  for (const std::string& text : explained)
    ADD_FAILURE() << "This is no survivor any more: " << text;
  fmt::print("{} races notice the removal of {} of {} conditions\n", findings.races,
             findings.noticed_by.size(), sites.size());
}

}  // namespace
}  // namespace keelson::races
