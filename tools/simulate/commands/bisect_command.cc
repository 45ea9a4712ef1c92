// `keelson-sim bisect`: the first event at which two runs part, and the choices before it.
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "tools/engine/reports/summary.h"
#include "tools/engine/subprocess.h"
#include "tools/engine/workers/event_trace.h"
#include "tools/simulate/command.h"

namespace keelson::simulate {

namespace {

constexpr std::size_t kEventsShown = 5;
constexpr std::size_t kChoicesShown = 12;

struct BisectOptions {
  std::string a;
  std::string b = {};  // Empty: the same as a, by another program.
  std::string program_a = kThisProgram;
  std::string program_b = kThisProgram;
};

// "FILE.repro" or "SCENARIO:SEED" as arguments of `events`.
std::vector<std::string> arguments_for(const std::string& run, const Policy& policy) {
  const std::size_t colon = run.rfind(':');
  const bool has_seed = colon != std::string::npos && colon + 1 < run.size() &&
                        run.find_first_not_of("0123456789", colon + 1) == std::string::npos;
  std::vector<std::string> words = {"events", run};
  if (has_seed) words = {"events", run.substr(0, colon), "--seed", run.substr(colon + 1)};
  if (!this_program().known_flag.empty())
    words.push_back("--known=" + (policy.path_of_list.empty() ? "none" : policy.path_of_list));
  return words;
}

void print_events(const std::vector<EventTrace::Event>& events) {
  for (const EventTrace::Event& event : events) {
    fmt::print("    [{:>10.6f}s] {}\n", seconds_number(event.at_ns), event.text);
  }
  if (events.empty()) fmt::print("    nothing\n");
}

void print_drawn(const char* whose, const std::vector<EventTrace::Drawn>& choices) {
  if (choices.empty()) return;
  fmt::print("choices before it {}:\n", whose);
  const std::size_t left_out = choices.size() - std::min(choices.size(), kChoicesShown);
  if (left_out > 0) fmt::print("    ... {} more, and last\n", left_out);
  for (std::size_t i = left_out; i < choices.size(); ++i) {
    fmt::print("    [{:>10.6f}s] {}\n", seconds_number(choices[i].at_ns), choices[i].text);
  }
}

int bisect(const BisectOptions& options, const Policy& policy) {
  const std::string& other = options.b.empty() ? options.a : options.b;
  const auto a = output_of(options.program_a, arguments_for(options.a, policy));
  const auto b = output_of(options.program_b, arguments_for(other, policy));
  if (!a || !b) {
    return usage("cannot run " + (a ? options.program_b + " events " + other
                                    : options.program_a + " events " + options.a));
  }
  const auto parted = where_they_part(parse_event_trace(*a), parse_event_trace(*b), kEventsShown);
  if (!parted) {
    fmt::print("the two runs are the same\n");
    return static_cast<int>(ExitCode::held);
  }
  fmt::print("the two runs differ at event {}\n  after\n", parted->event);
  print_events(parted->before);
  fmt::print("  A continues with\n");
  print_events(parted->after_in_a);
  fmt::print("  B continues with\n");
  print_events(parted->after_in_b);
  print_drawn("that only A made", parted->only_a);
  print_drawn("that only B made", parted->only_b);
  print_drawn("that both made", parted->both);
  return static_cast<int>(ExitCode::broken);
}

}  // namespace

void add_bisect(cli::Command& app, Command& chosen, const Policy& policy) {
  const auto options = std::make_shared<BisectOptions>();
  cli::Command command = app.add_command("bisect", "Find the first event at which two runs differ");
  command.add("A RUN", options->a, "First run: a .repro file, or SCENARIO:SEED").required();
  command.add("B RUN", options->b, "Second run").by_default("the same as A");
  command.add("--program-a FILE", options->program_a, "Build of this program that runs A")
      .by_default("this one");
  command.add("--program-b FILE", options->program_b, "Build of this program that runs B")
      .by_default("this one");
  command.on_chosen(
      [&, options] { chosen = [&, options] { return bisect(*options, policy); }; });
}

}  // namespace keelson::simulate
