// Tested by tests/scenarios/programs/programs_test.py.
#include "scenarios/run/scenario_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "core/base/text.h"
#include "scenarios/run/system_run.h"
#include "scenarios/stage/scenario_name.h"
#include "scenarios/stage/search.h"
#include "scenarios/system/short_forms.h"
#include "scenarios/system/toml/system_file.h"
#include "sim/kernel/tracing/abilities.h"

namespace keelson::programs {

Result<scenarios::Scenario> read_scenario(const std::string& name) {
  return read_scenario(name, read_system);
}

Result<scenarios::Scenario> read_scenario(const std::string& name, const SystemReader& read) {
  const std::string path(scenarios::file_of_scenario(name));
  TRY(System system, read(path));
  if (system.aws && !system.aws->is_served) {
    return Error{ErrorCode::unsupported, path + ": only keelson-sim can run a file with [aws]"};
  }
  system = without_short_forms(std::move(system));
  if (path != name) {
    if (!system.script.empty()) {
      return Error{ErrorCode::invalid_argument, path + ": --faults cannot limit a script"};
    }
    system.occasional_faults.clear();
    std::erase_if(system.faults, [kept = antithesis_faults()](const std::string& fault) {
      return std::ranges::count(kept, fault) == 0;
    });
  }
  const auto abilities = packaged::check_abilities();
  if (!packaged::are_enough(abilities)) {
    return Error{ErrorCode::unsupported,
                 fmt::format("{}: {}", path, without_margins(packaged::missing(abilities)))};
  }
  // The scenario's function owns what its texts refer to.
  struct Described {
    std::string name;
    System system;
    PreparedDisks disks = {};
  };
  const auto described = std::make_shared<Described>(Described{name, std::move(system)});
  const auto run = [described](scenarios::RunContext& context) {
    const System& whole = described->system;
    if (!whole.search || !whole.search->chances().is_baseline()) {
      return run_system(context, whole, described->disks);
    }
    System calm = whole;
    calm.script.clear();  // Its faults would strike without a choice.
    run_system(context, calm, described->disks);
  };
  return scenarios::Scenario{.name = described->name,
                             .promise = described->system.about,
                             .must_reach = {},
                             .run = scenarios::SearchedRun{run, described->system.search}};
}

}  // namespace keelson::programs
