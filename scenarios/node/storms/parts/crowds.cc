// The parts in which clients use up the memory or the connections of a node.
#include <fmt/format.h>

#include "core/http/http_server.h"
#include "scenarios/node/clients/exchange.h"
#include "scenarios/node/storms/parts/adders.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

namespace {

// Crowds of clients upload, list and download at the same moment, at nodes whose limits are so
// small that little data is large. Some clients hang up, also while they wait for memory. Some send
// or read slowly but steadily.
//
// The first crowd meets the faults, and must only get no wrong bytes. The second one meets the
// healed cluster, with whatever the first has left of its budgets. All of its clients that stay
// must get the right answers, the fast ones soon. TurnCheck bounds the work of each turn.
class Crowds : public DrawnEpisode {
 public:
  explicit Crowds(StormDraft& draft)
      : DrawnEpisode(draft, "crowd"), slow_clients_(context_.world.add_machine("slow")) {}

  void play() override { send_all(); }
  void after_healing() override {
    end_process(client_);
    end_process(slow_clients_);
  }

  void at_rest() override {
    // Elections that were under way may still end.
    sleep(4 * storm_.config().election_timeout);
    const std::size_t reigns = storm_.claim().reigns().size();
    calm_lives_ = lives();
    send_all();
    const auto is_over = [this] {
      return !is_calm() || (!client_.is_running() && !slow_clients_.is_running());
    };
    await("crowds", "the clients were not served", std::chrono::seconds(15), is_over);
    if (!is_calm()) return after_healing();
    // With several groups, nodes hand leadership over to balance it.
    require(storm_.group_count() > 1 || storm_.claim().reigns().size() == reigns, "crowds",
            "the leader changed without a fault");
    note_waits();
  }

 private:
  static constexpr std::size_t kClients = 12;
  static constexpr std::size_t kFoldersOfClient = 4;
  static constexpr std::size_t kBurst = 32;
  // A slow request takes three seconds, and is large after the first.
  static constexpr std::size_t kSlowBytes = 120'000;
  static constexpr Duration kSlowTime = std::chrono::seconds(3);
  static constexpr Duration kSlowPause = std::chrono::milliseconds(100);
  static constexpr Duration kFastTimeMax = std::chrono::milliseconds(1500);

  void send_all() {
    for (const sim::Machine* const node : cluster_.machines()) {
      context_.world.network().set_conditions(*node, slow_clients_, {.window_bytes = 8 << 10});
    }
    have_slow_ones_begun_ = false;
    client_.start([this](Env& env) { send_crowds(env); });
    slow_clients_.start([this](Env& env) { send_slowly(env); });
  }

  // A node may find damage as late as this, and end.
  bool is_calm() const { return calm_lives_ == lives(); }

  // Two nodes get all requests, so that their budgets are used up.
  Endpoint draw_endpoint(int port) {
    return {context_.world, 1 + storm_.core()[chance_.choose(2) % storm_.core().size()], port};
  }

  static std::string large_object(std::size_t client) {
    return fmt::format("/crowds/{}-0/large", client);
  }
  static Bytes large_body(std::size_t client) {
    return Bytes(40'000 + 2'000 * client, static_cast<char>('a' + client));
  }

  void send_crowds(Env& env) {
    fetch(env, {.method = "PUT", .target = "/crowds"}, 200);
    while (!have_slow_ones_begun_) env.scheduler.sleep_for(kSlowPause);
    for (const auto step : {&Crowds::upload, &Crowds::list, &Crowds::download}) {
      TaskGroup crowd(env.scheduler);
      for (std::size_t client = 0; client < kClients; ++client) {
        crowd.spawn("client", [this, &env, step, client] { (this->*step)(env, client); });
      }
      (void)crowd.join(Deadline::never());
    }
    TaskGroup burst(env.scheduler);
    for (std::size_t i = 0; i < kBurst; ++i) {
      burst.spawn("client", [this, &env, i] {
        fetch(env, {.method = "PUT", .target = fmt::format("/slow/burst-{}", i)}, 200);
      });
    }
    (void)burst.join(Deadline::never());
  }

