// Idle clients use up the connections of a listener. Its probes must still be answered.
#include <fmt/format.h>

#include "core/http/http_server.h"
#include "scenarios/node/storms/parts/drawn_episode.h"

namespace keelson::scenarios {

namespace {

constexpr std::size_t kListenerLimit = 64;

class FullListener : public DrawnEpisode {
 public:
  FullListener(Storm& storm, StormDraft& draft) : DrawnEpisode(storm, draft, "idlers") {}

  // The storm's own probes get the spare connections.
  void play() override {
    const std::size_t node = 1 + storm_.latest_leader().value_or(0);
    client_.start([this, node](Env& env) {
      const auto idle = connect(env, node, kListenerLimit);
      env.scheduler.sleep_for(std::chrono::seconds(1));
    });
  }
  void after_healing() override { end_process(client_); }

  // Now the spare connections are taken, too. A slow probe may rightly lose its own, so those end.
  void at_rest() override {
    storm_.probes().stop();
    const std::size_t node = 1 + storm_.core()[chance_.choose(storm_.core().size())];
    if (cluster_.node(node) == nullptr) return;
    client_.start([this, node, before = lives()](Env& env) {
      const auto idle =
          connect(env, node, kListenerLimit + 2 * api::HttpServerOptions().spare_connections);
      env.scheduler.sleep_for(std::chrono::milliseconds(10));
      const ProbeCall call{.node = fmt::format("n{}", node),
                           .listener = listener_.name,
                           .target = {leader_target(listener_.name)}};
      const CallResult result =
          HttpClient(env.network, env.scheduler, Cluster::address(node, listener_.port))
              .call({.target = call.target.target},
                    Deadline::in(env.clock, std::chrono::seconds(3)));
      if (lives() == before) check(call, result);
    });
    (void)context_.run_until([this] { return !client_.is_running(); }, sim::TrueTime::end());
  }

 private:
  std::vector<std::unique_ptr<Connection>> connect(Env& env, std::size_t node, std::size_t count) {
    std::vector<std::unique_ptr<Connection>> connections;
    const Deadline deadline = Deadline::in(env.clock, std::chrono::seconds(1));
    for (; count > 0; --count) {
      auto connection = env.network.connect(Cluster::address(node, listener_.port), deadline);
      if (connection) connections.push_back(*std::move(connection));
    }
    return connections;
  }

  void check(const ProbeCall& call, const CallResult& result) {
    context_.report.reached("probe: it met a full listener");
    if (const auto violation = judge_probe_answer(call, result)) {
      context_.fail("probe protocol", violation->kind, violation->message);
    } else if (result.end != CallResult::End::answered) {
      context_.fail(
          "probe protocol", "full listener",
          fmt::format("{} answered no probe beside idle clients: {}", call.node, result.why));
    }
  }

  const Listener& listener_ = http_listeners()[chance_.choose(http_listeners().size())];
};

}  // namespace

void add_full_listener(StormDraft& draft) {
  draft.configure([](NodeConfig& config) { config.connections_max = kListenerLimit; });
  draft.add_episode<FullListener>();
}

}  // namespace keelson::scenarios
