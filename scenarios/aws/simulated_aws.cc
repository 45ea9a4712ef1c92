// Tested by tests/scenarios/aws and the scenario aws_promises.
#include "scenarios/aws/simulated_aws.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "core/base/check.h"
#include "scenarios/aws/memory_network.h"
#include "scenarios/aws/region_nodes.h"
#include "scenarios/stage/promise_table.h"
#include "scenarios/stage/search.h"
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

}  // namespace

SimulatedAws::SimulatedAws(RunContext& context, SimulatedAwsOptions options,
                           std::set<std::string>& names)
    : context_(context),
      options_(std::move(options)),
      machine_(context.world.add_machine(options_.machine)),
      log_(context, machine_, names,
           options_.search != nullptr ? &options_.search->requests() : nullptr) {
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
  RegionNodes nodes(env,
                    {options_.layer.s3_domains, options_.s3_part_bytes_min, options_.observer});
  options_.layer.node = nodes.address_of("");
  options_.layer.node_of_region = [&](const std::string& region) {
    log_.on_further_region(region);
    return nodes.address_of(region);
  };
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
