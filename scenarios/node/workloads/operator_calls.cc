#include "scenarios/node/workloads/operator_calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>

#include "scenarios/node/cluster/patience.h"

namespace keelson::scenarios {

namespace {

Duration limit_of_operator(Cluster& cluster) {
  constexpr Duration kUsual = std::chrono::seconds(20);
  for (std::size_t number = 1; number <= cluster.size(); ++number) {
    if (Node* const node = cluster.node(number))
      return stretched(kUsual, node->config().election_timeout);
  }
  return kUsual;
}

}  // namespace

bool achieve_in_node(RunContext& context, Cluster& cluster, std::size_t number, const char* what,
                     const NodeWork& work) {
  const sim::TrueTime limit = context.world.now() + limit_of_operator(cluster);
  for (std::size_t turn = 0; context.world.now() < limit && !context.report.failed(); ++turn) {
    const auto outcome = std::make_shared<std::optional<bool>>();
    const auto client = [outcome, work](Env& env, Node& node) {
      *outcome = work(node, Deadline::in(env.clock, std::chrono::seconds(1)));
    };
    const std::size_t asked = number == 0 ? 1 + turn % cluster.size() : number;
    if (cluster.spawn_client(asked, client)) {
      const auto is_over = [&] { return outcome->has_value() || cluster.node(asked) == nullptr; };
      (void)context.run_until(is_over, limit);
    }
    if (*outcome == true) return true;
    context.run_for(std::chrono::milliseconds(5));
  }
  context.fail("liveness", what);
  return false;
}

HttpResponse ask_admin(RunContext& context, sim::Machine& client, std::size_t number,
                       HttpRequest request, const std::function<void()>& meanwhile) {
  if (std::ranges::count(request.headers, "Authorization", &HttpField::name) == 0) {
    request.headers.push_back({"Authorization", fmt::format("Bearer {}", kOperatorToken)});
  }
  std::optional<HttpResponse> response;
  client.start([&](Env& env) {
    HttpClient http(env.network, env.scheduler, Cluster::address(number, kAdminPort));
    const CallResult result = http.call(request, Deadline::in(env.clock, std::chrono::seconds(3)));
    response = result.end == CallResult::End::answered ? result.response : HttpResponse();
  });
  if (meanwhile) meanwhile();
  (void)context.run_until([&] { return response.has_value(); },
                          context.world.now() + std::chrono::seconds(4));
  client.kill();
  return response.value_or(HttpResponse());
}

}  // namespace keelson::scenarios
