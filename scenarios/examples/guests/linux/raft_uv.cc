// raft_uv_server.cc, three times: C-Raft with its own I/O on libuv, whose files lie on disks that
// lose power. Clients add numbers; all lists must have them.
#include <fmt/format.h>

#include <map>
#include <string>
#include <vector>

#include "scenarios/examples/guests/linux/scenarios.h"
#include "scenarios/examples/guests/linux/servers.h"
#include "sim/posix/addresses.h"

namespace keelson::linux_guests {

namespace {

using namespace std::chrono_literals;

// What clients were told, and what servers have.
struct NumbersStory {
  std::vector<std::uint64_t> acknowledged;   // In the order of the answers.
  std::map<std::size_t, std::string> lists;  // By server, as it was last told.
  std::optional<std::size_t> leader;         // Who acknowledged last.
  bool is_looking = false;                   // At lists, and adding no more.
};

// One question on a connection of its own; empty: nobody knows.
std::string ask(Env& env, std::size_t server, const std::string& question) {
  const Deadline deadline = Deadline::in(env.clock, kPatience);
  const auto connection = env.network.connect(host_of(server) + ":7001", deadline);
  if (!connection) return "no";
  if (!(*connection)->write(question + "\n", deadline)) return {};
  std::string answer;
  while (!answer.ends_with('\n')) {
    char part[1024];
    const auto size = (*connection)->read(part, deadline);
    if (!size || *size == 0) return {};
    answer.append(part, *size);
  }
  answer.pop_back();
  return answer;
}

// Numbers are added in their order, each once, whatever becomes of it.
void run_client(Env& env, NumbersStory& story) {
  std::size_t server = 0;
  for (std::uint64_t number = 1;; env.scheduler.sleep_for(20ms)) {
    if (story.is_looking) {
      for (std::size_t each = 0; each < kServers; ++each) {
        story.lists[each] = ask(env, each, "list");
      }
      continue;
    }
    const std::string answer = ask(env, server, fmt::format("add {}", number));
    if (answer == "ok") {
      story.acknowledged.push_back(number);
      story.leader = server;
    } else {
      server = (server + 1) % kServers;
    }
    if (answer != "no") ++number;
  }
}

// In the order of the acknowledgements, as each was sent when the one before was known.
void check(RunContext& context, const NumbersStory& story) {
  const std::string list = " " + story.lists.at(0);
  std::size_t from = 0;
  for (const std::uint64_t number : story.acknowledged) {
    const std::size_t at = list.find(fmt::format(" {} ", number), from);
    if (at == std::string::npos) {
      return context.fail("acknowledged numbers", "gone or moved",
                          fmt::format("{} is gone, or not where it was:{}", number, list));
    }
    from = at + 1;
  }
}

void run_raft_uv(RunContext& context) {
  static posix::Program program(posix::beside_this_program("libraft-uv-server.so"));
  NumbersStory story;
  Servers servers(context, program, [](std::size_t server) {
    std::vector<std::string> arguments = {"server", std::to_string(server + 1)};
    for (std::size_t each = 0; each < kServers; ++each) arguments.push_back(number_of(each));
    return arguments;
  });
  context.world.add_machine("client").start([&](Env& env) { run_client(env, story); });
  const auto takes_numbers = [&](std::size_t more) {
    const std::size_t wanted = story.acknowledged.size() + more;
    if (context.run_until([&] { return story.acknowledged.size() >= wanted; },
                          context.world.now() + kProgressTime)) {
      return;
    }
    context.fail("progress", "a healthy cluster takes no numbers");
  };
  takes_numbers(1);
  servers.disturb([&] { return story.leader; });
  takes_numbers(20);
  story.is_looking = true;
  const auto all_agree = [&] {
    return story.lists.size() == kServers && !story.lists[0].empty() &&
           story.lists[0] == story.lists[1] && story.lists[1] == story.lists[2];
  };
  if (!context.run_until(all_agree, context.world.now() + kProgressTime)) {
    context.fail("agreement", "servers of a healthy cluster have different lists");
  }
  if (!context.report.failed()) check(context, story);
  scenarios::stop_machines(context.world);
}

}  // namespace

scenarios::Scenario raft_uv() {
  return {.name = "raft_uv",
          .promise = "What was acknowledged is on all servers, in its order.",
          .must_reach = {},
          .run = run_raft_uv};
}

}  // namespace keelson::linux_guests
