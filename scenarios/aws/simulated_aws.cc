// Tested by tests/scenarios/aws and the scenario aws_promises.
// Tested by tests/scenarios/aws/test_reaching_it.py.
#include "scenarios/aws/simulated_aws.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/aws/region.h"
#include "core/aws_faults/upstream.h"
#include "core/base/check.h"
#include "core/node/node.h"
#include "core/runtime/env.h"
#include "core/runtime/network.h"
#include "core/runtime/scheduler.h"
#include "core/runtime/sync.h"
#include "core/runtime/task_group.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/search.h"
#include "sim/stream_table.h"

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;

constexpr Duration kStartsWithin = 30s;
constexpr std::uint64_t kChancesOfShortProgram = 200;
// Without a limit, the delays in a long suite would add up to its timeout.
constexpr Duration kDelaysOfCommand = 5min;

// The node's lines would be noise among those of the programs under test.
class SilentLog : public EventLog {
 public:
  void event(std::string_view, std::string_view) override {}
};

Result<void> send_first_requests(aws_faults::FaultLayer& layer,
                                 const std::vector<api::HttpRequest>& requests) {
  for (const api::HttpRequest& request : requests) {
    const api::HttpResponse reply = layer.send_plainly(request);
    if (reply.status == 200) continue;
    return Error{ErrorCode::invalid_argument,
                 fmt::format("{} {} {} was refused: {}", request.method, request.raw_path,
                             request.body, reply.body)};
  }
  return {};
}

std::uint64_t bound_without_delay(aws_faults::Fault fault, std::uint64_t bound) {
  using aws_faults::Fault;
  if (fault == Fault::unconfirmed) return 1 + aws_faults::Dice::kFirstWithoutReply;
  return fault == Fault::slow || fault == Fault::stalled_body ? 1 : bound;
}

// MemoryNetwork: streams between the fibers of one process. They have no delay and no limit, and
// are not in the trace, so no fault of the world's network reaches them.
// It outlives its listeners. Port 0 is a port like any other.
class MemoryNetwork : public Network {
 public:
  explicit MemoryNetwork(Scheduler& scheduler) : scheduler_(scheduler) {}

  Result<std::unique_ptr<Listener>> listen(const Address& address) override;
  Result<std::unique_ptr<Connection>> connect(const Address& address, Deadline deadline) override;

 private:
  class Port;

  Scheduler& scheduler_;
  std::map<Address, Port*> ports_;
};

// Tested by every run with a simulated AWS.

// One direction of a stream.
struct MemoryPipe {
  explicit MemoryPipe(Scheduler& scheduler) : changed(scheduler) {}

  void close() {
    is_closed = true;
    changed.notify_all();
  }

  Bytes bytes;
  std::size_t read = 0;
  bool is_closed = false;
  WaitQueue changed;
};

// A reset looks like the end of the stream.
class MemoryConnection : public Connection {
 public:
  MemoryConnection(std::shared_ptr<MemoryPipe> in, std::shared_ptr<MemoryPipe> out)
      : in_(std::move(in)), out_(std::move(out)) {}
  ~MemoryConnection() override {
    in_->close();
    out_->close();
  }

  Result<std::size_t> read(std::span<char> into, Deadline deadline) override {
    while (in_->read == in_->bytes.size() && !in_->is_closed) {
      if (!in_->changed.wait(deadline)) return Error{ErrorCode::timed_out, "nothing was sent"};
    }
    const std::size_t count = in_->bytes.copy(into.data(), into.size(), in_->read);
    in_->read += count;
    return count;
  }
  Result<void> write(BytesView bytes, Deadline) override {
    if (out_->is_closed) return Error{ErrorCode::connection_lost, "the stream is closed"};
    out_->bytes += bytes;
    out_->changed.notify_all();
    return {};
  }
  void shutdown_write() override { out_->close(); }
  void reset() override {
    in_->close();
    out_->close();
  }
  void set_on_break(std::function<void()>) override {}
  Address peer() const override { return "127.0.0.1:1"; }

 private:
  const std::shared_ptr<MemoryPipe> in_;
  const std::shared_ptr<MemoryPipe> out_;
};

class MemoryNetwork::Port : public Listener {
 public:
  Port(MemoryNetwork& network, Address address)
      : waiting(network.scheduler_, SIZE_MAX), network_(network), address_(std::move(address)) {
    network_.ports_[address_] = this;
  }
  ~Port() override { network_.ports_.erase(address_); }

