#include "scenarios/node/storms/scripts/manual_check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "scenarios/node/clients/json_text.h"
#include "scenarios/node/tours/encoding.h"

namespace keelson::scenarios {

using namespace std::chrono_literals;

tours::Answer ManualCheck::ask(NodeId node, Text step) {
  tours::Request request = read_step(step).request;
  if (request.service == tours::Service::admin) request.path.insert(0, "/admin/api/v1");
  const int port = port_of(request.service);
  const Duration patience = 2 * s_.config().request_timeout;
  tours::Answer answer;
  s_.run_client("a request did not end", 2 * patience, [&](Env& env) {
    const tours::Sender sender{Cluster::address(s_.number_of(node), port),
                               {"any", "any"},
                               s_.config().admin_token,
                               env.clock.wall_ms()};
    answer =
        read_answer(request, send_request(env, s_.endpoint(node, port), encode(request, sender),
                                          Deadline::in(env.clock, patience),
                                          {.words = tours::cut(step, " | ").first}));
  });
  s_.require(answer.flaw.empty(), "manual", "form", fmt::format("{:?}: {}", step, answer.flaw));
  return answer;
}

void ManualCheck::demand(Text promise, NodeId node, Text step) {
  repeat(promise, node, step, /*waits=*/false);
}

void ManualCheck::await(Text promise, NodeId node, Text step) {
  repeat(promise, node, step, /*waits=*/true);
}

void ManualCheck::await_ready(Text promise, const Nodes& nodes) {
  for (const NodeId node : nodes) await(promise, node, "s3 GET /healthz/ready | anonymous");
}

bool ManualCheck::recover_lost_groups(NodeId node, const std::set<NodeId>& lost_machines) {
  const JsonText state(ask(node, "admin GET /recovery").body);
  std::vector<GroupId> groups;
  for (Text lost : state.elements("/lost"))
    groups.emplace_back(std::stoul(state.text(lost + "/id").substr(1)));
  return !groups.empty() && s_.recover(node, groups, lost_machines).status == 200;
}

tours::Step ManualCheck::read_step(Text step) const {
  const auto lines = tours::split(tours::substitute(step, variables_), " | ");
  const auto read = tours::read_tours({"", fmt::format("tour a\n{}", fmt::join(lines, "\n  "))});
  if (!read) misuse(step + ": " + read.error().message);
  return read->at(0).steps.at(0);
}

void ManualCheck::repeat(Text promise, NodeId node, Text step, bool waits) {
  const tours::Expectation expected = read_step(step).expected;
  const Duration timeout = s_.config().election_timeout;
  for (const sim::TrueTime limit = s_.now() + stretched(20s, timeout);; s_.sleep(timeout / 2)) {
    const tours::Answer got = ask(node, step);
    const std::string unmet = unmet_demand(expected, got, variables_);
    if (unmet.empty()) break;
    s_.require((waits || got.status == 503) && s_.now() < limit, "manual", promise,
               fmt::format("{}: `{}` at {} fails `{}` with {}", promise,
                           tours::cut(step, " | ").first, to_string(node), unmet, got.summary()));
  }
  s_.report().count("answers checked against the manual");
}

}  // namespace keelson::scenarios
