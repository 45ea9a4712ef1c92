// Tested by tests/scenarios/programs/test_antithesis.py.
#include "scenarios/programs/run/harness/test_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <optional>
#include <set>
#include <utility>

#include "core/base/check.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/stated_reason.h"
#include "scenarios/programs/description/host_files.h"
#include "scenarios/programs/run/deployment/output/printed.h"
#include "scenarios/programs/run/harness/checks.h"
#include "scenarios/programs/run/harness/python_catalog.h"
#include "sim/kernel/channel.h"

namespace keelson::programs {

namespace {

constexpr const char* kTemplates = "/opt/antithesis/test/v1";

std::optional<TestCommand::Kind> kind_of_command(std::string_view name) {
  using Kind = TestCommand::Kind;
  constexpr std::pair<std::string_view, Kind> kPrefixes[] = {
      {"first_", Kind::first},
      {"parallel_driver_", Kind::parallel_driver},
      {"serial_driver_", Kind::serial_driver},
      {"singleton_driver_", Kind::singleton_driver},
      {"anytime_", Kind::anytime},
      {"eventually_", Kind::eventually},
      {"finally_", Kind::finally}};
  for (const auto& [prefix, kind] : kPrefixes) {
    if (name.starts_with(prefix)) return kind;
  }
  return std::nullopt;
}

// Returns the names of the files in all templates that the host comes with.
std::set<std::string> template_files_of(const Host& host) {
  std::set<std::string> names;
  const HostFiles files(host);
  for (const std::string& each : files.list(kTemplates)) {
    names.merge(files.list(fmt::format("{}/{}", kTemplates, each)));
  }
  return names;
}

constexpr Duration kScheduleStep = std::chrono::milliseconds(100);
constexpr std::uint32_t kDriversPerMillionSteps = 400'000;
constexpr std::uint32_t kAnytimesPerMillionSteps = 100'000;
constexpr std::size_t kParallelLimits[] = {8, 4, 2, 1};

// Returns null if there are no commands.
const TestCommand* draw_one(sim::ChoiceStream& stream,
                            const std::vector<const TestCommand*>& commands) {
  const std::uint64_t index = stream.choose(std::max<std::size_t>(commands.size(), 1));
  return commands.empty() ? nullptr : commands[index];
}

// Returns null for the choice 0.
const TestCommand* draw_one_or_none(sim::ChoiceStream& stream, std::uint32_t per_million,
                                    const std::vector<const TestCommand*>& commands) {
  const std::uint64_t number = stream.rarely(per_million, commands.size() + 1);
  return number == 0 ? nullptr : commands[number - 1];
}

std::vector<TestCommand> draw_template(sim::ChoiceStream& stream,
                                       std::vector<TestCommand> commands) {
  std::set<std::string> names;
  for (const TestCommand& command : commands) names.insert(command.directory);
  const std::string name = *std::next(names.begin(), std::int64_t(stream.choose(names.size())));
  std::erase_if(commands, [&](const TestCommand& command) { return command.directory != name; });
  return commands;
}

}  // namespace

std::string TestCommand::path() const {
  return fmt::format("{}/{}", kTemplates, label());
}

Result<std::vector<TestCommand>> find_test_commands(Deployment& deployment) {
  using Type = packaged::ListedFile::Type;
  std::vector<TestCommand> commands;
  std::string not_executable;
  for (const Host& host : deployment.system().machines) {
    const sim::Machine& machine = deployment.machine(host.name);
    for (const packaged::ListedFile& directory : packaged::list_files(machine, kTemplates)) {
      if (directory.name.starts_with("helper_")) continue;
      const std::string path = fmt::format("{}/{}", kTemplates, directory.name);
      for (const packaged::ListedFile& file : packaged::list_files(machine, path)) {
        const std::optional<TestCommand::Kind> kind = kind_of_command(file.name);
        if (!kind || file.type == Type::directory) continue;
        if (file.type == Type::executable) {
          commands.push_back({*kind, &host, directory.name, file.name});
          continue;
        }
        not_executable = fmt::format("{}: {}/{} is not executable", host.name, path, file.name);
        deployment.context().world.trace().remark(not_executable);
      }
    }
  }
  if (commands.empty() && !not_executable.empty()) {
    return Error{ErrorCode::invalid_argument, "no test command can run; " + not_executable};
  }
  return commands;
}

bool uses_antithesis(const Host& host) {
  std::error_code ignored;
  const std::string library(packaged::kSdkLibrary);
  return !template_files_of(host).empty() || !HostFiles(host).list(kCatalog).empty() ||
         std::filesystem::exists(host.program.root + library, ignored);
}

bool is_likely_to_report_setup(const Host& host) {
  const HostFiles files(host);
  std::vector<std::string> texts;
  for (const Service& service : host.services) {
    const std::vector<std::string> scripts = files.scripts_of(service.program);
    texts.insert(texts.end(), scripts.begin(), scripts.end());
    texts.insert(texts.end(), service.program.arguments.begin(), service.program.arguments.end());
  }
  return !files.list(kCatalog).empty() || std::ranges::any_of(texts, [](const std::string& text) {
    return text.contains("antithesis_setup") || text.contains("setup_complete");
  });
}

bool has_test_commands(const Host& host) {
  return std::ranges::any_of(template_files_of(host), [](const std::string& name) {
    return kind_of_command(name).has_value();
  });
}

bool has_drivers(const Host& host) {
  return std::ranges::any_of(template_files_of(host), [](const std::string& name) {
    const std::optional<TestCommand::Kind> kind = kind_of_command(name);
    return kind == TestCommand::Kind::parallel_driver || kind == TestCommand::Kind::serial_driver ||
           kind == TestCommand::Kind::singleton_driver;
  });
}

TestSchedule::TestSchedule(Deployment& deployment, const std::vector<TestCommand>& commands)
    : deployment_(deployment),
      context_(deployment.context()),
      settings_(deployment.system().antithesis),
      schedule_(context_.choices.stream("test/schedule")) {
  CHECK(!commands.empty());
  for (const TestCommand& command : commands) {
    declare(deployment, scenarios::AssertionType::command, command.label());
  }
  sim::ChoiceStream& plan = context_.choices.stream("test/plan");
  commands_ = draw_template(plan, commands);
  first_ = draw_one(plan, of_kinds({Kind::first}));
  eventually_ = draw_one(plan, of_kinds({Kind::eventually}));
  finally_ = draw_one(plan, of_kinds({Kind::finally}));
  const bool draws_eventually = plan.choose(2) == 1;
  prefers_eventually_ = eventually_ != nullptr && (draws_eventually || finally_ == nullptr);
  const TestCommand* const singleton = draw_one(plan, of_kinds({Kind::singleton_driver}));
  const bool draws_singleton = plan.choose(3) == 2;
  drivers_ = of_kinds({Kind::parallel_driver, Kind::serial_driver});
  if (singleton != nullptr && (draws_singleton || drivers_.empty())) drivers_ = {singleton};
  anytime_ = of_kinds({Kind::anytime});
  max_parallel_ = sim::pick(plan, kParallelLimits);
}

void TestSchedule::run_first() {
  if (first_ != nullptr) run_alone(*first_);
}

void TestSchedule::begin_storm() {
  is_in_storm_ = true;
  drivers_start_until_ = context_.world.now() + deployment_.system().storm;
  if (const TestCommand* const driver = draw_one(schedule_, drivers_)) start_driver(*driver);
  context_.world.at(context_.world.now() + kScheduleStep, [this] { step(); });
}

bool TestSchedule::needs_more_storm() {
  // An eventually_ command is meant to find drivers that were killed halfway.
  if (prefers_eventually_ && has_finished_driver_) return false;
  const auto driver = std::ranges::find_if(
      running_, [](const auto& each) { return each.second.command->kind != Kind::anytime; });
  if (driver == running_.end()) return false;
  if (context_.world.now() < drivers_start_until_ + settings_.command_within) return true;
  context_.report.warn(
      fmt::format("The fault phase ended while {} still ran, after 'command_within' ({}) more.",
                  driver->second.command->label(), scenarios::say(settings_.command_within)));
  return false;
}

void TestSchedule::end_storm() {
  is_in_storm_ = false;
  if (!prefers_eventually_) {
    const bool has_singleton = count_running(Kind::singleton_driver) > 0;
    const Duration within = has_singleton ? settings_.command_within : settings_.drivers_within;
    (void)wait_until_idle(context_.world.now() + within);
  }
  for (const auto& [number, started] : running_) started.process->cancel();
  (void)wait_until_idle(sim::TrueTime::end());
}

void TestSchedule::run_last() {
  const TestCommand* const eventually = has_started_driver_ ? eventually_ : nullptr;
  const TestCommand* const finally = all_ended_by_themselves_ ? finally_ : nullptr;
  const bool takes_eventually =
      finally == nullptr || (prefers_eventually_ && eventually != nullptr);
  if (const TestCommand* const last = takes_eventually ? eventually : finally) run_alone(*last);
}

TestSchedule::Commands TestSchedule::of_kinds(std::initializer_list<Kind> kinds) const {
  Commands found;
  for (const TestCommand& command : commands_) {
    if (std::ranges::count(kinds, command.kind) > 0) found.push_back(&command);
  }
  return found;
}

std::size_t TestSchedule::count_running(Kind kind) const {
  return static_cast<std::size_t>(std::ranges::count_if(
      running_, [kind](const auto& each) { return each.second.command->kind == kind; }));
}

void TestSchedule::step() {
  if (!is_in_storm_) return;
  schedule_.begin_item();
  const TestCommand* driver = draw_one_or_none(schedule_, kDriversPerMillionSteps, drivers_);
  const TestCommand* anytime = draw_one_or_none(schedule_, kAnytimesPerMillionSteps, anytime_);
  if (next_serial_ != nullptr) driver = std::exchange(next_serial_, nullptr);
  if (driver != nullptr && context_.world.now() < drivers_start_until_) start_driver(*driver);
  const auto is_same = [anytime](const auto& each) { return each.second.command == anytime; };
  if (anytime != nullptr && std::ranges::none_of(running_, is_same)) start(*anytime);
  context_.world.at(context_.world.now() + kScheduleStep, [this] { step(); });
}

void TestSchedule::start_driver(const TestCommand& driver) {
  const std::size_t parallel = count_running(Kind::parallel_driver);
  if (count_running(Kind::serial_driver) > 0) return;
  if (driver.kind == Kind::singleton_driver && has_started_driver_) return;
  if (driver.kind == Kind::parallel_driver && parallel >= max_parallel_) return;
  if (driver.kind == Kind::serial_driver && parallel > 0) {
    // Otherwise new parallel drivers could keep it from ever starting.
    next_serial_ = &driver;
    return;
  }
  start(driver);
}

void TestSchedule::start(const TestCommand& command, std::optional<Duration> timeout) {
  const sim::Machine& machine = deployment_.machine(command.host->name);
  if (is_in_storm_ && !machine.is_running()) return;
  const std::uint64_t number = ++starts_;
  has_started_driver_ |= std::ranges::count(drivers_, &command) > 0;
  context_.world.trace().line(machine.index(), sim::Kind::log, "test",
                              fmt::format("#{} {} started", number, command.label()));
  packaged::Program program = command_on(*command.host, {command.path()});
  program.name = command.name;
  const auto on_end = [this, number](const CommandResult& result) { ended(number, result); };
  running_[number] = {&command, start_check(deployment_, command.host->name,
                                            {.program = std::move(program),
                                             .timeout = timeout,
                                             .on_end = on_end,
                                             .is_setup = command.kind == Kind::first})};
}

void TestSchedule::ended(std::uint64_t number, const CommandResult& result) {
  const TestCommand& command = *running_.at(number).command;
  running_.erase(number);
  const std::string& machine = command.host->name;
  context_.world.trace().line(deployment_.machine(machine).index(), sim::Kind::log, "test",
                              fmt::format("#{} {} {}", number, command.label(), describe(result)));
  if (command.kind == Kind::singleton_driver && is_in_storm_) deployment_.end_storm();
  if (result.end == CommandResult::End::cancelled ||
      result.end == CommandResult::End::machine_down) {
    all_ended_by_themselves_ = false;
    return;
  }
  has_finished_driver_ |= std::ranges::count(drivers_, &command) > 0;
  tally(deployment_, scenarios::AssertionType::command, command.label(), result.succeeded());
  context_.report.checked(scenarios::promise::kTestCommand);
  if (result.succeeded()) return;
  context_.fail(scenarios::promise::kTestCommand,
                command.label() + scenarios::reason_suffix(result.output),
                fmt::format("{}: {} {}", machine, command.label(), describe_with_output(result)),
                facts_of_command(command.label(), machine, result.output));
}

void TestSchedule::run_alone(const TestCommand& command) {
  CHECK(running_.empty());
  start(command, settings_.command_within);
  (void)wait_until_idle(sim::TrueTime::end());
}

bool TestSchedule::wait_until_idle(sim::TrueTime limit) {
  return context_.run_until([this] { return running_.empty(); }, limit);
}

}  // namespace keelson::programs
