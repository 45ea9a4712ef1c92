// Tested by tests/real/server/recorder_test.py.
#include "tools/tester/replay_recording.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdlib>
#include <iostream>

#include "admin/run_node.h"
#include "admin/static_bundle.h"
#include "net/tls/tls_chance.h"
#include "scenarios/base/promise_table.h"
#include "sim/tripwire/tripwire.h"
#include "tools/common/build_id.h"
#include "tools/engine/crashes/crashes.h"
#include "tools/server/launch.h"
#include "tools/simulate/command.h"

namespace keelson::simulate {

namespace {

using Report = recorder::Replay::Report;

// The node ends the process here as it did there, or only here: the trace and the recorded log say.
void report_end(const recorder::Replay& replay, const std::string& how) {
  fmt::print("{}: {}\n", replay.where(), how);
  std::fflush(stdout);
}

void report_check(void* context, std::string_view expression, const char* file, int line) {
  const sim::TripwireLifted lifted;
  report_end(*static_cast<const recorder::Replay*>(context),
             fmt::format("{}:{}: CHECK failed: {}", file, line, expression));
  std::_Exit(1);
}

Report run(recorder::Replay& replay, const NodeConfig& config, recorder::Replay::Trace trace,
           const WatchNode& watch) {
  std::optional<admin::StaticBundle> console;
  if (auto files = admin::console_files(); !files.empty()) console.emplace(std::move(files));
  Node* serving = nullptr;
  Node* watched = nullptr;
  Env* env_of_node = nullptr;
  const auto node = [&](Env& env) {
    env_of_node = &env;
    const TlsChance chance(env.random);
    (void)run_node(env, config,
                   {.on_started = [&](Node& started) { serving = watched = &started; },
                    .on_drained = [&] { watched = nullptr; },
                    .console = console ? &*console : nullptr});
    serving = nullptr;
  };
  const auto on_told = [&](BytesView launch) {
    if (serving == nullptr) return;
    const auto renewed = [launch] {
      const sim::TripwireLifted lifted;
      return server::config_of_launch(launch);
    }();
    server::renew(*serving, env_of_node->log, renewed);
  };
  if (watch) {
    trace = [&, also = std::move(trace)](const std::string& line) {
      if (also) also(line);
      if (watched != nullptr) watch(*watched, replay.elapsed());
    };
  }
  set_check_handler(report_check, &replay);
  const CrashReports reports([&](const Crash& crash) {
    report_end(replay, crash.oracle == scenarios::promise::kTripwire
                           ? crash.kind + " was called outside the recorded environment"
                           : crash.message);
  });
  // OpenSSL asks for the time of its sessions, which nobody is told.
  std::optional<sim::TripwireArmed> armed;
  if (config.peer_tls.empty() && config.admin_keys.tls.empty() && config.tls.empty()) {
    armed.emplace();
  }
  Report report = replay.run(node, on_told, std::move(trace));
  set_check_handler(nullptr, nullptr);
  return report;
}

}  // namespace

Result<PlayedNode> play(const std::string& file, recorder::Replay::Trace trace,
                        const WatchNode& watch) {
  TRY(const auto replay, recorder::Replay::open(file));
  if (replay->build() != build_id()) {
    return bad_input(
        fmt::format("{} was recorded by build {}, and this is build {}: take the "
                    "keelson-sim that was built with that server",
                    file, replay->build(), build_id()));
  }
  TRY(const NodeConfig config, server::config_of_launch(replay->about()));
  const Report report = run(*replay, config, std::move(trace), watch);
  return PlayedNode{.config = config, .report = report, .where = replay->where()};
}

std::optional<int> replay_recording(const std::string& file, const std::string& trace) {
  if (!recorder::is_recording(file)) return std::nullopt;
  recorder::Replay::Trace write;
  if (!trace.empty()) {
    auto opened = open_trace(trace);
    if (!opened) return usage(opened.error().message);
    write = [out = std::shared_ptr(*std::move(opened))](const std::string& line) {
      *out << line << '\n';
    };
  }

  const auto begin = std::chrono::steady_clock::now();
  const auto played = play(file, std::move(write));
  if (!played) return usage(played.error().message);
  const Report& report = played->report;
  const std::chrono::duration<double> wall = std::chrono::steady_clock::now() - begin;
  const std::chrono::duration<double> span = report.span;
  fmt::print("{}: {} turns, {} calls, digest {:016x}, {:.3f} s in {:.3f} s, {:.1f} times as fast\n",
             file, report.turns, report.calls, report.digest, span.count(), wall.count(),
             span.count() / wall.count());
  if (report.parting) {
    fmt::print("{}: {}\n", played->where, *report.parting);
    return 3;
  }
  fmt::print("every call was as recorded, until {}\n", report.end);
  return 0;
}

}  // namespace keelson::simulate
