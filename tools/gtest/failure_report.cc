#include "tools/gtest/failure_report.h"

#include <fmt/format.h>

#include <cerrno>
#include <filesystem>

#include "tools/files.h"
#include "tools/gtest/forked_run.h"
#include "tools/gtest/stored_case.h"
#include "tools/shell_word.h"

namespace keelson::gtest {

namespace {

std::string command_with(const SimulatedTest& test, const char* name, const std::string& value) {
  return fmt::format("{}={} {} --gtest_filter={}", name, shell_word(value),
                     shell_word(program_invocation_name), shell_word(test.name));
}

// ctest starts a program by its full path, and in another folder than the reader's. The printed
// paths must then be full too.
std::string stem_of_files(const SimulatedTest& test, std::uint64_t seed, const Settings& settings) {
  std::error_code ignored;
  std::filesystem::path folder;
  if (program_invocation_name[0] == '/') folder = std::filesystem::current_path(ignored);
  return folder / settings.out / fmt::format("{}-{}", test.name, seed);
}

}  // namespace

std::string report_failure(const SimulatedTest& test, const FailedCase& failed,
                           const Settings& settings) {
  const auto& [input, result] = failed;
  const std::string by_seed = command_with(test, "KEELSON_SEED", std::to_string(input.seed));
  if (result.is_lost) {
    return fmt::format("seed {} failed: {}\n  repeat: {}", input.seed, result.message, by_seed);
  }
  const std::string stem = stem_of_files(test, input.seed, settings);
  const std::string repro = settings.replay.empty() ? stem + ".repro" : settings.replay;
  const std::string by_file = command_with(test, "KEELSON_REPLAY", repro);
  const CaseResult again = run_forked(test, input, {.is_quiet = true, .repeat = by_file});
  const std::string head = fmt::format("seed {} failed at {}: {}\n", input.seed,
                                       scenarios::say(result.at), result.message);
  if (again.fingerprint != result.fingerprint) {
    return fmt::format(
        "{}  A second run did not fail in the same way: the test depends on something outside its "
        "world.\n  repeat: {}",
        head, by_seed);
  }
  const auto write_files = [&]() -> Result<void> {
    TRY(files::prepare_directory(settings.out));
    if (settings.replay.empty()) TRY(files::write(repro, to_repro_text(test.name, failed)));
    return files::write(stem + ".html", again.page);
  };
  if (const auto written = write_files(); !written) {
    return fmt::format("{}{}  repeat: {}\n  KEELSON_OUT: {}", head, again.explanation, by_seed,
                       written.error().message);
  }
  return fmt::format("{}{}  repeat: {}\n  page: {}.html", head, again.explanation, by_file, stem);
}

}  // namespace keelson::gtest
