// Tested by tests/scenarios/aws and the scenario aws_promises.
#include "scenarios/aws/simulated_aws.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "core/aws/region.h"
#include "core/base/check.h"
#include "core/node/node.h"
#include "scenarios/aws/memory_network.h"
#include "scenarios/stage/search.h"

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;

constexpr const char* kNodeAddress = "127.0.0.1:4566";
constexpr Duration kStartsWithin = 30s;

// The node's lines would be noise among those of the programs under test.
class SilentLog : public EventLog {
 public:
  void event(std::string_view, std::string_view) override {}
};

NodeConfig lone_node_config(const SimulatedAwsOptions& options) {
  NodeConfig config;
  config.node_id = NodeId(1);
  config.cluster_id = "aws";
  config.bootstrap = true;
  config.bootstrap_wait = Duration::zero();
  config.raft_listen = "127.0.0.1:7000";
  config.peers = {{config.node_id, config.raft_listen}};
  config.s3_listen = "127.0.0.1:9000";
  config.dynamodb_listen = "127.0.0.1:9001";
  config.sqs_listen = "127.0.0.1:9002";
  config.shared_listen = kNodeAddress;
  config.region = api::kAnyRegion;
  config.s3_domains = options.layer.s3_domains;
  config.s3_part_bytes_min = options.s3_part_bytes_min;
  config.encrypted_at_rest = true;  // Clients may then ask for server-side encryption.
  config.connections_max = 1 << 16;
  config.scrub_interval = Duration::zero();
  config.wal_preallocate_bytes = 4 << 10;
  // A lone node has no peer to notice, and rare ticks make idle time cheap.
  config.heartbeat_interval = 500ms;
  config.election_timeout = 1s;
  return config;
}

Result<void> send_first_requests(Env& env, const std::vector<api::HttpRequest>& requests) {
  const aws_faults::Upstream node(env.network, kNodeAddress);
  api::HttpRequest list_buckets;
  list_buckets.method = "GET";
  list_buckets.set_target("/");
  list_buckets.headers.add("Host", kNodeAddress);
  while (node.send(list_buckets).status != 200) env.scheduler.sleep_for(10ms);
  for (const api::HttpRequest& request : requests) {
    const api::HttpResponse reply = node.send(request);
    if (reply.status == 200) continue;
    return Error{ErrorCode::invalid_argument,
                 fmt::format("{} {} {} was refused: {}", request.method, request.raw_path,
                             request.body, reply.body)};
  }
  return {};
}

// These requests mostly come from a test's fixtures, whose failures would hide the program's.
bool is_site_of_fixture(std::string_view site) {
  const std::string_view operation = site.substr(site.rfind('/') + 1);
  constexpr std::string_view kResources[] = {"Bucket", "Queue", "Table", "Topic"};
  return (operation.starts_with("Create") || operation.starts_with("Delete")) &&
         std::ranges::any_of(kResources, [&](auto each) { return operation.ends_with(each); });
}

}  // namespace

SimulatedAws::SimulatedAws(RunContext& context, SimulatedAwsOptions options,
                           std::set<std::string>& names)
    : context_(context),
      options_(std::move(options)),
      machine_(context.world.add_machine(options_.machine)),
      log_(context, machine_, names) {
  options_.layer.node = kNodeAddress;
  if (options_.search != nullptr) {
    Duration& longest = options_.layer.longest_delay;
    longest = std::min(longest, options_.search->longest_request_delay().value_or(longest));
  }
  options_.layer.rates = draw_rates();
  machine_.set_on_ended([this](sim::EndReason reason, const std::string& why) {
    layer_ = nullptr;
    if (reason != sim::EndReason::fail_stopped) return;
    context_.fail(kSimulatorFault, "aws", "the simulated AWS has stopped: " + why);
  });
  machine_.start([this](Env& env) {
    const Result<void> served = serve(env);
    if (!served) context_.fail("setup", "aws", "the simulated AWS: " + served.error().message);
  });
  if (!context_.run_until([this] { return layer_ != nullptr; },
                          context_.world.now() + kStartsWithin)) {
    context_.fail(kSimulatorFault, "aws", "the simulated AWS did not start");
  }
}

