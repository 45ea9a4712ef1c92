// Tested by tests/real/aws_faults/test_faults.py and the scenarios aws_promises and aws_referee.
// Tested by tests/scenarios/aws/test_reaching_it.py.
#include "core/aws_faults/fault_layer.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/aws/request_id.h"
#include "core/aws_faults/replies.h"
#include "core/base/check.h"
#include "core/http/http_server.h"

namespace keelson::aws_faults {

namespace {

using namespace std::chrono_literals;

// The SDKs try three times by default. Only an outage makes a request fail more often than this.
constexpr int kStrikesInARowMax = 2;
constexpr std::size_t kStruckRequestsMax = 10'000;
constexpr Duration kPauseBetweenOutages = 30s;
constexpr std::size_t kBodyBytesMax = std::size_t{1} << 30;

// An SDK's retries share an id. The program's own retries share only what they ask for.
std::set<std::uint64_t> hashes_of_retries(const Call& call) {
  const std::string asked =
      call.client + call.operation + call.resource + std::string(call.parameter("partNumber"));
  std::set<std::uint64_t> hashes = {hash64(asked, hash64(call.document))};
  const std::string_view invocation = invocation_of(call.http);
  if (!invocation.empty()) hashes.insert(hash64(invocation));
  return hashes;
}

// Scripts wait for these paths of the emulators that the layer stands in for.
std::optional<api::HttpResponse> answer_health_check(const api::HttpRequest& request) {
  const bool is_signed = request.headers.find("Authorization") != nullptr;
  if (!is_signed && request.raw_path.starts_with("/minio/health/")) return api::HttpResponse();
  constexpr std::pair<std::string_view, const char*> kPages[] = {
      {"/_localstack/health", R"({"services": {"dynamodb": "running", "s3": "running", )"
                              R"("sns": "running", "sqs": "running"}})"},
      {"/_localstack/init", R"({"completed": {"BOOT": true, "START": true, "READY": true, )"
                            R"("SHUTDOWN": false}, "scripts": []})"},
      {"/_localstack/init/ready", R"({"completed": true, "scripts": []})"}};
  for (const auto& [path, body] : kPages) {
    if (request.raw_path != path) continue;
    return api::HttpResponse{.headers = {{"Content-Type", "application/json"}}, .body = body};
  }
  return std::nullopt;
}

// The node builds the URLs in its replies from the Host header.
void use_port_of(const Address& address, api::HttpRequest& request) {
  const std::string host(request.headers.get("Host"));
  if (host.empty()) return;
  request.headers.set("Host", host.substr(0, host.rfind(':')) + address.substr(address.rfind(':')));
}

}  // namespace

// One listener.
class FaultLayer::Front : public api::HttpHandler {
 public:
  Front(FaultLayer& layer, Network& network, Address stands_for)
      : layer_(layer),
        stands_for_(std::move(stands_for)),
        server_(layer.env_.clock, layer.env_.scheduler, network, *this, layer.metrics_,
                server_options()) {}

  api::HttpServer& server() { return server_; }
  std::size_t body_limit(const api::HttpRequest&) const override { return kBodyBytesMax; }

  api::HttpResponse handle(const api::HttpRequest& request, Deadline) override {
    Connection* const connection = std::exchange(connection_, nullptr);
    CHECK(connection != nullptr);
    Reply reply = layer_.handle(request, stands_for_, *connection);
    if (reply) return *std::move(reply);
    connection->reset();
    return {};  // The server fails to write this.
  }

 private:
  api::HttpServerOptions server_options() {
    api::HttpServerOptions options;
    options.listener = "aws";
    options.request_time = options.write_time = 1h;
    options.long_waits = this;  // A delay ends when the client gives up.
    // The server calls this just before handle(). It owns the connection, which is not const.
    options.describe_client = [this](const Connection& connection, api::HttpRequest&) {
      connection_ = const_cast<Connection*>(&connection);
    };
    return options;
  }