  // All are of one kind, so that they would use up that kind's memory on the node.
  void send_slowly(Env& env) {
    Bytes film;
    while (film.size() < kSlowBytes) film += fmt::format("frame {:43}\n", film.size());
    const HttpRequest upload{.method = "PUT", .target = "/slow/film", .body = film};
    const HttpRequest download{.target = upload.target};
    const HttpRequest document{.method = "POST",
                               .headers = {{"X-Amz-Target", "DynamoDB_20120810.ListTables"}},
                               .body = "{" + Bytes(kSlowBytes, ' ') + "}"};
    fetch(env, {.method = "PUT", .target = "/slow"}, 200);
    fetch(env, upload, 200);
    const HttpRequest& request =
        *pick<const HttpRequest*>(chance_, {&upload, &download, &document});
    const Endpoint node = draw_endpoint(&request == &document ? kDynamodbPort : kS3Port);
    const Manners manners{
        .kind = &request == &download ? Manners::Kind::slow_reader : Manners::Kind::slow_sender,
        .pause = kSlowPause,
        .piece_bytes = 4000};
    TaskGroup slow(env.scheduler);
    for (int i = 0; i < 4; ++i) {
      slow.spawn("slow client", [&] {
        const Bytes body = call(env, node, request, 200, manners).value_or(film);
        if (&request == &download && body != film) context_.fail("crowds", "a film differs");
      });
    }
    env.scheduler.sleep_for(10 * kSlowPause);
    have_slow_ones_begun_ = true;
    call(env, node, request, 200);
    (void)slow.join(Deadline::never());
    require(fetch(env, download, 200).value_or(film) == film, "crowds", "a slow upload differs");
  }

  void upload(Env& env, std::size_t client) {
    fetch(env, {.method = "PUT", .target = large_object(client), .body = large_body(client)}, 200);
    for (std::size_t folder = 0; folder < kFoldersOfClient; ++folder) {
      fetch(env, {.method = "PUT", .target = fmt::format("/crowds/{}-{}/a", client, folder)}, 200);
    }
  }

  void list(Env& env, std::size_t client) {
    const Bytes page = fetch(env, {.target = "/crowds?list-type=2&delimiter=/"}, 200).value_or("");
    if (!is_calm()) return;
    require(page.find(fmt::format("<KeyCount>{}<", kClients * kFoldersOfClient)) != Bytes::npos,
            "crowds", "a listing has the wrong number of folders");
    if (client == 0) fetch(env, {.method = "DELETE", .target = "/crowds"}, 409);
  }

  void download(Env& env, std::size_t client) {
    const auto body = fetch(env, {.target = large_object(client)}, 200);
    require(!body || *body == large_body(client), "crowds", "a download differs from its upload");
  }

