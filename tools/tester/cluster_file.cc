// Tested by tests/tools/test_chosen_storm.py.
#include "tools/tester/cluster_file.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>

#include "core/base/text.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/programs/readers/toml/cluster_keys.h"
#include "scenarios/programs/readers/toml/toml_keys.h"
#include "tools/common/files.h"
#include "tools/engine/this_program.h"
#include "tools/tester/chosen_storm.h"

namespace keelson::simulate {

namespace {

std::string list_under(const programs::Keys& keys, const char* key, const char* if_empty) {
  const std::string list = fmt::to_string(fmt::join(keys.text_or_texts(key), ","));
  return list.empty() && keys.has(key) ? if_empty : list;
}

StormChoice choice_in(const programs::Keys& file) {
  const programs::Keys cluster = file.one("cluster");
  const programs::Keys storm = file.one("storm");
  StormChoice choice{
      .parts = list_under(cluster, "parts", "none"),
      .faults = list_under(storm, "faults", "none"),
      .with = list_under(cluster, "with", "") + "," + list_under(storm, "with", ""),
      .without = list_under(cluster, "without", "") + "," + list_under(storm, "without", ""),
      .length = storm.text("length"),
      .script = storm.text_or_texts("script")};
  if (cluster.has("voters")) choice.voters = std::to_string(cluster.number("voters", 0));
  for (const auto& [name, value] : file.table("node")) {
    const std::int64_t number = value.value_exact<std::int64_t>().value_or(-1);
    if (number < 0)
      file.complaints().add(
          name.source().begin.line,
          fmt::format("'{}' must be a whole number, and not negative", name.str()));
    choice.settings.push_back(fmt::format("{}={}", name.str(), number));
  }
  // Without any choice, the file would stand for the built-in storm, whose defaults differ.
  if (choice == StormChoice{.with = ",", .without = ","}) choice.length = "3s";
  return choice;
}

Error why_it_is_no_cluster_file(const std::string& path, const toml::parse_result& parsed) {
  if (!parsed && scenarios::in_lower_case(path).ends_with(".toml")) {
    return bad_input(fmt::format("{}, line {}: {}", path, parsed.error().source().begin.line,
                                 parsed.error().description()));
  }
  return bad_input(
      fmt::format("{} has no [cluster]; other files need keelson-sim, which `tools/build "
                  "keelson-sim` builds",
                  path));
}

}  // namespace

Result<std::optional<StormChoice>> read_cluster_file(const std::string& path) {
  std::optional<StormChoice> other;
  std::error_code ignored;
  const bool is_only_reader = this_program().read_scenario == nullptr;
  // A pipe is read only once.
  if (!is_only_reader && !std::filesystem::is_regular_file(path, ignored)) return other;
  const Result<std::string> bytes = files::read(path);
  const Result<std::string> text = bytes ? plain_text(*bytes) : bytes;
  const toml::parse_result parsed = toml::parse(text ? *text : "");
  if (!parsed || !parsed.table().contains("cluster")) {
    if (!is_only_reader) return other;
    return text ? why_it_is_no_cluster_file(path, parsed) : text.error();
  }
  programs::Complaints complaints(path);
  const programs::Keys file(parsed.table(), programs::cluster_file_keys(), complaints);
  const StormChoice choice = choice_in(file);
  if (const std::optional<Error>& wrong = complaints.first()) return *wrong;
  if (const auto made = chosen_storm(choice); !made)
    return Error{made.error().code, path + ": " + made.error().message};
  return std::optional(choice);
}

}  // namespace keelson::simulate