  Result<std::unique_ptr<Connection>> accept(Deadline deadline) override {
    auto connection = waiting.pop(deadline);
    if (!connection) return Error{ErrorCode::timed_out, "no client has connected"};
    return *std::move(connection);
  }
  Address address() const override { return address_; }

  Queue<std::unique_ptr<Connection>> waiting;

 private:
  MemoryNetwork& network_;
  const Address address_;
};

Result<std::unique_ptr<Listener>> MemoryNetwork::listen(const Address& address) {
  if (ports_.contains(address)) return Error{ErrorCode::unavailable, address + " is in use"};
  return std::unique_ptr<Listener>(std::make_unique<Port>(*this, address));
}

Result<std::unique_ptr<Connection>> MemoryNetwork::connect(const Address& address, Deadline) {
  const auto port = ports_.find(address);
  if (port == ports_.end()) return Error{ErrorCode::unavailable, "nothing listens at " + address};
  const auto there = std::make_shared<MemoryPipe>(scheduler_);
  const auto back = std::make_shared<MemoryPipe>(scheduler_);
  const bool is_queued =
      port->second->waiting.try_push(std::make_unique<MemoryConnection>(there, back));
  CHECK(is_queued);
  return std::unique_ptr<Connection>(std::make_unique<MemoryConnection>(back, there));
}

// RegionNodes: the nodes behind the fault layer. Each is a cluster of its own.
class RegionNodes {
 public:
  struct Options {
    std::vector<std::string> s3_domains;
    std::size_t s3_part_bytes_min;
    raft::RaftObserver* observer;  // It watches the first node, and may be null.
  };

  // `env` outlives this object.
  RegionNodes(Env& env, Options options)
      : env_(env), options_(std::move(options)), fibers_(env.scheduler) {}

  // Starts the region's node unless it runs, and suspends until it serves. The first node's region
  // is the empty text. A node that cannot start ends the process.
  Address address_of(const std::string& region);

 private:
  struct Started {
    explicit Started(Scheduler& scheduler) : serves(scheduler) {}

    Address address;
    Event serves;
  };

  void run_node(const std::string& region, std::size_t number);

  Env& env_;
  const Options options_;
  std::map<std::string, Started> nodes_;
  TaskGroup fibers_;
};

// One folder of a disk.
class FolderDisk : public Disk {
 public:
  FolderDisk(Disk& disk, std::string folder) : disk_(disk), folder_(std::move(folder)) {}

  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode,
                                     Deadline deadline) override {
    return disk_.open(whole(path), mode, deadline);
  }
  Result<void> rename(const std::string& from, const std::string& to, Deadline deadline) override {
    return disk_.rename(whole(from), whole(to), deadline);
  }
  Result<void> remove(const std::string& path, Deadline deadline) override {
    return disk_.remove(whole(path), deadline);
  }
  Result<void> create_directory(const std::string& path, Deadline deadline) override {
    return disk_.create_directory(whole(path), deadline);
  }
  Result<std::vector<std::string>> list(const std::string& path, Deadline deadline) override {
    return disk_.list(whole(path), deadline);
  }
  Result<void> sync_directory(const std::string& path, Deadline deadline) override {
    return disk_.sync_directory(whole(path), deadline);
  }
  Result<std::uint64_t> free_bytes() override { return disk_.free_bytes(); }

 private:
  std::string whole(const std::string& path) const {
    return path.empty() ? folder_ : folder_ + "/" + path;
  }

  Disk& disk_;
  const std::string folder_;
};

NodeConfig lone_node_config(const RegionNodes::Options& options, const std::string& host) {
  NodeConfig config;
  config.node_id = NodeId(1);
  config.cluster_id = "aws";
  config.bootstrap = true;
  config.bootstrap_wait = Duration::zero();
  config.clock_step_wait = Duration::zero();
  config.raft_listen = host + ":7000";
  config.peers = {{config.node_id, config.raft_listen}};
  config.s3_listen = host + ":9000";
  config.dynamodb_listen = host + ":9001";
  config.sqs_listen = host + ":9002";
  config.shared_listen = host + ":4566";
  config.allowed_origins = {"*"};  // AWS serves every page, and sandboxes none.
  config.sandboxing = Sandboxing::nowhere;
  config.region = api::kAnyRegion;
  config.s3_domains = options.s3_domains;
  config.s3_part_bytes_min = options.s3_part_bytes_min;
  config.encrypted_at_rest = true;  // Clients may then ask for server-side encryption.
  config.pretends_encryption = true;
  config.connections_max = 1 << 16;
  config.scrub_interval = Duration::zero();
  config.wal_preallocate_bytes = 4 << 10;
  // A lone node has no peer to notice, and rare ticks make idle time cheap.
  config.heartbeat_interval = 500ms;
  config.election_timeout = 1s;
  return config;
}

