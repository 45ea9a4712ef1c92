// `keelson-sim cause`: when a failure became inevitable.
#include <fmt/format.h>
#include <unistd.h>

#include <boost/json.hpp>
#include <memory>

#include "tools/common/files.h"
#include "tools/engine/reports/summary.h"
#include "tools/engine/reruns/inevitability.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/simulate/command.h"

namespace keelson::simulate {

namespace {

constexpr std::size_t kChoicesOfCauseShown = 12;
constexpr double kBarWidth = 40;

struct CauseOptions : StudyOptions {
  std::uint64_t runs = 40;
};

void print_curve_json(const std::vector<CurvePoint>& curve) {
  boost::json::array array;
  for (const CurvePoint& point : curve) {
    array.push_back(boost::json::object{{"virtual_ns", point.virtual_ns},
                                        {"probability", point.probability()},
                                        {"runs", point.runs}});
  }
  fmt::print("{}\n", boost::json::serialize(array));
}

void print_curve(const Outcome& failing, const std::vector<CurvePoint>& curve) {
  fmt::print(
      "'{}' at {:.6f} s: {}\nof the runs whose choices are kept up to here, and drawn anew "
      "from there on, so many fail in the same way:\n",
      failing.failure->oracle, seconds_number(failing.failure->at.ns), failing.failure->message);
  for (const CurvePoint& point : curve) {
    const auto filled = static_cast<std::size_t>(point.probability() * kBarWidth + 0.5);
    fmt::print("  {:>10.6f} s {:>5.1f} % |{:<40}| of {} runs\n", seconds_number(point.virtual_ns),
               100 * point.probability(), std::string(filled, '#'), point.runs);
  }
}

// Names the steepest rise, and what was drawn there.
void print_rise(const Outcome& failing, const std::vector<CurvePoint>& curve) {
  const std::size_t rise = steepest_rise(curve);
  const CurvePoint& before = curve[rise];
  const CurvePoint& after = curve[rise + 1];
  fmt::print("steepest rise: from {:.1f} % to {:.1f} % by what was drawn from {:.6f} s to {:.6f} s"
             "\n",
             100 * before.probability(), 100 * after.probability(),
             seconds_number(before.virtual_ns), seconds_number(after.virtual_ns - 1));
  std::size_t count = 0;
  for (const auto& [stream, choice, at] : failing.choices) {
    if (at.ns < before.virtual_ns || at.ns >= after.virtual_ns) continue;
    if (++count <= kChoicesOfCauseShown) {
      fmt::print("  [{:>10.6f}s] {} {} {}\n", seconds_number(at.ns),
                 secrets_of(failing.scenario).masked(stream), choice.nth, choice.value);
    }
  }
  if (count > kChoicesOfCauseShown) {
    fmt::print("  ... and {} more choices\n", count - kChoicesOfCauseShown);
  }
}

Result<int> find_cause(const CauseOptions& options, const ScenarioFlags& flags) {
  TRY(const Job job, find_run(options.what, options.seed, flags));
  TRY(check_flags({{"--program", files::check_executable(options.program)}}));
  WorkerPool pool(options.workers, flags.policy, options.program);
  const Outcome failing = run_one(pool, job);
  if (!failing.failure) return usage("this run holds: name a run that fails");
  if (failing.choices.empty()) return usage("this run fails without any random choice");
  const bool shows = isatty(STDERR_FILENO) == 1;
  const CurveOptions limits{.runs = options.runs,
                            .budget_ms = options.budget.count()};
  const auto curve = inevitability(pool, failing, limits, [shows](std::uint64_t runs) {
    if (shows) fmt::print(stderr, "\r\033[K{} runs", runs);
  });
  if (shows) fmt::print(stderr, "\r\033[K");
  if (options.json) {
    print_curve_json(curve);
  } else {
    print_curve(failing, curve);
    print_rise(failing, curve);
  }
  return static_cast<int>(ExitCode::held);
}

}  // namespace

void add_cause(cli::Command& app, Command& chosen, ScenarioFlags& flags) {
  const auto options = std::make_shared<CauseOptions>();
  cli::Command command = app.add_command("cause", "Find when a run's failure became inevitable");
  add_study_flags(command, flags, *options);
  command.add("--runs N", options->runs, "Number of runs from each point in time")
      .range(1, 1'000'000);
  command.add_switch("--json", options->json,
                     "Print a JSON array of {virtual_ns, probability, runs}");
  command.on_chosen(
      [&, options] { chosen = [&, options] { return find_cause(*options, flags); }; });
}

}  // namespace keelson::simulate
