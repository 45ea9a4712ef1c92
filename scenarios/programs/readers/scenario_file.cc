// Tested by tests/scenarios/programs/programs_test.py.
#include "scenarios/programs/readers/scenario_file.h"

#include <memory>
#include <utility>

#include "core/base/text.h"
#include "scenarios/base/fault_selection.h"
#include "scenarios/base/search.h"
#include "scenarios/base/verdict/recorder.h"
#include "scenarios/programs/description/run_settings.h"
#include "scenarios/programs/description/variants.h"
#include "scenarios/programs/readers/toml/system_file.h"
#include "scenarios/programs/run/calibrator.h"
#include "scenarios/programs/run/system_run.h"
#include "sim/kernel/tracing/abilities.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

// The scenario's function owns this, and with it what the scenario's texts refer to.
struct Described {
  Described(std::string its_name, System its_system)
      : name(std::move(its_name)), system(std::move(its_system)) {}

  std::string name;
  System system;
  std::vector<scenarios::Control> controls = {};
  PreparedDisks disks = {};
  Calibrator calibrator{system, disks};
  scenarios::Deck deck = deck_of_storms(system);

  void run(scenarios::RunContext& context) {
    if (calibrator.is_at_work()) return calibrator.take_run(context);
    scenarios::ScriptedRun* const script = context.script;
    if (script != nullptr) script->record = {.bounds = bounds_of(system)};
    if (script == nullptr || script->given.empty()) return run_variant(context, system);
    const Result<System> scripted = with_script(system, script->given);
    if (scripted) return run_variant(context, *scripted);
    script->record.refusal = scripted.error().message;
    context.report.warn("the stored script cannot be played: " + script->record.refusal);
  }

  void run_variant(scenarios::RunContext& context, const System& base) {
    using scenarios::given_choice;
    RunSettings settings;
    settings.former_rules.of_0_5 =
        given_choice(context.choices, stream_name(sim::StreamKind::former_rules), 2) != 0;
    const std::uint64_t control =
        given_choice(context.choices, stream_name(sim::StreamKind::control), controls.size() + 1);
    const bool is_baseline = system.search && system.search->chances().is_baseline();
    const bool is_cut =
        !base.script.empty() &&
        given_choice(context.choices, stream_name(sim::StreamKind::script_cut), 2) != 0;
    settings.former_rules.of_0_8 =
        given_choice(context.choices, stream_name(sim::StreamKind::rules_of_0_8), 2) != 0;
    System variant = base;
    restore_former_defaults(settings.former_rules, variant);
    if (is_cut) variant.script.pop_back();
    if (is_baseline) variant.script.clear();  // Its faults would strike without a choice.
    // Without a control, this choice asks for a run without any fault.
    settings.control.omits_damage =
        given_choice(context.choices, stream_name(sim::StreamKind::no_damage), 2) != 0;
    if (control != 0) {
      settings.control.name = controls[control - 1].name;
      settings.control.machine = controls[control - 1].machine;
    }
    if (control != 0 || settings.control.omits_damage) {
      variant = without_faults(std::move(variant));
      // The choices of the first instant are fixed, and a seed draws the later ones.
      (void)context.run_for(std::chrono::milliseconds(1));
    }
    settings.fit = fit_run(variant, settings.control, calibrator.calibration(), context.choices);
    if (context.choices.fixed_count() == 0) calibrator.add_warnings(context.report);
    if (context.script != nullptr && variant.longest_fault != base.longest_fault) {
      context.script->record.bounds = bounds_of(variant);
    }
    run_system(context, variant, settings, disks);
  }
};

}  // namespace

Result<scenarios::Scenario> read_scenario(const std::string& name) {
  return read_scenario(name, read_system);
}

Result<scenarios::Scenario> read_scenario(const std::string& name, const SystemReader& read) {
  const std::string path(scenarios::file_of_scenario(name));
  TRY(System system, read(path));
  auto scenario = scenario_of(name, std::move(system), scenarios::selection_in(name));
  if (!scenario) return Error{scenario.error().code, path + ": " + scenario.error().message};
  return scenario;
}

Result<scenarios::Scenario> scenario_of(const std::string& name, System system,
                                        const scenarios::FaultSelection& faults) {
  if (system.aws && !system.aws->is_served) {
    return Error{ErrorCode::unsupported, "only keelson-sim can run a file with [aws]"};
  }
  TRY(select_faults(faults, system));
  const auto abilities = packaged::check_abilities();
  if (!packaged::are_enough(abilities)) {
    return Error{ErrorCode::unsupported,
                 std::string(without_margins(packaged::missing(abilities)))};
  }
  if (!system.recorder) system.recorder = std::make_shared<scenarios::Recorder>();
  const auto recorder = system.recorder;
  for (const Host& host : system.machines) recorder->secrets.reveal(host.name);
  const auto described = std::make_shared<Described>(name, std::move(system));
  const auto run = [described](scenarios::RunContext& context) { described->run(context); };
  scenarios::Scenario scenario{
      .name = described->name,
      .promise = described->system.about,
      .must_reach = {},
      .run = scenarios::SearchedRun{run, described->system.search, recorder}};
  // A tested command has ended when a control would strike.
  if (described->system.search) return scenario;
  described->controls = controls_for(described->system);
  const auto calibrate = [described](const auto& once) { described->calibrator.calibrate(once); };
  scenario.run = scenarios::ControlledRun{run, described->controls, calibrate, recorder};
  if (!described->deck.parts.empty())
    scenario.deck = [described]() -> const scenarios::Deck& { return described->deck; };
  return scenario;
}

}  // namespace keelson::programs
