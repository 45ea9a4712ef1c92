#include "tests/sim/kernel/storm.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "sim/disk/sim_disk.h"
#include "sim/network/sim_network.h"
#include "sim/trace.h"

namespace keelson::packaged {

namespace {

using namespace std::chrono_literals;

struct Seen {
  std::uint64_t digest;
  std::vector<std::string> lines;  // Only if somebody asked for them.
};

Seen play(std::uint64_t seed, const Story& story, bool with_lines) {
  SmallWorld small(seed);
  Seen seen = {};
  if (with_lines) {
    small.world.trace().set_listener(
        [&](const sim::TraceEvent& event) { seen.lines.push_back(to_line(event)); },
        sim::Trace::Detail::all);
  }
  story(small);
  seen.digest = small.world.trace().digest();
  return seen;
}

}  // namespace

Conversation::Conversation(Env& env, const std::string& address) : env_(env) {
  auto connection = env.network.connect(address, Deadline::in(env.clock, 1s));
  if (connection) connection_ = *std::move(connection);
}

std::optional<std::string> Conversation::ask(std::string_view request, std::string_view end) {
  return ask(request, [end](const std::string& answer) { return answer.ends_with(end); });
}

std::optional<std::string> Conversation::ask(
    std::string_view request, const std::function<bool(const std::string& answer)>& is_whole) {
  if (!connection_) return std::nullopt;
  const Deadline deadline = Deadline::in(env_.clock, 2s);
  std::string answer;
  std::array<char, 4096> part = {};
  bool goes_on = connection_->write(request, deadline).has_value();
  while (goes_on && !is_whole(answer)) {
    const auto size = connection_->read(part, deadline);
    goes_on = size && *size > 0;
    if (goes_on) answer.append(part.data(), *size);
  }
  if (goes_on) return answer;
  connection_.reset();
  return std::nullopt;
}

void keep_names(sim::Machine& machine) {
  sim::DiskConditions conditions = machine.disk().conditions();
  conditions.at_power_loss.lose_entry_per_million = 0;
  machine.disk().set_conditions(conditions);
}

void let_it_storm(SmallWorld& small, const std::vector<sim::Machine*>& victims, Duration span) {
  sim::ChoiceStream& choices = small.choices.stream("storm");
  const sim::TrueTime end = small.world.now() + span;
  sim::SimNetwork& network = small.world.network();
  while (small.world.now() < end) {
    small.run_for(std::chrono::milliseconds(100 + choices.choose(2000)));
    sim::Machine& victim = *victims.at(choices.choose(victims.size()));
    const Duration length = std::chrono::milliseconds(50 + choices.choose(1500));
    switch (choices.choose(6)) {
      case 0:
        victim.crash();
        small.run_for(length);
        victim.restart();
        break;
      case 1:
        victim.kill();
        small.run_for(length);
        victim.restart();
        break;
      case 2:
        victim.pause();
        small.run_for(length);
        victim.resume();
        break;
      case 3:
        network.isolate(victim);
        small.run_for(length);
        network.heal_all();
        break;
      case 4:
        for (const auto& other : small.world.machines()) {
          if (other.get() != &victim) network.reset_connections(victim, *other, 1'000'000);
        }
        break;
      default:
        victim.clock().step_wall(static_cast<std::int64_t>(choices.choose(5000)) - 2000);
    }
  }
  small.run_for(5s);
}

void expect_one_digest(int seeds, const Story& story) {
  for (int seed = 1; seed <= seeds && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    const auto number = static_cast<std::uint64_t>(seed);
    if (play(number, story, false).digest == play(number, story, false).digest) continue;
    const Seen one = play(number, story, true), other = play(number, story, true);
    const auto [left, right] =
        std::mismatch(one.lines.begin(), one.lines.end(), other.lines.begin(), other.lines.end());
    ADD_FAILURE() << "two runs differ, first in\n"
                  << (left == one.lines.end() ? "(the end)" : *left) << "\n"
                  << (right == other.lines.end() ? "(the end)" : *right);
  }
}

}  // namespace keelson::packaged
