// Which run a subcommand is about: a .repro file, or a seed of a scenario.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "core/base/result.h"
#include "sim/shrinking/repro.h"
#include "tools/engine/reruns/ordered_runs.h"
#include "tools/engine/runs/scenario_flags.h"
#include "tools/engine/workers/job.h"

namespace keelson::simulate {

// A test's file of these releases gets this value as its choice of StreamKind::former_rules.
inline constexpr std::uint64_t kTestOf08 = 1;
inline constexpr std::uint64_t kTestOf09 = 2;
inline constexpr std::uint64_t kTestOf010 = 3;
inline constexpr std::uint64_t kTestOf011 = 4;

// The scenario is named as it is found from the working directory, or among the `named` ones.
// Errors: invalid_argument, whose message names the file.
Result<sim::Repro> read_repro(const std::string& path, std::span<const ScenarioSpec> named = {});

// `what` is the name of a scenario if a seed is given, else a file. The outcome is to have the
// choices. Errors: invalid_argument: no such scenario or file.
Result<Job> find_run(const std::string& what, std::optional<std::uint64_t> seed,
                     const ScenarioFlags& flags);

}  // namespace keelson::simulate
