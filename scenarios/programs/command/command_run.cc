// Tested by tests/tools/test_command.py.
#include "scenarios/programs/command/command_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/base/promise_table.h"
#include "scenarios/base/search.h"
#include "scenarios/programs/command/hang_watch.h"
#include "scenarios/programs/command/preemptions.h"
#include "scenarios/programs/command/verdict.h"
#include "scenarios/programs/run/deployment/exits.h"
#include "scenarios/programs/run/deployment/output/printed.h"
#include "scenarios/programs/run/harness/checks.h"
#include "sim/kernel/channel.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

class LastCrash : public packaged::Observer {
 public:
  void on_process_crash(const packaged::ProcessCrash& crash) override {
    last_crash = {plain_file_name(crash.executable) + " " + crash.how, kind_of(crash, "")};
    add_facts_of(crash, last_crash.facts);
  }

  Death last_crash;
};

// Follows one try of the command, and hands its calls to the faults.
class CommandWatch final : public LastCrash {
 public:
  CommandWatch(const TestedCommand& test, const sim::SimDisk& disk)
      : processes(test.program.working_directory),
        output(test.program.working_directory, test.package),
        tests(test, disk, processes) {}

  void on_output(int descriptor, BytesView bytes) override {
    output.set_waiting(is_waiting());
    output.add(descriptor, bytes);
    last_lines.add(bytes);
    has_progressed |= writes_so_far.insert(hash64(bytes)).second;
    if (survey != nullptr) survey->on_output(descriptor, bytes);
    if (after_output) after_output();
    if (descriptor != 1 || !keeps_output) return;
    ++writes;
    printed += bytes;
    if (printed.size() > 2 * packaged::kMaxMessageBytes) {
      printed.erase(0, printed.size() - packaged::kMaxMessageBytes);
    }
    if (power_loss != nullptr && bytes.ends_with('\n')) power_loss->on_printed_lines();
  }
  void after_call(packaged::Caller& caller) override {
    const CommandProcesses::Known& process = processes.meet(caller.process);
    ++calls;
    if (on_call) on_call();
    if (survey != nullptr) survey->on_call(caller, requests->draws.size(), starts->size());
    if (races != nullptr) races->after_call(caller, process);
  }
  void on_process_crash(const packaged::ProcessCrash& crash) override {
    LastCrash::on_process_crash(crash);
    tests.on_crash(crash.process, last_crash);
  }
  void on_process_end(int process, int parent, int wait_status) override {
    tests.on_end(process, parent, wait_status);
  }
  bool watches_file_calls() const override { return power_loss != nullptr; }
  void on_file_call(const packaged::FileCall& call, bool is_after) override {
    power_loss->on_file_call(call, is_after, processes.meet(call.process));
  }
  bool watches_changes() const override { return true; }
  void on_change(const std::string& path) override {
    has_progressed = true;
    if (path.ends_with(".xml") || path.ends_with(".XML")) xml_files.insert(path);
    if (survey != nullptr) survey->on_change(path);
  }
  void on_execution(const packaged::Execution& execution) override {
    if (survey != nullptr) survey->on_execution(execution);
  }

  PowerLoss* power_loss = nullptr;
  RaceSearch* races = nullptr;
  TestSurvey* survey = nullptr;
  const scenarios::RequestRecord* requests = nullptr;
  const std::vector<FreshStart>* starts = nullptr;
  std::function<void()> on_call;
  std::function<void()> after_output;
  std::function<bool()> is_waiting;
  bool keeps_output = false;

  CommandProcesses processes;
  TestOutput output;
  TestProcesses tests;
  LastLines last_lines;
  std::string printed;  // The end of its standard output.
  std::uint64_t writes = 0;
  std::uint64_t calls = 0;
  std::set<std::string> xml_files;
  bool has_progressed = true;  // It has printed something new, or changed a file.
  std::set<std::uint64_t> writes_so_far;
};

bool has_only_shared_faults(const System& system) {
  const auto is_shared = [](const std::string& fault) {
    return fault == kPreemption || fault == "bad_clocks" || fault == "bad_disk";
  };
  return system.machines.size() == 1 && system.clients.empty() &&
         std::ranges::all_of(system.faults, is_shared);
}

