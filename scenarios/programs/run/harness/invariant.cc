// Tested by tests/scenarios/programs/test_workloads.py.
#include "scenarios/programs/run/harness/invariant.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/base/promise_table.h"
#include "scenarios/base/stated_reason.h"
#include "scenarios/programs/run/deployment/output/printed.h"
#include "scenarios/programs/run/harness/checks.h"
#include "scenarios/programs/run/harness/json_lines.h"
#include "sim/kernel/channel.h"

namespace keelson::programs {

namespace {

// Returns the line of `text` that has this offset, in quotes.
std::string quoted_line_at(std::string_view text, std::size_t offset) {
  if (text.empty()) return "nothing";
  const std::size_t begin = text.substr(0, offset).rfind('\n') + 1;
  if (begin == text.size()) return "no more";
  // A long line is shown from shortly before the difference.
  constexpr std::size_t kContextBytes = 80;
  const std::size_t from = offset - std::min(offset - begin, kContextBytes);
  const std::string_view line = text.substr(from, text.find('\n', offset) - from);
  return fmt::format("'{}{}'", from > begin ? "..." : "", excerpt(line));
}

class InvariantRun final : public Extension {
 public:
  InvariantRun(Deployment& deployment, const Invariant& invariant)
      : deployment_(deployment),
        context_(deployment.context()),
        invariant_(invariant),
        label_("invariant " + invariant.name) {
    for (const Invariant::Place& place : invariant.places) tries_.push_back({place});
    declare(deployment, scenarios::AssertionType::command, label_);
  }

  void on_storm() override {
    if (!invariant_.runs_in_storm || std::exchange(is_in_storm_, true)) return;
    for (Try& each : tries_) start(each);
  }

  void on_healed() override {
    is_in_storm_ = false;
    for (const Try& each : tries_) {
      if (each.command) each.command->cancel();
    }
  }

  void on_end() override {
    if (!wait_for_results()) return;
    const sim::TrueTime deadline = context_.world.now() + invariant_.within;
    while (true) {
      for (Try& each : tries_) start(each);
      if (!wait_for_results()) return;
      context_.report.checked(invariant_.must_agree ? scenarios::promise::kReplicasAgree
                                                    : scenarios::promise::kInvariant);
      const std::string trouble = find_trouble();
      if (trouble.empty()) return;
      if (context_.world.now() >= deadline) {
        return context_.fail(invariant_.must_agree ? scenarios::promise::kReplicasAgree
                                                   : scenarios::promise::kInvariant,
                             invariant_.name,
                             fmt::format("{} does not hold within {} after the fault phase: {}",
                                         label_, scenarios::say(invariant_.within), trouble),
                             facts_of_tries());
      }
      if (!context_.run_for(invariant_.every)) return;
    }
  }

 private:
  // The latest try in one place.
  struct Try {
    const Invariant::Place& place;
    std::shared_ptr<RunningCommand> command = {};  // Null once it has ended.
    CommandResult result = {};
    std::string printed = {};  // Standard output, if the places must agree.
  };

  void start(Try& each) {
    packaged::Program program = each.place.program;
    program.name = invariant_.name;
    each.printed.clear();
    if (invariant_.must_agree) {
      program.on_output = [this, &each](int descriptor, BytesView bytes) {
        if (descriptor == 1) keep_output(each, bytes);
      };
    }
    each.command =
        start_check(deployment_, each.place.machine,
                    {.program = std::move(program),
                     .timeout = invariant_.within,
                     .on_end = [this, &each](const CommandResult& result) { ended(each, result); }},
                    scenarios::promise::kInvariant);
  }

  void keep_output(Try& each, BytesView bytes) {
    if (each.printed.size() + bytes.size() <= packaged::kMaxMessageBytes) {
      each.printed += bytes;
      return;
    }
    context_.fail(scenarios::promise::kInvariant, "output of " + invariant_.name,
                  fmt::format("{} printed more than 16 MiB on {}; print a checksum instead", label_,
                              each.place.machine));
  }

  void ended(Try& each, const CommandResult& result) {
    each.result = result;
    each.command = nullptr;
    // A replica that is still recovering may refuse the question.
    const bool may_fail = invariant_.must_agree || result.exit_code == kTryAgain;
    if (result.succeeded()) {
      tally(deployment_, scenarios::AssertionType::command, label_, true);
    } else if (result.end == CommandResult::End::exited && !may_fail) {
      tally(deployment_, scenarios::AssertionType::command, label_, false);
      context_.fail(
          scenarios::promise::kInvariant, invariant_.name + scenarios::reason_suffix(result.output),
          fmt::format("{} on {} {}", label_, each.place.machine, describe_with_output(result)),
          facts_of_command(label_, each.place.machine, result.output));
    }
    if (!is_in_storm_) return;
    context_.world.at(context_.world.now() + invariant_.every, [this, &each] {
      if (is_in_storm_) start(each);
    });
  }

  // Returns false if the run has failed. Every command has a timeout.
  bool wait_for_results() {
    const auto runs = [](const Try& each) { return each.command != nullptr; };
    return context_.run_until([&] { return std::ranges::none_of(tries_, runs); },
                              sim::TrueTime::end());
  }

  scenarios::FailureFacts facts_of_tries() const {
    scenarios::FailureFacts facts;
    for (const Try& each : tries_) {
      if (!each.result.succeeded())
        return facts_of_command(label_, each.place.machine, each.result.output);
      facts.machines.push_back(each.place.machine);
    }
    return facts;
  }

  // Returns an empty string if the latest tries show that the invariant holds.
  std::string find_trouble() const {
    for (const Try& each : tries_) {
      if (each.result.succeeded()) continue;
      return fmt::format("on {} it {}", each.place.machine, describe_with_output(each.result));
    }
    const std::string& first = tries_.front().printed;
    for (const Try& each : tries_) {
      if (each.printed == first) continue;
      const auto difference = std::ranges::mismatch(first, each.printed).in1;
      const auto offset = static_cast<std::size_t>(difference - first.begin());
      return fmt::format("in line {}, {} printed {} and {} printed {}",
                         1 + std::count(first.begin(), difference, '\n'),
                         tries_.front().place.machine, quoted_line_at(first, offset),
                         each.place.machine, quoted_line_at(each.printed, offset));
    }
    return "";
  }

  Deployment& deployment_;
  scenarios::RunContext& context_;
  const Invariant& invariant_;
  const std::string label_;
  std::vector<Try> tries_;  // Callbacks refer to the elements.
  bool is_in_storm_ = false;
};

}  // namespace

std::unique_ptr<Extension> run_invariant(Deployment& deployment, const Invariant& invariant) {
  return std::make_unique<InvariantRun>(deployment, invariant);
}

}  // namespace keelson::programs