  FaultLayer& layer_;
  const Address stands_for_;
  Connection* connection_ = nullptr;
  api::HttpServer server_;
};

struct FaultLayer::LateWrite {
  LateWrite(FaultLayer& layer, const Exchange& exchange, Region& region,
            std::vector<std::string> targets, bool follows)
      : number(exchange.number),
        call(exchange.call),
        follows_newer_write(follows),
        pending(layer.conflicts_, call, region, std::move(targets)) {}

  bool is_due_after(const PendingWrite& newer) const {
    const bool is_retry =
        call.label() == newer.call.label() && call.http.body == newer.call.http.body;
    return follows_newer_write && !is_retry && &newer.region == &pending.region &&
           !newer.call.is_partiql() &&
           std::ranges::find_first_of(pending.targets, newer.targets) != pending.targets.end();
  }

  const std::uint64_t number;
  const Call call;
  const bool follows_newer_write;
  const PendingWrite pending;
};

FaultLayer::FaultLayer(Env& env, LayerOptions options, Draws& draws, Journal& journal)
    : env_(env),
      options_(std::move(options)),
      journal_(journal),
      sites_(draws, options_.rates),
      delays_(env, draws, options_.longest_delay),
      region_map_(options_.usual_region),
      late_writes_(env.scheduler) {
  CHECK(options_.longest_delay > 0s);
}

FaultLayer::~FaultLayer() = default;

Result<Address> FaultLayer::listen(Network& network, const Address& address,
                                   const Address& stands_for) {
  auto front = std::make_unique<Front>(*this, network, stands_for);
  TRY(front->server().start(address));
  return fronts_.emplace_back(std::move(front))->server().address();
}

api::HttpResponse FaultLayer::send_plainly(const api::HttpRequest& request) {
  const Call call = parse_call(request, options_.s3_domains);
  return region_of(call).perform_plainly(call);
}

Region& FaultLayer::region_of(const Call& call) {
  const std::string name = options_.node_of_region ? region_map_.place(call) : "";
  const auto nodes = name.empty() ? options_.nodes : std::vector{options_.node_of_region(name)};
  return regions_.try_emplace(name, env_, nodes, sites_, delays_).first->second;
}

FaultLayer::Reply FaultLayer::handle(const api::HttpRequest& request, const Address& stands_for,
                                     Connection& connection) {
  if (auto reply = answer_health_check(request)) return reply;
  Call call = parse_call(request, options_.s3_domains);
  restore_receipt_handles(call);
  const std::set<std::uint64_t> hashes = hashes_of_retries(call);
  if (!options_.keeps_invocation_ids) remove_headers(call.http, {"amz-sdk-", "aws-sdk-"});
  Region& region = region_of(call);
  const bool is_unsupported = call.service != Service::other && region_map_.links_two_nodes(call);
  if (!stands_for.empty() && !is_unsupported) {
    if (call.service != Service::other) use_port_of(stands_for, call.http);
    return region.perform_plainly(call);
  }
  Exchange exchange(++requests_, call, connection, &sites_, journal_);
  if (retries_.size() > kStruckRequestsMax) retries_.clear();
  // The count goes up first, because this fiber is killed if the client gives up.
  for (const std::uint64_t hash : hashes) {
    Retries& retries = retries_.try_emplace(hash, Retries{exchange.number}).first->second;
    if (retries.has_failed) exchange.first_try = std::min(exchange.first_try, retries.first_try);
    if (++retries.strikes_in_a_row > kStrikesInARowMax) exchange.spare();
  }
  Reply reply;
  if (is_unsupported) {
    reply = error_reply(call, 501, "NotImplemented",
                        "The simulated AWS delivers no notifications from one region to another.");
  } else {
    reply =
        call.service == Service::other ? region.perform_plainly(call) : disturb(exchange, region);
  }
  for (const std::uint64_t hash : hashes) {
    if (!exchange.is_struck()) retries_.erase(hash);
    if (const auto found = retries_.find(hash); found != retries_.end()) {
      found->second.first_try = exchange.first_try;
      found->second.has_failed = !reply || reply->status >= 400;
    }
  }
  exchange.end(reply ? &*reply : nullptr);
  return reply;
}

FaultLayer::Reply FaultLayer::disturb(Exchange& exchange, Region& region) {
  const Call& call = exchange.call;
  if (auto refusal = refuse(exchange, region)) return refusal;
  if (auto reply = region.transitions().answer(call)) return reply;
  const bool is_receive = call.is("ReceiveMessage");
  const bool is_write = call.is_write && !is_receive;
  const bool needs_targets = sites_.is_enabled(Fault::conflict) || sites_.is_enabled(Fault::late);
  std::vector<std::string> targets;
  if ((is_write || call.is_transaction()) && needs_targets && !sites_.is_calm())
    targets = targets_of(call, region);
  if (auto refusal = conflicts_.refuse(exchange, region, targets)) return refusal;
  std::optional<PendingWrite> pending;
  if (is_write) {
    if (auto dice = exchange.draw(Fault::late)) {
      do_late(exchange, region, std::move(targets), *dice);
      return std::nullopt;
    }
    pending.emplace(conflicts_, call, region, std::move(targets));
  }
  if (auto dice = exchange.draw(Fault::slow)) {
    const bool is_reply_slow = dice->roll(2) == 1;
    const Duration delay = delays_.draw(*dice);
    exchange.strike(Fault::slow,
                    (is_reply_slow ? "the reply takes " : "the request waits ") + say_delay(delay));
    if (!is_reply_slow) delays_.wait(delay);
    api::HttpResponse reply = perform(exchange, region, pending);
    if (is_reply_slow) delays_.wait(delay);
    return reply;
  }
  auto dice = call.is_write ? exchange.draw(Fault::unconfirmed) : std::nullopt;
  if (dice) exchange.spare();
  api::HttpResponse reply = perform(exchange, region, pending);
  const bool is_done = reply.status < 300 && (!is_receive || reply.body.contains("ReceiptHandle"));
  if (dice && is_done) return leave_unconfirmed(exchange, *dice);
  return reply;
}

std::optional<api::HttpResponse> FaultLayer::refuse(Exchange& exchange, Region& region) {
  const Call& call = exchange.call;
  const auto outage = region.outages.find(call.service);
  if (outage != region.outages.end() && !delays_.is_over(outage->second.end)) {
    return outage->second.refuse(call);
  }
  const bool is_too_soon = outage != region.outages.end() &&
                           env_.clock.now() < outage->second.end + kPauseBetweenOutages;
  if (auto dice = is_too_soon ? std::nullopt : exchange.draw(Fault::outage)) {
    const Duration length = std::min<Duration>((1 + dice->roll(8)) * 1s, options_.longest_delay);
    const auto refusal = dice->is_extended() ? over_quota_reply : throttled_reply;
    region.outages[call.service] = {env_.clock.now() + length, refusal};
    exchange.strike(Fault::outage,
                    "the service throttles every request during the next " + say_delay(length));
    return refusal(call);
  }
  auto dice = exchange.draw(Fault::refused);
  if (!dice) return std::nullopt;
  if (dice->is_extended()) {
    const std::vector<PassingError> errors = other_passing_errors(call);
    const PassingError& error = errors[dice->roll(errors.size())];
    exchange.strike(Fault::refused, std::string("nothing was done; the client got ") + error.code);
    return error_reply(call, error.status, error.code, error.message);
  }
  const bool is_throttled = dice->roll(2) == 1;
  exchange.strike(Fault::refused, std::string("nothing was done; the client got ") +
                                      (is_throttled ? "a throttling error" : "a 500"));
  return is_throttled ? throttled_reply(call) : internal_error_reply(call);
}

void FaultLayer::do_late(Exchange& exchange, Region& region, std::vector<std::string> targets,
                         Dice dice) {
  constexpr Duration kLatest = 10s;
  // A delay alone would seldom end between a newer write and the read that follows it.
  const bool follows = dice.roll(2) == 1 && !targets.empty() && !exchange.call.is_partiql();
  const Duration delay = std::min(kLatest, follows ? delays_.longest : delays_.draw(dice));
  exchange.strike(Fault::late,
                  std::string("the connection was reset; the request is carried out ") +
                      (follows ? "after a newer write of its key, or " : "") + say_delay(delay) +
                      " later");
  held_writes_.emplace_back(*this, exchange, region, std::move(targets), follows);
  late_writes_.spawn("late write", [this, number = exchange.number, delay] {
    delays_.wait_unseen(delay);
    carry_out(number);
  });
}

void FaultLayer::carry_out(std::uint64_t number) {
  const auto held = std::ranges::find(held_writes_, number, &LateWrite::number);
  if (held == held_writes_.end()) return;
  std::list<LateWrite> begun;
  begun.splice(begun.end(), held_writes_, held);
  const Call& call = begun.front().call;
  journal_.on_late_write(number, call, begun.front().pending.region.perform_plainly(call).status);
}

void FaultLayer::let_late_writes_follow(const PendingWrite& newer) {
  std::vector<std::uint64_t> due;
  for (const LateWrite& late : held_writes_) {
    if (late.is_due_after(newer)) due.push_back(late.number);
  }
  for (const std::uint64_t number : due) carry_out(number);
}

FaultLayer::Reply FaultLayer::leave_unconfirmed(Exchange& exchange, Dice dice) {
  enum class Told : std::uint8_t { error, reset, nothing };
  constexpr Told kTold[] = {Told::error, Told::error, Told::reset,
                            Told::error, Told::reset, Told::nothing};
  static_assert(std::ranges::find(kTold, Told::nothing) - kTold == Dice::kFirstWithoutReply);
  constexpr const char* kWords[] = {"the client got a 500", "the connection was reset",
                                    "the client got no reply"};
  const Told told = kTold[dice.roll(std::size(kTold))];
  exchange.strike(Fault::unconfirmed,
                  std::string("it took effect, but ") + kWords[static_cast<std::size_t>(told)]);
  if (told == Told::error) return internal_error_reply(exchange.call);
  if (told == Told::nothing) delays_.wait(options_.longest_delay);
  return std::nullopt;
}

api::HttpResponse FaultLayer::perform(Exchange& exchange, Region& region,
                                      std::optional<PendingWrite>& pending) {
  api::HttpResponse reply = region.perform(exchange);
  if (pending && reply.status < 300) let_late_writes_follow(*pending);
  pending.reset();
  return reply;
}

std::string RegionMap::place(const Call& call) {
  if (call.service == Service::s3 || call.service == Service::other) return "";
  const bool is_on_tables = call.service == Service::dynamodb;
  const bool creates = call.operation.starts_with("Create");
  std::string& first = is_on_tables ? first_with_tables_ : first_with_queues_;
  if (first.empty() && creates) first = call.region.empty() ? usual_ : call.region;
  if (first.empty() || call.region.empty() || call.region == first) return "";
  if (creates && !is_on_tables) others_with_queues_.insert(call.region);
  return call.region;
}

bool RegionMap::links_two_nodes(const Call& call) const {
  const bool subscribes = call.is("Subscribe");
  if (!subscribes && !call.operation.starts_with("PutBucketNotification")) return false;
  const std::string_view arns = subscribes ? call.parameter("Endpoint") : call.http.body;
  const std::string& own = subscribes && !call.region.empty() ? call.region : first_with_queues_;
  const auto is_linked = [&](const std::string& region) {
    return region != own && !region.empty() && arns.contains(":" + region + ":");
  };
  return is_linked(first_with_queues_) || std::ranges::any_of(others_with_queues_, is_linked);
}

}  // namespace keelson::aws_faults
