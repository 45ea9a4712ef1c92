// Tested by tests/tools/test_command.py.
#include "scenarios/run/harness/tested_command.h"

#include <fmt/format.h>

#include <utility>

#include "scenarios/run/deployment/output/last_lines.h"
#include "scenarios/run/harness/checks.h"
#include "scenarios/run/harness/power_loss.h"
#include "scenarios/stage/printed_text.h"
#include "sim/kernel/channel.h"

namespace keelson::programs {

namespace {

// A server makes thousands of calls in a storm, and a test may make a dozen. So these rates are
// higher than those of services. The first is not 0, so that a shrunk run can have one preemption.
// Two of them begin a close search: see sim/kernel/core/preemption.cc.
constexpr std::uint32_t kWalks = 600'000, kFarStops = 900'000, kLowRate = 20'000;
constexpr std::uint32_t kTestPreemptionsPerMillion[] = {kWalks,   200'000, kFarStops, kWalks,
                                                        kLowRate, 200'000, kFarStops, kWalks};
// The rate falls as preemptions add up, or they would make a long command miss its timeout.
constexpr std::uint64_t kPreemptionsToHalfRate = 50;
constexpr std::uint64_t kPreemptionsOfCloseSearch = 200;

class LastCrash final : public packaged::Observer {
 public:
  void on_crash(const std::string& executable, const std::string& how) override {
    text_ = fmt::format("{} {}", executable.substr(executable.rfind('/') + 1), how);
  }
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

class TestedCommandRun final : public Extension {
 public:
  TestedCommandRun(Deployment& deployment, const TestedCommand& test)
      : deployment_(deployment),
        context_(deployment.context()),
        test_(test),
        machine_(deployment.machine(test.machine)) {
    if (test.check) power_loss_.emplace(context_, machine_);
    if (!deployment.system().has_fault(kPreemption)) return;
    preemptions_per_million_ =
        sim::pick(context_.choices.stream("plan/test/preemption"), kTestPreemptionsPerMillion);
  }

  void on_storm() override {
    if (!std::exchange(has_begun_, true)) draw_time_of_day();
    if (!is_running_ && !is_over_) start_command();
  }

  bool needs_more_storm() override { return is_running_; }

  void on_healed() override {
    if (!machine_.is_running()) machine_.restart();  // The nemesis restarts only its own machines.
  }

  void on_end() override {
    if (!is_running_ && !is_over_) start_command();  // The storm has ended every try.
    if (!wait_for_exit() || !test_.check) return;
    if (!machine_.is_running()) machine_.restart();
    start_the_check();
    (void)wait_for_exit();
  }

 private:
  // A world begins at the first instant of a year. A test that starts a little earlier sees the
  // second, the date and the year change.
  void draw_time_of_day() {
    const System& system = deployment_.system();
    if (!system.has_fault("bad_clocks") || !system.host(test_.machine).has_faults) return;
    sim::ChoiceStream& stream = context_.choices.stream("plan/test/midnight");
    constexpr std::uint64_t kDoublings = 12;  // Up to 4 s.
    const std::uint64_t doublings = stream.rarely(500'000, kDoublings + 1);
    if (doublings == 0) return;
    const auto early_ms = static_cast<std::int64_t>(1 + stream.choose(1U << doublings));
    machine_.clock().set_wall_offset(-early_ms - context_.world.now().ns / 1'000'000);
  }

  void start_command() {
    Command command = command_for(test_.program, "command", &TestedCommandRun::command_ended);
    command.program.preemptions_per_million = [this] { return preemption_rate(); };
    if (power_loss_) {
      command.program.on_site = [this](const packaged::Site& site, bool is_after) {
        power_loss_->visit(site, is_after);
        return false;
      };
      command.program.on_output = [this](int descriptor, BytesView bytes) {
        if (descriptor == 1) keep_output(bytes);
      };
    }
    (void)start_check(deployment_, test_.machine, std::move(command));
  }

  std::uint32_t preemption_rate() const {
    const auto& counts = context_.world.ledger().counts();
    const auto found = counts.find("thread.preempt");
    const std::uint64_t so_far = found == counts.end() ? 0 : found->second.injected;
    const bool is_close = preemptions_per_million_ >= kWalks;
    if (is_close && so_far < kPreemptionsOfCloseSearch) return preemptions_per_million_;
    const std::uint64_t first = is_close ? kLowRate : preemptions_per_million_;
    return static_cast<std::uint32_t>(first * kPreemptionsToHalfRate /
                                      (kPreemptionsToHalfRate + so_far));
  }

  // The check must know what the command had promised when the power failed.
  void start_the_check() {
    Command command = command_for(*test_.check, "check", &TestedCommandRun::check_ended);
    command.program.input = printed_;
    command.program.environment["KEELSON_FINISHED"] = has_finished_ ? "1" : "0";
    (void)deployment_.start(test_.machine, std::move(command));
  }

  Command command_for(packaged::Program program, const char* name,
                      void (TestedCommandRun::*ended)(const CommandResult&)) {
    is_running_ = true;
    last_crash_ = std::make_shared<LastCrash>();
    program.name = name;
    program.observer = last_crash_;
    return {.program = std::move(program),
            .timeout = test_.timeout,
            .on_end = [this, ended](const CommandResult& result) {
              is_running_ = false;
              (this->*ended)(result);
            }};
  }

  void keep_output(BytesView bytes) {
    printed_ += bytes;
    if (printed_.size() <= 2 * packaged::kMaxMessageBytes) return;
    printed_.erase(0, printed_.size() - packaged::kMaxMessageBytes);
  }

  void command_ended(const CommandResult& result) {
    const bool has_verdict =
        result.end == CommandResult::End::exited || result.end == CommandResult::End::timed_out;
    if (has_verdict) take_verdict("command", "", result);
    has_finished_ = result.succeeded();
    if (has_finished_ && power_loss_) power_loss_->on_exit();
    // Without a check, a command that a fault has ended is tried again.
    is_over_ = has_verdict || test_.check;
    if (is_over_) deployment_.end_storm();
  }

  void check_ended(const CommandResult& result) {
    const std::string& moment = power_loss_->moment();
    take_verdict("check",
                 !moment.empty() ? fmt::format("the power failed {}, and then ", moment)
                 : has_finished_ ? "even without a power loss, "
                                 : "a fault ended the command, and then ",
                 result);
  }

  void take_verdict(const std::string& promise, const std::string& prelude,
                    const CommandResult& result) {
    context_.report.checked(promise);
    ++context_.report.evidence().operations;
    if (result.succeeded()) return;
    const bool is_late = result.end == CommandResult::End::timed_out;
    const std::string how =
        is_late ? "did not finish within " + scenarios::say(test_.timeout) : describe(result);
    // A test may crash a child on purpose, so a crash is named only if a signal gave the exit code.
    constexpr int kFirstCodeOfSignals = 129;
    const bool has_crashed = !is_late && result.exit_code >= kFirstCodeOfSignals;
    std::string reason = scenarios::stated_reason(result.output);
    if (reason.empty() && has_crashed) reason = last_crash_->text();
    LastLines output;
    output.add(result.output);
    context_.fail(promise, is_late ? "timeout" : how + scenarios::reason_suffix(result.output),
                  fmt::format("{}the {} {}{}{}{}", prelude, promise, how,
                              reason.empty() ? "" : ": ", reason, output.show("the " + promise)));
  }

  // Returns false if the run has failed. Every command has a timeout.
  bool wait_for_exit() {
    // A power loss at the exit is an event of the same instant.
    return context_.run_until([this] { return !is_running_; }, sim::TrueTime::end()) &&
           context_.run_for(std::chrono::microseconds(1));
  }

  Deployment& deployment_;
  scenarios::RunContext& context_;
  const TestedCommand& test_;
  sim::Machine& machine_;
  std::optional<PowerLoss> power_loss_;
  std::uint32_t preemptions_per_million_ = 0;
  std::shared_ptr<LastCrash> last_crash_;
  std::string printed_;  // The end of the command's standard output, if there is a check.
  bool has_begun_ = false;
  bool is_running_ = false;    // The command or the check runs now.
  bool is_over_ = false;       // The command will not start again.
  bool has_finished_ = false;  // The command has exited with 0.
};

}  // namespace

std::unique_ptr<Extension> run_tested_command(Deployment& deployment, const TestedCommand& test) {
  return std::make_unique<TestedCommandRun>(deployment, test);
}

}  // namespace keelson::programs
