// Tested by tests/scenarios/programs/test_scripts.py.
#include "scenarios/system/toml/script_keys.h"

#include "scenarios/system/scripted_storm.h"

namespace keelson::programs {

void read_script(const Keys& storm, System& system) {
  if (storm.has("script")) {
    const Texts lines = storm.texts("script");
    if (lines.empty()) storm.refuse("script", "is empty; for no faults, write faults = []");
    if (const auto wrong = set_script(lines, system)) storm.refuse(wrong->key, wrong->why);
  } else if (!system.script.empty() && storm.has("machines")) {
    storm.refuse("machines", "must be in the same file as 'script'");
  }
  if (system.script.empty()) return;
  if (storm.has("every")) storm.refuse("every", "means nothing to a storm with a 'script'");
  stop_drawing_faults(system);
}

}  // namespace keelson::programs
