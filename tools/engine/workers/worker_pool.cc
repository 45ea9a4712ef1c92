#include "tools/engine/workers/worker_pool.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <utility>

#include "core/base/check.h"
#include "scenarios/base/promise_table.h"
#include "tools/engine/subprocess.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/test_worker.h"
#include "tools/engine/workers/time_limit.h"
#include "tools/engine/workers/worker.h"

namespace keelson::simulate {

namespace {

// A run that is killed this often probably causes that itself, as by using up all memory.
constexpr int kTriesOfKilledRun = 5;

bool was_killed_from_outside(int status) {
  constexpr int kSignals[] = {SIGKILL, SIGTERM, SIGINT, SIGHUP, SIGQUIT};
  return WIFSIGNALED(status) && std::ranges::count(kSignals, WTERMSIG(status)) > 0;
}

}  // namespace

WorkerPool::WorkerPool(std::size_t size, std::string program)
    : program_(std::move(program)), workers_(size) {}

WorkerPool::WorkerPool(std::size_t size, const Policy& policy, std::string program)
    : program_(std::move(program)), policy_(policy), workers_(size) {}

WorkerPool::~WorkerPool() {
  for (Worker& worker : workers_) end(worker);
}

void WorkerPool::spawn(Worker& worker) {
  std::signal(SIGPIPE, SIG_IGN);  // A worker that died shows by the end of its output.
  int input[2];
  int output[2];
  CHECK(pipe2(input, O_CLOEXEC) == 0);
  CHECK(pipe2(output, O_CLOEXEC) == 0);
  // A new program image: address space layout is drawn anew for each worker.
  // Under an emulator this program cannot start itself, so a script may stand in for it.
  const char* const stand_in = std::getenv("KEELSON_SIM_WORKER");
  const std::string path = stand_in != nullptr ? stand_in : file_to_start(program_);
  const ScenarioSpec& scenario = worker.job.scenario;
  worker.pid = scenario.program.empty()
                   ? start_child(path, {this_program().called_as, "worker"}, input[0], output[1])
                   : start_test_worker(program_in_build(program_, scenario.program),
                                       scenario.source, input[0], output[1]);
  CHECK(worker.pid > 0);
  close(input[0]);
  close(output[1]);
  worker.to = input[1];
  worker.from = output[0];
}

void WorkerPool::fork_for_job(Worker& worker) {
  int output[2];
  CHECK(pipe2(output, O_CLOEXEC) == 0);
  worker.pid = fork_child(worker.job.may_print);
  if (worker.pid == 0) {
    close(output[0]);  // Otherwise an abandoned run could wait for ever to write its outcome.
    answer_job(worker.job, output[1], nullptr);
    std::_Exit(0);
  }
  close(output[1]);
  worker.from = output[0];
}

void WorkerPool::end(Worker& worker) {
  if (worker.pid < 0) return;
  if (worker.to >= 0) close(worker.to);
  close(worker.from);
  const std::optional<ForkedRuns>& forks = this_program().forks;
  if (worker.busy && !(forks && forks->must_finish())) kill(worker.pid, SIGKILL);
  waitpid(worker.pid, nullptr, 0);
  worker = {};
}

void WorkerPool::begin(std::size_t index, Job job) {
  Worker& worker = workers_.at(index);
  CHECK(!worker.busy);
  // The worker of a test program runs only one test.
  const ScenarioSpec& last = worker.job.scenario;
  if (last != job.scenario && !(last.program.empty() && job.scenario.program.empty())) end(worker);
  worker.job = std::move(job);
  if (policy_) worker.job.policy = *policy_;
  worker.busy = true;
  worker.tries = 1;
  if (this_program().forks) return fork_for_job(worker);
  if (worker.pid < 0) spawn(worker);
  // A worker that cannot be written to has died, and wait() will find out.
  write_to_pipe(worker.to, to_json_line(worker.job) + "\n");
}

// Returns false if the job has had all its tries.
bool WorkerPool::repeat(std::size_t index, const Worker& lost) {
  if (lost.tries == kTriesOfKilledRun) return false;
  begin(index, lost.job);
  workers_[index].tries = lost.tries + 1;
  return true;
}

void WorkerPool::abandon(std::size_t index) {
  end(workers_.at(index));
}

bool WorkerPool::wait(int timeout_ms,
                      const std::function<void(std::size_t worker, Outcome)>& done) {
  std::vector<pollfd> descriptors;
  std::vector<std::size_t> indexes;
  for (std::size_t i = 0; i < workers_.size(); ++i) {
    if (!workers_[i].busy) continue;
    descriptors.push_back({.fd = workers_[i].from, .events = POLLIN, .revents = 0});
    indexes.push_back(i);
  }
  if (is_time_up()) {
    for (const std::size_t index : indexes) {
      const Job job = workers_[index].job;
      abandon(index);
      done(index, {.scenario = job.scenario, .seed = job.seed, .is_cut_off = true});
    }
    return true;
  }
  timeout_ms = static_cast<int>(std::min<std::int64_t>(timeout_ms, time_left_ms()));
  if (poll(descriptors.data(), descriptors.size(), timeout_ms) <= 0) return false;
  for (std::size_t i = 0; i < descriptors.size(); ++i) {
    if (descriptors[i].revents != 0) read_from(indexes[i], done);
  }
  return true;
}

void WorkerPool::read_from(std::size_t index,
                           const std::function<void(std::size_t, Outcome)>& done) {
  Worker& worker = workers_[index];
  char chunk[65536];
  const ssize_t count = read(worker.from, chunk, sizeof chunk);
  if (count > 0) {
    worker.received.append(chunk, static_cast<std::size_t>(count));
    const std::size_t end_of_line = worker.received.find('\n', worker.received.size() - count);
    if (end_of_line == std::string::npos) return;
    auto outcome = outcome_from_json(worker.received.substr(0, end_of_line));
    worker.received.erase(0, end_of_line + 1);
    CHECK(outcome.has_value());
    outcome->scenario = worker.job.scenario;
    worker.busy = false;
    if (outcome->is_last) {
      const Worker ended = worker;
      end(worker);
      // The simulator gives up if one of the tested programs is killed under it.
      const auto& failure = outcome->failure;
      if (failure && failure->oracle == scenarios::kSimulatorFault && repeat(index, ended)) return;
    }
    done(index, *std::move(outcome));
    return;
  }
  int status = 0;
  if (worker.to >= 0) close(worker.to);
  close(worker.from);
  waitpid(worker.pid, &status, 0);
  Outcome died{.scenario = worker.job.scenario, .seed = worker.job.seed, .failure = {}};
  const std::string how = WIFSIGNALED(status)
                              ? fmt::format("signal {}", WTERMSIG(status))
                              : fmt::format("exit status {}", WEXITSTATUS(status));
  died.failure = scenarios::Failure{.oracle = scenarios::promise::kProcess,
                                    .message = "the run ended its process: " + how,
                                    .fingerprint = "process/" + how};
  if (!died.scenario.program.empty() && !this_program().forks)
    explain_end_of_test_worker(status, died);
  const Worker lost = std::exchange(worker, {});
  // The programs of a scenario file cannot reach their worker, so its end is never their doing.
  const bool is_of_file = died.scenario.is_described();
  const bool was_killed = was_killed_from_outside(status);
  if ((was_killed || is_of_file) && repeat(index, lost)) return;
  if (was_killed) {
    add_to_message(*died.failure,
                   fmt::format(", in each of {} tries; is memory short?", lost.tries));
    if (is_of_file) died.failure->oracle = scenarios::kSimulatorFault;
  }
  done(index, std::move(died));
}

}  // namespace keelson::simulate
