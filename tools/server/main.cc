// keelson: the production server. `serve` runs one node, `dev` a whole cluster on loopback.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "core/aws_faults/fault.h"
#include "core/base/version.h"
#include "tools/common/command_line.h"
#include "tools/common/huge_pages.h"
#include "tools/server/crash_trace.h"
#include "tools/server/dev.h"
#include "tools/server/serve.h"
#include "tools/server/serve_options.h"
#include "tools/server/settings.h"
#include "tools/server/start_failure.h"

namespace keelson::server {
namespace {

void tell(const std::string& message) { fmt::print(stderr, "keelson: {}\n", message); }

void add_dev_flags(cli::Command& command, DevOptions& options) {
  command.add("--nodes N", options.nodes, "Number of nodes").range(1, kNodesMost);
  command.add("--groups N", options.groups, "Number of Raft groups").range(1, 1024);
  command.add("--dir DIR", options.directory, "Directory for the data: DIR/n1, DIR/n2, ...");
  command
      .add("--first-port PORT", options.first_port,
           "n1 listens on this port and the next three, n2 ten ports higher, and so on")
      .range(1024, 65000)
      .by_default("free ports")
      .last_wins();
  command
      .add("--listen HOST:PORT", options.listen,
           "One more address of n1, which serves S3, DynamoDB and SQS")
      .by_default("none");
  add_browser_flags(command, options.browsers);
  command.add_switch("--json", options.json, "Print the addresses as one line of JSON");
  const cli::Option faults = command.add_switch(
      "--aws-faults", options.aws_faults, "Misbehave as AWS may, and log each fault");
  command.add("--aws-seed N", options.aws_seed, "The same seed and requests give the same faults")
      .by_default("random")
      .needs(faults);
  command.add("--aws-only FAULT", options.aws_only, "Inject only these faults")
      .comma_separated()
      .one_of(aws_faults::all_fault_names())
      .by_default("all")
      .needs(faults);
}

int run(const std::vector<std::string>& arguments, const std::vector<std::string>& environment) {
  cli::Program program("keelson", "Keelson: a Raft storage node that serves S3, DynamoDB and SQS",
                       "keelson " KEELSON_VERSION);
  program.require_commands(1);
  ServeOptions serve_options;
  cli::Command serve_command = program.add_command("serve", "Run one node until SIGTERM or SIGINT");
  add_serve_flags(serve_command, serve_options);
  serve_command.set_footer(
      "Each flag is also an environment variable: KEELSON_S3_LISTEN sets --s3-listen.\n"
      "The command line overrides the environment, which overrides --config, which overrides\n"
      "an image's defaults (KEELSON_DEFAULT_S3_LISTEN).");
  DevOptions dev_options;
  cli::Command dev_command =
      program.add_command("dev", "Run a whole cluster on loopback until SIGTERM or SIGINT");
  add_dev_flags(dev_command, dev_options);

  // The other sources add to the command line, so the command must be known before parsing.
  const bool is_serve = std::ranges::find(arguments, "serve") < std::ranges::find(arguments, "dev");
  const auto settings = is_serve ? combine_settings(arguments, environment, serve_command.flags())
                                 : combine_settings(arguments, {}, dev_command.flags());
  if (!settings) {
    tell(settings.error().message);
    return kNeedsAPerson;
  }
  if (const auto exit_code = program.parse(settings->arguments)) {
    for (const std::string& warning : settings->warnings) tell(warning);
    return *exit_code;
  }
  if (dev_command.is_chosen()) {
    for (const std::string& variable : variables_of_serve(environment)) {
      tell(fmt::format("ignoring {}: only `keelson serve` reads the environment", variable));
    }
  }
  serve_options.arguments.assign(settings->arguments.begin() + 1, settings->arguments.end());
  serve_options.warnings = settings->warnings;
  const auto result = serve_command.is_chosen() ? serve(serve_options) : dev(dev_options);
  if (result) return 0;
  tell(settings->with_origin(result.error().message));
  return exit_code_of(result.error().code);
}

}  // namespace
}  // namespace keelson::server

int main(int argc, char** argv) {
  keelson::server::hold_back_reloads();
  keelson::server::trace_crashes();
  keelson::prefer_huge_pages();
  std::vector<std::string> environment;
  for (char** line = environ; *line != nullptr; ++line) environment.emplace_back(*line);
  return keelson::server::run({argv + 1, argv + argc}, environment);
}