class CommandRun final : public Extension {
 public:
  CommandRun(Deployment& deployment, const TestedCommand& test, RunOrders& orders,
             RunRecord& record)
      : deployment_(deployment),
        context_(deployment.context()),
        test_(test),
        orders_(orders),
        record_(record),
        machine_(deployment.machine(test.machine)),
        hang_watch_(machine_, test.program.working_directory),
        self_timing_(context_, std::bind_front(&CommandRun::is_users, this), orders.timed_sites,
                     deployment.system().search->chances().is_baseline()) {
    const System& system = deployment.system();
    scenarios::Chances& chances = system.search->chances();
    record.is_alone = has_only_shared_faults(system);
    record.has_aws = system.aws && !system.aws->faults.empty();
    if (test.check && !orders.keeps_power) {
      power_loss_.emplace(deployment, machine_, chances, test.program.working_directory,
                          orders.syncs);
    }
    if (orders.survey) {
      survey_.emplace(*orders.survey, test.program, machine_.disk(),
                      std::bind_front(&CommandRun::is_users, this), system.has_fault(kPreemption));
    }
    if (!system.has_fault(kPreemption)) return;
    if (orders.preempts_by_rate) {
      preemption_rate_ = falling_preemption_rate(context_);
    } else {
      const auto is_subject = [this](const packaged::WatchedThread& thread) {
        return thread.program == "command" && is_users(thread);
      };
      races_.emplace(context_, chances,
                     PlaceScope{is_subject, std::bind_front(&CommandRun::may_race, this)},
                     orders.threads, record.threads);
    }
  }

  void prepare(const sim::Machine& machine, packaged::Program& /*program*/) override {
    if (&machine != &machine_) return;
    if (watch_) packaged::watch_places(machine, watch_->tests);
    packaged::watch_places(machine, self_timing_);
    packaged::keep_stacks_of_panics(machine, panic_stacks_);
    if (races_) races_->watch(machine);
    if (survey_) packaged::watch_places(machine, *survey_);
  }

  void on_storm() override {
    if (is_running_ && record_.is_alone)
      hang_watch_.look(is_overdue(), [running = running_] { running->cancel(); });
    if (is_running_ && power_loss_) power_loss_->on_time_passing();
    if (!watch_) draw_time_of_day();
    if (!is_running_ && !is_over_) start_command();
  }

  bool needs_more_storm() override { return is_running_; }

  std::string last_lines() const override {
    return watch_ ? watch_->last_lines.show("the command") : "";
  }

  void on_healed() override {
    if (!machine_.is_running()) machine_.restart();  // The nemesis restarts only its own machines.
  }

  void on_end() override {
    if (!is_running_ && !is_over_) start_command();  // The storm has ended every try.
    if (!wait_for_exit() || !test_.check) return;
    if (power_loss_ && !power_loss_->strike_if_postponed()) return;
    if (!machine_.is_running()) machine_.restart();
    start_the_check();
    (void)wait_for_exit();
  }

 private:
  // Waiting is cheap, and gets the whole timeout. But a test that polls would take minutes of real
  // time for that. Tests often wait for a minute before they give up by themselves.
  bool is_overdue() {
    constexpr Duration kLeastPatience = std::chrono::seconds(70);
    constexpr std::uint64_t kLeastCalls = 200'000;
    constexpr int kBaselines = 10;
    const sim::TrueTime now = context_.world.now();
    if (std::exchange(watch_->has_progressed, false)) progress_ = {now, watch_->calls};
    return !test_.has_own_timeout && orders_.usual_calls > 0 &&
           now - progress_.first > kLeastPatience + kBaselines * orders_.usual_length &&
           watch_->calls - progress_.second > kLeastCalls + kBaselines * orders_.usual_calls;
  }

  bool is_users(const packaged::WatchedThread& thread) const {
    return watch_ &&
           !watch_->processes.is_tool(thread.process.executable, thread.process.command_line);
  }

  // The user's own processes may share memory. Installed programs meet only in system calls.
  bool may_race(const packaged::WatchedThread& thread) const {
    const std::string_view path = thread.process.executable;
    const bool has_siblings = thread.threads_of_process > 1;
    const bool is_installed = path.starts_with("/usr/") || path.starts_with("/bin/");
    if (!watch_ || thread.program != "command" || (is_installed && !has_siblings)) return false;
    const CommandProcesses::Known& process = watch_->processes.meet(thread.process);
    return !process.is_tool &&
           (has_siblings || thread.processes_of_machine > 1 + process.waiting_ancestors);
  }

