// Starts programs: boot() and run() of program.h.
// Tested by tests/sim/kernel/program_test.cc and tests/scenarios/compose/test_processes.py.
#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/calls/peer_errors.h"
#include "sim/kernel/channel.h"
#include "sim/kernel/container.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/descriptors/output.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/files/mappings.h"
#include "sim/kernel/processes/exec.h"
#include "sim/kernel/processes/users.h"
#include "sim/kernel/program.h"
#include "sim/machine.h"
#include "sim/tripwire/simulated_linux.h"
#include "sim/world.h"

void keelson::sim::simulated_linux_is_linked() {}

namespace keelson::packaged {

namespace {

// Starts and stops a program of a container as its Role demands.

// Sets up the first process of a program, which has its user, as a container engine does.
void enter_container(Process& process, const Container& container) {
  // The engine is outside the container's namespace of process ids.
  if (container.role != Role::entrypoint_under_init) process.parent = 0;
  // The first execve() takes them from a user who is not root, unless the file has them.
  Capabilities& has = process.credentials.capabilities;
  has.permitted = has.bounding = container.capabilities & Capabilities::kAll;
  has.effective &= has.permitted;
  process.gains_no_privileges = container.gains_no_privileges;
}

// The machine is shutting down: runs the `pre_stop` hooks, and sends the stop signal. Suspends.
void stop_job(Kernel& kernel, const Job& job) {
  siginfo_t about = {};
  about.si_signo = SIGTERM;
  if (const Container* const container = job.program.container.get()) {
    if (container->role == Role::post_start || container->role == Role::pre_stop) return;
    about.si_signo = container->stop_signal;
    for (const Hook& hook : container->pre_stop) {
      if (container->role == Role::command) break;
      const posix::Exit exit =
          run(kernel.env, kernel.machine, program_of_hook(job.program, hook, Role::pre_stop));
      if (exit.status == 0) continue;
      kernel.env.log.event("kernel", fmt::format("the pre_stop hook {} exited with code {}",
                                                 hook.command.front(), exit.status));
    }
  }
  if (Process* const first = kernel.find_process(job.first_process)) first->signal(about);
}

// The first process of the job has ended, and has left this one running. It is killed, unless a
// `post_start` hook that succeeded has started it. The observer is not told after a hook that
// failed.
void deal_with_leftover(Process& process) {
  const Job& job = process.job;
  const bool is_hook = job.program.container && job.program.container->role == Role::post_start;
  if (!is_hook || job.exit.status == 0) job.observer.on_background();
  if (!is_hook || job.exit.status != 0) process.end(SIGKILL);
}

constexpr int kNotStarted = 127;  // As a shell has it.
constexpr const char* kDefaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

// Standard input that stays open and never has a byte.
class SilentInput final : public Description {
 public:
  using Description::Description;
  Outcome read(Thread&, std::span<char>) override { return -EAGAIN; }
  std::uint32_t ready() const override { return 0; }
  std::string name() const override { return "/dev/pts/0"; }
};

std::shared_ptr<Description> input_of(Kernel& kernel, const Program& program) {
  if (program.container && program.container->keeps_input_open) {
    return std::make_shared<SilentInput>(kernel);
  }
  return kernel.files().make_memory_file("input", program.input.size(), program.input);
}

std::vector<std::weak_ptr<Kernel>>& running_kernels() {
  static std::vector<std::weak_ptr<Kernel>> running;
  std::erase_if(running, [](const auto& each) { return each.expired(); });
  return running;
}

std::shared_ptr<Kernel> kernel_for(Env& env, sim::Machine& machine, const Program& program) {
  std::vector<std::weak_ptr<Kernel>>& running = running_kernels();
  for (const auto& each : running) {
    std::shared_ptr<Kernel> kernel = each.lock();
    if (&kernel->env == &env && kernel->root == program.root) return kernel;
  }
  auto kernel = std::make_shared<Kernel>(env, machine, program);
  running.push_back(kernel);
  return kernel;
}

Command command_of(const Program& program, const User& user) {
  Command command{.path = program.path, .arguments = program.arguments};
  command.arguments.insert(command.arguments.begin(), program.path);
  std::map<std::string, std::string> environment = program.environment;
  environment.emplace("PATH", kDefaultPath);
  environment.emplace("HOME", user.home);
  for (const auto& [name, value] : environment) {
    command.environment.push_back(fmt::format("{}={}", name, value));
  }
  return command;
}

// Looks for a name without a slash in PATH, as execvp() does.
Outcome execute_from_path(Thread& thread, const Program& program, Command command,
                          std::string& missing) {
  if (program.path.contains('/')) return execute(thread, std::move(command), missing);
  const auto given = program.environment.find("PATH");
  const std::string folders = given != program.environment.end() ? given->second : kDefaultPath;
  Outcome outcome = -ENOENT;
  for (std::size_t begin = 0; begin < folders.size();) {
    const std::size_t end = std::min(folders.find(':', begin), folders.size());
    command.path = folders.substr(begin, end - begin) + "/" + program.path;
    const Outcome executed = execute(thread, command, missing);
    if (executed != -ENOENT && executed != -ENOTDIR && executed != -EACCES) return executed;
    if (executed == -EACCES) outcome = executed;
    begin = end + 1;
  }
  return outcome;
}

// Returns the group that does not exist, if there is one.
std::optional<std::string> add_extra_groups(Kernel& kernel, const Program& program, User& user) {
  if (!program.container) return std::nullopt;
  for (const std::string& name : program.container->extra_groups) {
    const std::optional<unsigned> group = find_group(kernel.files(), name);
    if (!group) return name;
    user.credentials.groups.push_back(*group);
  }
  return std::nullopt;
}

// The first step of the first thread, whose real process is still empty.
void start(Thread& thread, const User& user, int& start_error) {
  Process& process = thread.process;
  const Program& program = process.job.program;
  const auto give_up = [&](const std::string& what, Outcome error) {
    start_error = static_cast<int>(-error);
    process.end_here(kNotStarted << 8, fmt::format("{}: {}", what, std::strerror(start_error)));
  };
  if (const Outcome entered = thread.kernel.files().enter(process, program); entered < 0) {
    give_up(fmt::format("{} cannot be the working directory", program.working_directory), entered);
  }
  std::string missing;
  const Outcome executed = execute_from_path(thread, program, command_of(program, user), missing);
  if (executed < 0) {
    give_up(fmt::format("{} cannot be started{}{}", program.path,
                        missing.empty() ? "" : " without ", missing),
            executed);
  }
}

// Removes the processes of a job, also when the machine loses power.
class JobScope {
 public:
  JobScope(Kernel& kernel, const Job& job) : kernel_(kernel), job_(job) {}
  ~JobScope() { kernel_.forget(job_); }
  JobScope(const JobScope&) = delete;
  JobScope& operator=(const JobScope&) = delete;

