// Crowds of clients upload, list and download at the same moment, at nodes whose limits are so
// small that little data is large. Some clients hang up, also while they wait for memory. Some send
// or read slowly but steadily.
//
// The first crowd meets the faults, and must only get no wrong bytes. The second one meets the
// healed cluster, with whatever the first has left of its budgets. All of its clients that stay
// must get the right answers, the fast ones soon. TurnCheck bounds the work of each turn.
#include <fmt/format.h>

#include "scenarios/node/clients/endpoint.h"
#include "scenarios/node/storms/parts/drawn_episode.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

namespace {

class Crowds : public DrawnEpisode {
 public:
  Crowds(Storm& storm, StormDraft& draft)
      : DrawnEpisode(storm, draft, "crowd"), slow_clients_(context_.world.add_machine("slow")) {}

  void play() override { start(); }
  void after_healing() override {
    end_process(client_);
    end_process(slow_clients_);
  }

  void at_rest() override {
    // Elections that were under way may still end.
    if (!context_.run_for(4 * storm_.config().election_timeout)) return;
    const std::size_t reigns = storm_.claim().reigns().size();
    calm_lives_ = lives();
    start();
    const auto is_over = [this] {
      return !is_calm() || (!client_.is_running() && !slow_clients_.is_running());
    };
    if (!context_.demand("crowds", "the clients were not served", std::chrono::seconds(15),
                         is_over))
      return;
    if (!is_calm()) return after_healing();
    // With several groups, nodes hand leadership over to balance it.
    if (storm_.group_count() == 1 && storm_.claim().reigns().size() != reigns) {
      return context_.fail("crowds", "the leader changed without a fault");
    }
    note_waits();
  }

 private:
  static constexpr std::size_t kClients = 12;
  static constexpr std::size_t kFoldersOfClient = 4;
  static constexpr std::size_t kBurst = 32;
  // A slow request takes three seconds, and is large after the first.
  static constexpr std::size_t kSlowBytes = 120'000;
  static constexpr Duration kSlowPause = std::chrono::milliseconds(100);
  static constexpr Duration kFastTimeMax = std::chrono::milliseconds(1500);

  void start() {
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
    ask(env, {.method = "PUT", .target = "/crowds"}, 200);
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
        ask(env, {.method = "PUT", .target = fmt::format("/slow/burst-{}", i)}, 200);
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
    ask(env, {.method = "PUT", .target = "/slow"}, 200);
    ask(env, upload, 200);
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
    if (ask(env, download, 200).value_or(film) != film)
      context_.fail("crowds", "a slow upload differs");
  }

  void upload(Env& env, std::size_t client) {
    ask(env, {.method = "PUT", .target = large_object(client), .body = large_body(client)}, 200);
    for (std::size_t folder = 0; folder < kFoldersOfClient; ++folder) {
      ask(env, {.method = "PUT", .target = fmt::format("/crowds/{}-{}/a", client, folder)}, 200);
    }
  }

  void list(Env& env, std::size_t client) {
    const Bytes page =
        ask(env, {.method = "GET", .target = "/crowds?list-type=2&delimiter=/"}, 200).value_or("");
    if (!is_calm()) return;
    if (page.find(fmt::format("<KeyCount>{}<", kClients * kFoldersOfClient)) == Bytes::npos) {
      context_.fail("crowds", "a listing has the wrong number of folders");
    }
    if (client == 0) ask(env, {.method = "DELETE", .target = "/crowds"}, 409);
  }

  void download(Env& env, std::size_t client) {
    const auto body = ask(env, {.method = "GET", .target = large_object(client)}, 200);
    if (body && *body != large_body(client)) {
      context_.fail("crowds", "a download differs from its upload");
    }
  }

  // Returns the body of the response, if that has this status.
  std::optional<Bytes> ask(Env& env, const HttpRequest& request, int status) {
    const Endpoint node = draw_endpoint(kS3Port);
    if (request.target != "/crowds" && request.target != "/slow" && chance_.chance(200'000)) {
      const Duration patience = std::chrono::microseconds(chance_.choose(10'000));
      const Manners leaves{
          .kind = Manners::Kind::disconnect, .part_per_thousand = 950, .pause = patience};
      (void)HttpClient(env.network, env.scheduler, node.address())
          .call(node.signed_request(request), Deadline::in(env.clock, patience),
                request.body.empty() ? Manners() : leaves);
    }
    return call(env, node, request, status);
  }

  std::optional<Bytes> call(Env& env, const Endpoint& node, const HttpRequest& request, int status,
                            const Manners& manners = {}) {
    const Deadline deadline = manners.kind == Manners::Kind::polite
                                  ? Deadline::in(env.clock, kFastTimeMax)
                                  : Deadline::never();
    CallResult result = HttpClient(env.network, env.scheduler, node.address())
                            .call(node.signed_request(request), deadline, manners);
    if (result.end == CallResult::End::answered && result.response.status == status) {
      return std::move(result.response.body);
    }
    if (is_calm()) {
      context_.fail("crowds", "status",
                    fmt::format("{} {} got {}, not {}: {}{}", request.method, request.target,
                                result.response.status, status, result.why, result.response.body));
    }
    return std::nullopt;
  }

  void note_waits() {
    Node* const node = cluster_.node(1 + storm_.core().front());
    if (node == nullptr) return;
    const std::string metrics = node->metrics().render();
    if (metrics.find("\nkeelson_http_memory_waits_total 0") == std::string::npos) {
      context_.report.reached("crowds: a request waited for memory");
    }
    if (metrics.find("\nkeelson_http_spooled_bytes_total 0") == std::string::npos) {
      context_.report.reached("crowds: bytes waited on the disk");
    }
  }

  sim::Machine& slow_clients_;
  bool have_slow_ones_begun_ = false;
  std::optional<std::uint64_t> calm_lives_;  // It is set for the second crowd.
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

}  // namespace keelson::scenarios