void wait_until_it_serves(Env& env, const Address& address) {
  const aws_faults::Upstream node(env.clock, env.network, {address});
  api::HttpRequest list_buckets;
  list_buckets.method = "GET";
  list_buckets.set_target("/");
  list_buckets.headers.add("Host", address);
  while (node.send(list_buckets).status != 200) env.scheduler.sleep_for(10ms);
}

Address RegionNodes::address_of(const std::string& region) {
  const auto [node, is_new] = nodes_.try_emplace(region, env_.scheduler);
  // The caller's fiber is killed if its client gives up, so the node has another one.
  if (is_new)
    fibers_.spawn("node", [this, region, number = nodes_.size()] { run_node(region, number); });
  (void)node->second.serves.wait(Deadline::never());
  return node->second.address;
}

void RegionNodes::run_node(const std::string& region, std::size_t number) {
  FolderDisk folder(env_.disk, fmt::format("region-{}", number));
  if (!region.empty()) CHECK(folder.create_directory("", Deadline::never()).has_value());
  Env env{env_.clock,   env_.network,        region.empty() ? env_.disk : folder,
          env_.random,  env_.scheduler,      env_.workers,
          env_.process, env_.stop_requested, env_.log,
          env_.marks};
  Node node(env, lone_node_config(options_, fmt::format("127.0.{}.{}", number / 256, number % 256)),
            region.empty() ? options_.observer : nullptr);
  if (const Result<bool> started = node.start(); !started)
    env.process.fail_stop(started.error().message);
  Started& entry = nodes_.at(region);
  entry.address = node.config().shared_listen;
  wait_until_it_serves(env, entry.address);
  entry.serves.set();
  (void)env.stop_requested.wait(Deadline::never());
}

}  // namespace

SimulatedAws::SimulatedAws(RunContext& context, SimulatedAwsOptions options,
                           std::set<std::string>& names)
    : context_(context),
      options_(std::move(options)),
      machine_(context.world.add_machine(options_.machine)),
      log_(context, machine_, names,
           options_.search != nullptr ? &options_.search->requests() : nullptr, options_.on_fault) {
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
    if (!served)
      context_.fail(promise::kSetup, "aws", "the simulated AWS: " + served.error().message);
  });
  if (!context_.run_until([this] { return layer_ != nullptr; },
                          context_.world.now() + kStartsWithin)) {
    context_.fail(kSimulatorFault, "aws", "the simulated AWS did not start");
  }
}

SimulatedAws::~SimulatedAws() {
  record_last_delay();
  end_process(machine_);
  machine_.set_on_ended({});
  if (context_.report.failed()) log_.explain_failure();
}

// Each delay follows a draw, so the total grows by one delay between two of them.
void SimulatedAws::record_last_delay() {
  if (options_.search == nullptr || layer_ == nullptr) return;
  const Duration before = std::exchange(time_delayed_, layer_->time_delayed());
  std::int64_t& longest = options_.search->requests().longest_delay_ns;
  longest = std::max(longest, (time_delayed_ - before).count());
}

void SimulatedAws::settle() {
  CHECK(is_calm());
  // Clients that write all the time may never leave a gap. Late writes need only a moment.
  (void)context_.run_until([this] { return layer_ == nullptr || !layer_->has_pending_writes(); },
                           context_.world.now() + 1s);
}