SimulatedAws::~SimulatedAws() {
  end_process(machine_);
  machine_.set_on_ended({});
  const bool fails_anyway =
      options_.search != nullptr && options_.search->findings().seeds_failing_anyway > 0;
  if (!fails_anyway) context_.report.add_to_failure(log_.last_faults());
  context_.report.add_to_failure(log_.missing_operations());
}

void SimulatedAws::settle() {
  CHECK(is_calm());
  // Clients that write all the time may never leave a gap. Late writes need only a moment.
  (void)context_.run_until([this] { return layer_ == nullptr || !layer_->has_pending_writes(); },
                           context_.world.now() + 1s);
}

std::uint64_t SimulatedAws::rarely(std::string_view site, std::uint32_t per_million,
                                   std::uint64_t bound) {
  if (options_.search != nullptr) {
    const Chance chance{
        .kind = ChanceKind::request, .series = site, .is_last_resort = is_site_of_fixture(site)};
    per_million = options_.search->chances().meet(chance).rate(per_million);
  }
  return context_.choices.stream(concat({"aws/", site})).rarely(per_million, bound);
}

// Each run has some of the faults, so that a common one does not hide a rare one. The others keep
// the least rate, and so a shrunk run needs none of these choices. A few faults are favoured,
// because a short program gives each of them only one opportunity.
aws_faults::Rates SimulatedAws::draw_rates() {
  constexpr std::size_t kAlwaysOnUpTo = 3;
  constexpr std::uint32_t kPercent[] = {100, 25, 100, 200};
  constexpr std::uint32_t kFavouredPercent = 800;
  constexpr std::uint32_t kRateMax = 600'000;
  sim::ChoiceStream& stream = context_.choices.stream("plan/aws");
  const std::uint32_t usual_percent = sim::pick(stream, kPercent);
  aws_faults::Rates rates = {};
  for (const std::string& name : options_.faults) {
    const std::optional<aws_faults::Fault> fault = aws_faults::fault_named(name);
    CHECK(fault.has_value());
    const bool is_on = options_.faults.size() <= kAlwaysOnUpTo || stream.chance(600'000);
    const std::uint32_t percent = stream.chance(300'000) ? kFavouredPercent : usual_percent;
    rates[aws_faults::index_of(*fault)] =
        is_on ? std::min(aws_faults::usual_rate(*fault) / 100 * percent, kRateMax) : 1;
    context_.report.evidence().faults.try_emplace(reported_name(*fault), 0);
  }
  return rates;
}

Result<void> SimulatedAws::serve(Env& machine_env) {
  MemoryNetwork inner_network(machine_env.scheduler);
  SilentLog log;
  Marks marks;
  Env env{machine_env.clock,
          inner_network,
          machine_env.disk,
          machine_env.random,
          machine_env.scheduler,
          machine_env.workers,
          machine_env.process,
          machine_env.stop_requested,
          log,
          marks};
  Node node(env, lone_node_config(options_), options_.observer);
  TRY(node.start());
  TRY(send_first_requests(env, options_.first_requests));
  std::optional<HttpsNetwork> https;
  if (options_.authority != nullptr) {
    https.emplace(machine_env, *options_.authority, options_.ip_address);
  }
  aws_faults::FaultLayer layer(env, options_.layer, *this, log_);
  TRY(open_ports(layer, machine_env.network, https ? &*https : nullptr));
  layer_ = &layer;
  (void)env.stop_requested.wait(Deadline::never());
  return {};
}

Result<void> SimulatedAws::open_ports(aws_faults::FaultLayer& layer, Network& network,
                                      Network* https) const {
  using Port = aws_faults::FaultLayer::Port;
  constexpr std::uint16_t kHttpsPort = 443;
  const auto at = [this](std::uint16_t port) {
    return fmt::format("{}:{}", machine_.name(), port);
  };
  if (https != nullptr) TRY(layer.listen(*https, at(kHttpsPort), Port::with_faults));
  if (options_.port_without_faults != 0) {
    TRY(layer.listen(network, at(options_.port_without_faults), Port::without_faults));
  }
  for (const std::uint16_t port : options_.ports) {
    if (https != nullptr && port == kHttpsPort) continue;
    TRY(layer.listen(network, at(port), Port::with_faults));
  }
  return {};
}

}  // namespace keelson::scenarios