 private:
  Kernel& kernel_;
  const Job& job_;
};

void wait_for_end(Kernel& kernel, Job& job) {
  TaskGroup stopper(kernel.env.scheduler);
  stopper.spawn("stop", [&] {
    (void)kernel.env.stop_requested.wait(Deadline::never());
    stop_job(kernel, job);
  });
  if (job.program.kill != nullptr) {
    stopper.spawn("kill", [&] {
      (void)job.program.kill->wait(Deadline::never());
      Process* const first = kernel.find_process(job.first_process);
      if (first != nullptr && !first->has_ended()) first->end(SIGKILL);
    });
  }
  (void)job.ended.wait(Deadline::never());
  // A container's process 1 need not reap the orphans that it gets.
  const auto is_left = [&](const auto& each) {
    return &each.second->job == &job && !each.second->has_ended();
  };
  for (const auto& each : kernel.processes()) {
    if (is_left(each)) deal_with_leftover(*each.second);
  }
  while (std::ranges::any_of(kernel.processes(), is_left)) {
    (void)kernel.wait_for_change(Deadline::never());
  }
}

}  // namespace

std::shared_ptr<Kernel> boot(Env& env, sim::Machine& machine, const Program& settings) {
  std::shared_ptr<Kernel> kernel = kernel_for(env, machine, settings);
  if (kernel->files().has_owner()) return kernel;
  if (const std::optional<User> user = find_user(kernel->files(), settings.user)) {
    kernel->files().set_owner(user->credentials);
  }
  return kernel;
}

posix::Exit run(Env& env, sim::Machine& machine, const Program& program) {
  const std::shared_ptr<Kernel> kernel = kernel_for(env, machine, program);
  if (const std::string& error = kernel->files().setup_error(); !error.empty()) {
    return {.status = kNotStarted,
            .why = error,
            .is_disk_fault = kernel->files().has_disk_failed_setup()};
  }
  std::optional<User> user = find_user(kernel->files(), program.user);
  if (!user) return {.status = kNotStarted, .why = "there is no user " + program.user};
  if (const auto missing = add_extra_groups(*kernel, program, *user)) {
    return {.status = kNotStarted, .why = "there is no group " + *missing};
  }
  const std::unique_ptr<Observer> observer = observer_of(program);
  auto tracee = launch(kernel->clocks.file());
  if (!tracee) {
    observer->on_host_trouble();
    observer->on_limit(tracee.error().message);
    return {.status = kNotStarted, .why = tracee.error().message};
  }
  int start_error = 0;
  Job job{.program = program, .observer = *observer, .ended = Event(env.scheduler)};
  const JobScope scope(*kernel, job);
  Process& process = kernel->add_process(job);
  job.first_process = process.id;
  process.credentials = user->credentials;
  if (program.container) enter_container(process, *program.container);
  process.mappings = std::make_shared<Mappings>();
  const auto output = std::make_shared<Output>(*kernel, program, 1);
  const auto errors = std::make_shared<Output>(*kernel, program, 2);
  const auto input = input_of(*kernel, program);
  CHECK(process.descriptors.open(input, false) == 0);
  CHECK(process.descriptors.open(output, false) == 1);
  CHECK(process.descriptors.open(errors, false) == 2);
  process.add_thread(*std::move(tracee), process.id,
                     [&](Thread& thread) { start(thread, *user, start_error); });
  wait_for_end(*kernel, job);
  output->end_line();
  errors->end_line();
  kernel->files().write_back();
  job.exit.is_disk_fault = start_error == EIO;
  job.exit.disk_error_at = job.disk_error_at;
  job.exit.disk_error = job.disk_error;
  note_trouble_at_exit(job, machine.world().now());
  return std::move(job.exit);
}

Kernel* kernel_of(const sim::Machine& machine) {
  for (const auto& each : running_kernels()) {
    if (const auto kernel = each.lock(); &kernel->machine == &machine) return kernel.get();
  }
  return nullptr;
}

Program program_of_hook(const Program& entrypoint, const Hook& hook, Role role) {
  CHECK(entrypoint.container != nullptr && !hook.command.empty());
  CHECK(role == Role::post_start || role == Role::pre_stop);
  Container container = *entrypoint.container;
  container.role = role;
  container.keeps_input_open = false;
  if (hook.is_privileged) container.capabilities = Capabilities::kAll;
  Program program = entrypoint;
  program.container = std::make_shared<const Container>(std::move(container));
  program.name = role == Role::post_start ? "post_start" : "pre_stop";
  program.path = hook.command.front();
  program.arguments.assign(hook.command.begin() + 1, hook.command.end());
  if (!hook.user.empty()) program.user = hook.user;
  if (!hook.working_directory.empty()) program.working_directory = hook.working_directory;
  for (const auto& [name, value] : hook.environment) program.environment[name] = value;
  program.on_background = {};
  return program;
}

}  // namespace keelson::packaged