std::uint64_t SimulatedAws::rarely(const aws_faults::Opportunity& opportunity,
                                   std::uint32_t per_million, std::uint64_t bound) {
  record_last_delay();
  Visits& visits = visits_[opportunity.site];
  const bool is_retry = !visits.first_tries.insert(opportunity.first_try).second;
  RequestRecord::Draw draw{.stream = stream_name(sim::StreamKind::aws_fault, opportunity.site),
                           .nth = visits.count++,
                           .nth_without_retries = visits.first_tries.size() - 1,
                           .is_of_retry = is_retry};
  const std::uint32_t rate = rate_of(opportunity, is_retry, per_million);
  const bool is_hurried = options_.search != nullptr && context_.choices.fixed_count() == 0 &&
                          layer_->time_delayed() > kDelaysOfCommand;
  draw.value =
      context_.choices.stream(draw.stream)
          .rarely(rate, is_hurried ? bound_without_delay(opportunity.fault, bound) : bound);
  log_.on_draw(opportunity, draw);
  if (options_.sites != nullptr) {
    const aws_faults::Call& call = opportunity.call;
    options_.sites->push_back({draw.stream, draw.nth, context_.world.now().ns, opportunity.site,
                               call.label() + call.http.body.substr(0, 300)});
  }
  return draw.value;
}

std::uint32_t SimulatedAws::rate_of(const aws_faults::Opportunity& opportunity, bool is_retry,
                                    std::uint32_t if_blind) {
  // These requests mostly come from a test's fixtures, whose failures would hide the program's.
  const bool is_of_fixture = opportunity.call.creates_or_deletes_resource() &&
                             opportunity.fault != aws_faults::Fault::not_ready;
  // A stored run may have struck one, and a replay can strike only where the rate is not 0.
  if (is_of_fixture && options_.spares_resources) return context_.choices.fixed_count() > 0 ? 1 : 0;
  context_.report.reached(kRequestChancePath);
  if (options_.search == nullptr) return if_blind;
  Chances& chances = options_.search->chances();
  // A short program gets a share of only a few faults, so it keeps the random ones, too.
  const std::uint32_t if_spared =
      chances.count(ChanceKind::request) <= kChancesOfShortProgram ? if_blind : 0;
  // The baseline has no retries. If they counted, later faults would strike too early.
  if (is_retry && !chances.is_blind(ChanceKind::request)) return if_spared;
  const Chance chance{
      .kind = ChanceKind::request, .series = opportunity.site, .is_last_resort = is_of_fixture};
  return std::max(chances.meet(chance).rate(if_blind), if_spared);
}

// Each run has some of the faults, so that a common one does not hide a rare one. The others keep
// the least rate, and so a shrunk run needs none of these choices. A few faults are favoured,
// because a short program gives each of them only one opportunity.
aws_faults::Rates SimulatedAws::draw_rates() {
  constexpr std::size_t kAlwaysOnUpTo = 3;
  constexpr std::uint32_t kPercent[] = {100, 25, 100, 200};
  constexpr std::uint32_t kFavouredPercent = 800;
  constexpr std::uint32_t kRateMax = 600'000;
  sim::ChoiceStream& stream = context_.choices.stream(stream_name(sim::StreamKind::aws_rates));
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
  const bool has_own_nodes = options_.layer.nodes.empty();
  Env env{machine_env.clock,
          has_own_nodes ? inner_network : machine_env.network,
          machine_env.disk,
          machine_env.random,
          machine_env.scheduler,
          machine_env.workers,
          machine_env.process,
          machine_env.stop_requested,
          log,
          marks};
  RegionNodes nodes(env,
                    {options_.layer.s3_domains, options_.s3_part_bytes_min, options_.observer});
  if (has_own_nodes) {
    options_.layer.nodes = {nodes.address_of("")};
    options_.layer.node_of_region = [&](const std::string& region) {
      log_.on_further_region(region);
      return nodes.address_of(region);
    };
  }
  std::optional<HttpsNetwork> https;
  if (options_.authority != nullptr) {
    https.emplace(machine_env, *options_.authority, options_.ip_address);
  }
  aws_faults::FaultLayer layer(env, options_.layer, *this, log_);
  TRY(send_first_requests(layer, options_.first_requests));
  TRY(open_ports(layer, https ? *https : machine_env.network));
  layer_ = &layer;
  (void)env.stop_requested.wait(Deadline::never());
  return {};
}

Result<void> SimulatedAws::open_ports(aws_faults::FaultLayer& layer, Network& network) const {
  const auto at = [this](std::uint16_t port) {
    return fmt::format("{}:{}", machine_.name(), port);
  };
  TRY(layer.listen(network, at(kAwsPort)));
  TRY(layer.listen(network, at(kAwsTruePort), at(kAwsPort)));
  for (const std::uint16_t port : options_.ports) {
    if (port != kAwsPort && port != kAwsTruePort) TRY(layer.listen(network, at(port)));
  }
  return {};
}

}  // namespace keelson::scenarios
