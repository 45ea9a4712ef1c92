// Tested by tests/scenarios/programs/test_controls.py.
#include "tools/engine/reports/control_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "tools/engine/reports/wording.h"

namespace keelson::simulate {

namespace {

using ControlKind = ControlResult::Kind;

std::size_t count_of_kind(const ControlResults& results, ControlKind kind) {
  return static_cast<std::size_t>(std::ranges::count(results, kind, &ControlResult::kind));
}

}  // namespace

bool is_blind_to_all(const ControlResults& results) {
  return count_of_kind(results, ControlKind::noticed) == 0 &&
         count_of_kind(results, ControlKind::blind) > 0;
}

bool has_ignored_damage(const ControlResults& results) {
  return count_of_kind(results, ControlKind::ignored) > 0;
}

std::string blind_spots_as_text(const ControlResults& results) {
  std::string text;
  for (const auto& [name, damage, kind, detail] : results) {
    if (kind == ControlKind::blind) {
      text += fmt::format("  blind spot '{}': this scenario would not notice if {}; {}\n", name,
                          damage, detail);
    } else if (kind == ControlKind::intended) {
      text += fmt::format("  intended blind spot '{}': {}\n", name, detail);
    } else if (kind == ControlKind::undecided) {
      text += fmt::format("  the control '{}' showed nothing, because {}\n", name, detail);
    } else if (kind == ControlKind::ignored) {
      text += fmt::format(
          "  server's bug: when {}, {}; if it need not be durable, name '{}' in a [[blind_spot]]\n",
          damage, detail, name);
    }
  }
  return text;
}

std::string say_controls(const ControlResults& results) {
  const std::size_t ignored = count_of_kind(results, ControlKind::ignored);
  std::string bug = ignored > 0 ? fmt::format(" But {}.", kIgnoredDamage) : "";
  const std::size_t tried =
      results.size() - count_of_kind(results, ControlKind::intended) - ignored;
  if (tried == 0) return bug;
  std::vector<std::string> missed;
  for (const ControlResult& each : results) {
    if (each.kind == ControlKind::blind) missed.push_back(each.damage);
  }
  return fmt::format(" The scenario noticed {} of {}{}{}.{}",
                     count_of_kind(results, ControlKind::noticed), counted(tried, "control"),
                     missed.empty() ? "" : ", but would not notice if ",
                     fmt::join(missed, ", or if "), bug);
}

}  // namespace keelson::simulate
