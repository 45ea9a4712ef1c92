// Tested by tests/tools/server/cores_test.cc and tests/real/cluster/cores_test.py.
#include "tools/server/cores.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <thread>
#include <utility>

#include "core/raft/types.h"
#include "net/signals_held.h"

namespace keelson::server {

std::string directory_of_core(const std::string& data_directory, std::size_t core) {
  return core == 0 ? data_directory : fmt::format("{}/core-{}", data_directory, core);
}

Result<void> check_no_core_is_missing(const std::string& data_directory, const std::string& machine,
                                      std::size_t cores) {
  for (std::size_t core = kCoresMax - 1; core >= cores; --core) {
    const std::string directory = directory_of_core(data_directory, core);
    std::error_code unreadable;
    if (!std::filesystem::exists(directory + "/IDENTITY", unreadable)) continue;
    return Error{
        ErrorCode::invalid_argument,
        fmt::format("--cores: must be at least {0}, because {1} has the data of {2}.{3}. "
                    "To use fewer cores, first run `keelsonctl growth leave {2}.{3}`, wait "
                    "until it has left, and remove that directory",
                    core + 1, directory, machine, core)};
  }
  return {};
}

Cores::Cores(std::size_t count) : ports_(count), stages_(count) {
  for (auto& stage : stages_) stage = Stage::idle;
}

std::size_t Cores::add(Member member) {
  members_.push_back(std::move(member));
  return members_.size() - 1;
}

void Cores::stop_all() {
  for (const Member& member : members_) member.reactor->post(member.stop);
}

void Cores::reload_all() {
  for (const Member& member : members_) member.reactor->post(member.reload);
}

void Cores::meet(std::size_t core, Stage stage, Env& env, Deadline deadline) {
  enter(core, stage);
  const auto is_behind = [stage](const std::atomic<Stage>& other) { return other < stage; };
  while (std::any_of(stages_.begin(), stages_.end(), is_behind) && env.clock.now() < deadline.at) {
    env.scheduler.sleep_for(std::chrono::milliseconds(1));
  }
}

Result<void> run_on_threads(std::size_t count,
                            const std::function<Result<void>(std::size_t)>& body) {
  std::vector<Result<void>> results(count);
  std::vector<std::jthread> threads;
  for (std::size_t core = 1; core < count; ++core) {
    const SignalsHeld held;
    threads.emplace_back([&, core] { results[core] = body(core); });
  }
  results.front() = body(0);
  threads.clear();
  for (Result<void>& result : results) TRY(std::move(result));
  return {};
}

}  // namespace keelson::server