  // A world begins at midnight. A test that starts a little earlier sees the second and the date
  // change, and on New Year's Eve the month and the year.
  void draw_time_of_day() {
    namespace chrono = std::chrono;
    const System& system = deployment_.system();
    if (!system.has_fault("bad_clocks") || !system.host(test_.machine).has_faults) return;
    sim::ChoiceStream& stream = context_.choices.stream(stream_name(sim::StreamKind::midnight));
    constexpr std::uint64_t kDoublings = 12;  // Up to 4 s.
    const std::uint64_t doublings = stream.rarely(500'000, kDoublings + 1);
    if (doublings == 0) return;
    chrono::milliseconds offset(-1 - static_cast<std::int64_t>(stream.choose(1U << doublings)));
    // The clock of the simulated AWS would stay behind.
    if (orders_.may_skip_to_new_year && !system.aws) {
      const chrono::sys_days today(chrono::floor<chrono::days>(
          chrono::milliseconds(context_.world.options().wall_epoch_ms)));
      const chrono::year year = chrono::year_month_day(today - chrono::days(1)).year();
      offset += chrono::sys_days((year + chrono::years(1)) / 1 / 1) - today;
    }
    machine_.clock().set_wall_offset(offset.count() - context_.world.now().ns / 1'000'000);
  }

  // A program that goes on at once has not waited for its request, which may well be its bug.
  bool is_waiting_for_aws() const {
    constexpr std::int64_t kShortestLimitNs = 100'000'000;
    const std::optional<std::int64_t>& since = record_.requests.unanswered_since_ns;
    return since && context_.world.now().ns - *since >= kShortestLimitNs;
  }

  void start_command() {
    watch_ = tries_.emplace_back(std::make_shared<CommandWatch>(test_, machine_.disk()));
    watch_->keeps_output = test_.check.has_value();
    watch_->is_waiting = std::bind_front(&CommandRun::is_waiting_for_aws, this);
    if (power_loss_) watch_->power_loss = &*power_loss_;
    if (races_) watch_->races = &*races_;
    if (survey_) watch_->survey = &*survey_;
    watch_->requests = &record_.requests;
    watch_->starts = &orders_.threads.known.starts;
    if (orders_.on_test && deployment_.system().search->chances().is_baseline()) {
      watch_->after_output = std::bind_front(&CommandRun::name_running_test, this);
      if (survey_) survey_->on_output_of_program = watch_->after_output;
    }
    if (orders_.is_void) {
      watch_->on_call = [this] {
        if (orders_.is_void(watch_->processes)) context_.fail("baseline", "it must be repeated");
      };
    }
    Command command = command_for(test_.program, "command", &CommandRun::command_ended);
    command.program.observer = watch_;
    command.program.preemptions_per_million = preemption_rate_;
    started_at_ = context_.world.now();
    running_ = deployment_.start(test_.machine, std::move(command));
  }

  // If several tests are under way, it stays with one until that ends.
  void name_running_test() {
    std::vector<TestResults::Test> tests = watch_->output.running();
    if (survey_) std::ranges::move(survey_->running_tests(), std::back_inserter(tests));
    const auto name_of = [](const TestResults::Test& test) {
      return fmt::format("{}:{}", test.format, test.short_name);
    };
    if (std::ranges::count(tests, running_test_, name_of) > 0) return;
    running_test_ = tests.empty() ? "" : name_of(tests.front());
    orders_.on_test(running_test_);
  }

  // The check must know what the command had promised when the power failed.
  void start_the_check() {
    Command command = command_for(*test_.check, "check", &CommandRun::check_ended);
    command.program.observer = check_watch_;
    command.program.input = watch_->printed;
    command.program.environment["KEELSON_FINISHED"] = has_finished_ ? "1" : "0";
    (void)deployment_.start(test_.machine, std::move(command));
  }

  Command command_for(packaged::Program program, const char* name,
                      void (CommandRun::*ended)(const CommandResult&)) {
    is_running_ = true;
    program.name = name;
    panic_stacks_.clear();
    return {.program = std::move(program),
            .timeout = test_.timeout,
            .on_end =
                [this, ended](CommandResult result) {
                  is_running_ = false;
                  hang_ = hang_watch_.take();
                  if (hang_) result.end = CommandResult::End::timed_out;
                  if (result.exit_code != 0 && test_.exit_code_of_failure != 0)
                    result.exit_code = test_.exit_code_of_failure;
                  (this->*ended)(result);
                },
            .before_timeout = [this] { hang_watch_.explain(); }};
  }

  void command_ended(const CommandResult& result) {
    const bool has_verdict =
        result.end == CommandResult::End::exited || result.end == CommandResult::End::timed_out;
    if (has_verdict) {
      complete_record();
      record_.all_failures = take_verdict(
          {.promise = scenarios::promise::kCommand,
           .result = result,
           .last_crash = watch_->last_crash,
           .tests = record_.tests,
           .was_waiting = is_waiting_for_aws(),
           .is_silent_since_reset = is_silent_since_reset(deployment_, test_.machine, started_at_),
           .deaths = watch_->tests.deaths()});
    }
    has_finished_ = result.succeeded();
    if (has_verdict && power_loss_ && !context_.report.failed()) power_loss_->on_exit();
    // Without a check, a command that a fault has ended is tried again.
    is_over_ = has_verdict || test_.check;
    if (is_over_) deployment_.end_storm();
  }

  void complete_record() {
    constexpr std::uint64_t kMaxXmlBytes = std::uint64_t{64} << 20;
    watch_->output.set_filtered_files(watch_->processes.filtered_files_of_node());
    for (const std::string& path : watch_->xml_files) {
      const sim::FileBytes* const file = machine_.disk().visible_file(path.substr(1));
      if (file != nullptr)
        watch_->output.add_file(file->read(0, std::min(file->size(), kMaxXmlBytes)));
    }
    if (survey_) record_.survey = survey_->finish();
    record_.has_ended = true;
    record_.system_calls = watch_->calls;
    record_.length = context_.world.now() - started_at_;
    record_.calls_of_baseline = orders_.threads.known.calls;
    record_.tests = watch_->output.finish();
    record_.processes = watch_->processes.count();
    record_.tool_processes = watch_->processes.tools();
    record_.has_launcher = watch_->processes.only_waits(test_.program.path, "");
    record_.has_changed_files = power_loss_ && power_loss_->has_changed_files();
    record_.seems_to_buffer = watch_->writes == 1 && std::ranges::count(watch_->printed, '\n') > 1;
  }

  void check_ended(const CommandResult& result) {
    Ending ending{.promise = scenarios::promise::kCheck,
                  .result = result,
                  .last_crash = check_watch_->last_crash};
    if (power_loss_ && !power_loss_->moment().empty()) {
      ending.prelude = fmt::format("the power failed {}, and then ", power_loss_->moment());
      ending.losses = record_.losses = power_loss_->losses();
    } else {
      ending.prelude = record_.has_ended ? "even without a power loss, "
                                         : "a fault ended the command, and then ";
    }
    take_verdict(ending);
  }

  AllFailures take_verdict(Ending ending) {
    ending.hang = hang_.value_or(Hang{.threads = explain_panic(panic_stacks_)});
    AllFailures all = report_ending(context_, test_, ending, orders_.earlier, record_);
    if (races_ && context_.report.failed()) races_->explain_failure();
    return all;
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
  RunOrders& orders_;
  RunRecord& record_;
  sim::Machine& machine_;
  HangWatch hang_watch_;
  SelfTiming self_timing_;
  std::optional<PowerLoss> power_loss_;
  std::optional<RaceSearch> races_;
  std::optional<TestSurvey> survey_;
  std::shared_ptr<RunningCommand> running_;  // The last try of the command.
  std::optional<Hang> hang_;                 // It is set if the last command or check has hung.
  sim::TrueTime started_at_;
  std::string panic_stacks_;
  std::string running_test_;
  std::function<std::uint32_t()> preemption_rate_;
  std::vector<std::shared_ptr<CommandWatch>> tries_;  // The kernel may still know each.
  std::shared_ptr<CommandWatch> watch_;               // Null until the command starts.
  std::pair<sim::TrueTime, std::uint64_t> progress_;  // The last was then, after so many calls.
  const std::shared_ptr<LastCrash> check_watch_ = std::make_shared<LastCrash>();
  bool is_running_ = false;    // The command or the check runs now.
  bool is_over_ = false;       // The command will not start again.
  bool has_finished_ = false;  // The command has exited with 0.
};

}  // namespace

std::unique_ptr<Extension> make_command_run(Deployment& deployment, const TestedCommand& test,
                                            RunOrders& orders, RunRecord& record) {
  return std::make_unique<CommandRun>(deployment, test, orders, record);
}

}  // namespace keelson::programs