  // Returns the body of the response, if that has this status.
  std::optional<Bytes> fetch(Env& env, const HttpRequest& request, int status) {
    const Endpoint node = draw_endpoint(kS3Port);
    if (request.target != "/crowds" && request.target != "/slow" && chance_.chance(200'000)) {
      const Duration patience = std::chrono::microseconds(chance_.choose(10'000));
      const Manners leaves{
          .kind = Manners::Kind::disconnect, .part_per_thousand = 950, .pause = patience};
      send_request(env, node, request, Deadline::in(env.clock, patience),
                   {request.body.empty() ? Manners() : leaves});
    }
    return call(env, node, request, status);
  }

  std::optional<Bytes> call(Env& env, const Endpoint& node, const HttpRequest& request, int status,
                            const Manners& manners = {}) {
    const Deadline deadline = manners.kind == Manners::Kind::polite
                                  ? Deadline::in(env.clock, kFastTimeMax)
                                  : Deadline::never();
    Exchange result = send_request(env, node, request, deadline, {manners});
    if (result.status == status) return std::move(result.response.body);
    if (is_calm() && is_collected_early(result)) return call(env, node, request, status);
    if (is_calm()) {
      context_.fail("crowds", "status",
                    fmt::format("{} {} got {}, not {}: {}{}", request.method, request.target,
                                result.response.status, status, result.why, result.response.body));
    }
    return std::nullopt;
  }

  // A collector whose clock is ahead by its grace period takes a running upload for abandoned.
  bool is_collected_early(const Exchange& result) const {
    if (result.status != 503 || result.response.body.find("collected") == Bytes::npos) return false;
    const auto time_of = [](sim::Machine* node) { return node->clock().wall_ms(); };
    const auto [behind, ahead] = std::ranges::minmax(cluster_.machines(), {}, time_of);
    const std::chrono::milliseconds skew(time_of(ahead) - time_of(behind));
    return skew + kSlowTime >= storm_.config().s3_collect_grace;
  }

  void note_waits() {
    Node* const node = cluster_.node(1 + storm_.core().front());
    if (node == nullptr) return;
    const std::string metrics = node->metrics().render();
    if (!metrics.contains("\nkeelson_http_memory_waits_total 0")) {
      reached("crowds: a request waited for memory");
    }
    if (!metrics.contains("\nkeelson_http_spooled_bytes_total 0")) {
      reached("crowds: bytes waited on the disk");
    }
  }

  sim::Machine& slow_clients_;
  bool have_slow_ones_begun_ = false;
  std::optional<std::uint64_t> calm_lives_;  // It is set for the second crowd.
};

// Idle clients use up the connections of a listener. Its probes must still be answered.
class FullListener : public DrawnEpisode {
 public:
  explicit FullListener(StormDraft& draft) : DrawnEpisode(draft, "idlers") {}

  // The storm's own probes get the spare connections.
  void play() override {
    const Duration span = has_rules_of_0_10() ? std::chrono::seconds(1) : draw_span();
    client_.start([this, span, node = leader()](Env& env) {
      const auto idle = connect(env, node, config().connections_max);
      env.scheduler.sleep_for(span);
    });
    if (!has_rules_of_0_10()) sleep(span);
  }
  void after_healing() override { end_process(client_); }

  // Now the spare connections are taken, too. A slow probe may rightly lose its own, so those end.
  void at_rest() override {
    storm_.probes().stop();
    const std::size_t node = 1 + storm_.core()[chance_.choose(storm_.core().size())];
    if (cluster_.node(node) == nullptr) return;
    client_.start([this, node, before = lives()](Env& env) {
      const std::size_t spare = api::HttpServerOptions().spare_connections;
      const auto idle = connect(env, node, config().connections_max + 2 * spare);
      env.scheduler.sleep_for(std::chrono::milliseconds(10));
      const ProbeCall call{.node = fmt::format("n{}", node),
                           .listener = listener_.name,
                           .target = {leader_target(listener_.name)}};
      const Exchange result = send_request(
          env, {context_.world, node, listener_.port, Endpoint::Access::direct},
          {.target = call.target.target}, Deadline::in(env.clock, std::chrono::seconds(3)));
      if (lives() == before) check(call, result);
    });
    holds_by(sim::TrueTime::end(), [this] { return !client_.is_running(); });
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
    reached("probe: it met a full listener");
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

void add_crowds(StormDraft& draft) {
  draft.configure([&chance = draft.stream("budgets")](NodeConfig& config) {
    config.state_slice_rows = pick<std::size_t>(chance, {16, 4, 1});
    config.request_memory_bytes = pick<std::size_t>(chance, {64 << 10, 256 << 10});
    // An object in its record is read whole, as an item or a message is.
    config.s3_inline_bytes_max = pick<std::size_t>(chance, {4 << 10, 64 << 10});
    config.s3_chunk_bytes = std::max<std::size_t>(config.s3_inline_bytes_max, 16 << 10);
    const NodeConfig production;
    config.request_timeout = production.request_timeout;
    config.peer_calls_max = pick<std::size_t>(chance, {production.peer_calls_max, 4});
    config.peer_queue_bytes_max = production.peer_queue_bytes_max;
    config.snapshot_chunk_bytes = production.snapshot_chunk_bytes;
  });
  draft.add_episode<Crowds>();
}

void add_full_listener(StormDraft& draft) {
  // A crowd must fit once the idle clients have left.
  const std::size_t limit = draft.has("crowds") ? 128 : 64;
  draft.configure([limit](NodeConfig& config) { config.connections_max = limit; });
  draft.add_episode<FullListener>();
}

}  // namespace keelson::scenarios
