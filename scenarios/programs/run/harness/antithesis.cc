// Tested by tests/scenarios/programs/test_antithesis.py.
#include "scenarios/programs/run/harness/antithesis.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "scenarios/base/promise_table.h"
#include "scenarios/programs/run/harness/checks.h"
#include "scenarios/programs/run/harness/program_channel.h"
#include "scenarios/programs/run/harness/test_commands.h"

namespace keelson::programs {

namespace {

class AntithesisRun final : public Extension {
 public:
  explicit AntithesisRun(Deployment& deployment)
      : deployment_(deployment),
        context_(deployment.context()),
        settings_(deployment.system().antithesis),
        messages_(deployment) {
    for (const DeclaredAssertion& assertion : settings_.catalog) {
      declare(deployment, assertion.type, excerpt(assertion.message, kMaxShownBytes));
    }
  }

  void prepare(const sim::Machine& machine, packaged::Program& program) override {
    const std::string name = machine.name() + (program.name.empty() ? "" : "/" + program.name);
    ProgramDraws& draws = draws_.try_emplace(name, context_.choices, excerpt(name)).first->second;
    program.channel = std::make_shared<ProgramChannel>(deployment_, machine, messages_, draws);
    if (!settings_.is_on) return;
    // Values that an image sets would lead to files that the simulator does not read.
    program.environment["ANTITHESIS_OUTPUT_DIR"] = packaged::kChannelDirectory;
    program.environment["ANTITHESIS_SDK_LOCAL_OUTPUT"] = packaged::kSdkDevice;
    program.environment["ANTITHESIS_STOP_FAULTS"] = packaged::kStopFaultsProgram;
  }

  void on_ready() override {
    if (!settings_.is_on || !wait_for_kernels()) return;
    const bool is_required = settings_.waits_for_setup || !commands().empty();
    if (!is_required && !is_setup_likely()) return;
    is_setup_settled_ = true;
    if (!context_.run_until([this] { return messages_.is_setup_complete(); },
                            context_.world.now() + settings_.setup_within)) {
      if (!is_required) return warn_of_missing_setup();
      return context_.fail(
          scenarios::promise::kSetup, "setup_complete",
          fmt::format("no program reported setup_complete within {}{}",
                      scenarios::say(settings_.setup_within), deployment_.last_lines()));
    }
    // The setup may have installed more commands.
    const std::vector<TestCommand> found = commands();
    if (!found.empty()) schedule_.emplace(deployment_, found).run_first();
  }

  void on_storm() override {
    if (schedule_ && !std::exchange(has_storm_begun_, true)) schedule_->begin_storm();
    if (!is_setup_settled_ && messages_.is_setup_complete()) {
      is_setup_settled_ = true;
      storm_until_ = context_.world.now() + deployment_.system().storm;
    }
  }
  // A harness that was noticed only during the storm still gets a whole storm after its setup.
  bool needs_more_storm() override {
    if (schedule_) return schedule_->needs_more_storm();
    if (!settings_.is_on || !settings_.may_wait_for_setup) return false;
    if (is_setup_settled_) return context_.world.now() < storm_until_;
    if (messages_.is_setup_complete()) return true;
    if (!messages_.has_sdk_started()) return false;
    if (context_.world.now() < sim::TrueTime{} + settings_.setup_within) return true;
    warn_of_missing_setup();
    return false;
  }
  void on_healed() override {
    if (schedule_) schedule_->end_storm();
  }
  void on_end() override {
    if (schedule_) schedule_->run_last();
  }

 private:
  bool is_setup_likely() {
    if (!settings_.may_wait_for_setup) return false;
    const auto has_sign = [this] {
      return settings_.expects_setup || messages_.has_sdk_started() ||
             messages_.is_setup_complete();
    };
    // An SDK announces itself soon after its program starts.
    const sim::TrueTime limit = sim::TrueTime{} + std::chrono::seconds(2);
    return has_sign() || (context_.world.now() < limit && context_.run_until(has_sign, limit));
  }

  void warn_of_missing_setup() {
    if (context_.report.failed()) return;
    context_.report.warn(fmt::format(
        "The system seems to have a harness, but no program reported setup_complete within {}. If "
        "none is meant to, set 'wait_for_setup = false' in [antithesis].",
        scenarios::say(settings_.setup_within)));
  }

  // A system without health checks is ready before all of its machines have booted.
  bool wait_for_kernels() {
    const System& system = deployment_.system();
    const auto has_booted = [this](const Host& host) {
      return packaged::kernel_of(deployment_.machine(host.name)) != nullptr;
    };
    return context_.demand("boot", "not all machines booted", system.start_within,
                           [&] { return std::ranges::all_of(system.machines, has_booted); });
  }

  std::vector<TestCommand> commands() {
    Result<std::vector<TestCommand>> found = find_test_commands(deployment_);
    if (found) return *std::move(found);
    context_.fail(scenarios::promise::kSetup, "not executable",
                  excerpt(found.error().message, 1000));
    return {};
  }

  Deployment& deployment_;
  scenarios::RunContext& context_;
  const AntithesisSettings& settings_;
  SdkMessages messages_;
  std::map<std::string, ProgramDraws> draws_;  // The key names the machine and the program.
  std::optional<TestSchedule> schedule_;
  bool has_storm_begun_ = false;
  bool is_setup_settled_ = false;  // The run has seen setup_complete, or has given up on it.
  sim::TrueTime storm_until_;
};

}  // namespace

std::unique_ptr<Extension> run_antithesis(Deployment& deployment) {
  return std::make_unique<AntithesisRun>(deployment);
}

}  // namespace keelson::programs
