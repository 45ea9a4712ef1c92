// Tested by tests/scenarios/node/tours/tours_test.cc.
#include "scenarios/node/tours/tour_client.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/number.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/tours/encoding.h"
#include "scenarios/node/tours/variants.h"
#include "scenarios/stage/client_trace.h"

namespace keelson::scenarios::tours {

namespace {

using std::chrono::milliseconds;

constexpr Duration kPatience = milliseconds(2500);
constexpr Duration kVariantPatience = milliseconds(500);
constexpr int kAttemptsMax = 14;
// No script relies on a span shorter than the five minutes in which a FIFO queue deduplicates.
constexpr std::int64_t kWallSpanMsMax = 240'000;

Result<Step> expanded(Step step, const Variables& variables) {
  Request& request = step.request;
  std::vector<std::string*> texts = {&request.path, &request.body, &step.until};
  for (HttpField& each : request.parameters) texts.push_back(&each.value);
  for (HttpField& each : request.headers) texts.push_back(&each.value);
  for (std::string& each : step.expected.has) texts.push_back(&each);
  for (std::string& each : step.expected.lacks) texts.push_back(&each);
  if (step.expected.body) texts.push_back(&*step.expected.body);
  if (request.keys)
    texts.insert(texts.end(), {&request.keys->access_key, &request.keys->secret_key});
  for (std::string* const text : texts) {
    TRY(*text, expand(*text, variables));
  }
  return step;
}

// A trace has lines of text, while bodies have any bytes.
std::string in_one_line(std::string text) {
  std::ranges::replace_if(
      text, [](char c) { return c < ' ' || c > '~'; }, '?');
  return text;
}

std::string describe(const Request& request, const HttpRequest& http) {
  std::string words = request.action.empty() ? http.method + " " + http.target : request.action;
  for (const auto& [name, value] : request.headers) words += fmt::format(", {}: {}", name, value);
  if (!http.body.empty()) words += " " + http.body;
  return in_one_line(words.substr(0, 600));
}

std::optional<int> port_in_host(const Request& request) {
  const auto host = std::ranges::find(request.headers, "Host", &HttpField::name);
  if (host == request.headers.end()) return std::nullopt;
  return parse_number<int>(host->value.substr(host->value.rfind(':') + 1));
}

Outcome outcome_of(const Answer& answer) {
  if (answer.kind == Answer::Kind::unknown) return Outcome::unknown;
  return answer.kind == Answer::Kind::final ? Outcome::ok : Outcome::fail;
}

}  // namespace

TourClient::TourClient(sim::World& world, Report& report, const TourOptions& options, Env& env,
                       sim::Machine& machine, const sim::TrueTime& end)
    : world_(world),
      report_(report),
      options_(options),
      env_(env),
      machine_(machine),
      end_(end),
      chance_(world.choices().stream(fmt::format("tours/{}/op", machine.name()))) {}

bool TourClient::run(const Tour& tour, const Conduct& conduct) {
  conduct_ = conduct;
  // The last letter keeps one name from being the prefix of another.
  variables_ = {{"name", fmt::format("{}-{}-{}t", kTourPrefix, machine_.index(), ++tours_begun_)}};
  knows_state_ = true;
  watch_clocks_anew();
  for (const Step& step : tour.steps) {
    env_.scheduler.sleep_for(conduct_.pause);
    if (!take_step(tour, step)) return false;
    if (!knows_state_ && conduct_.node != 0) return false;
  }
  return knows_state_;
}

bool TourClient::serves(std::size_t node, Duration patience) {
  return send({.method = "GET"}, node, patience).status == 200;
}

// Returns false if the tour is given up.
bool TourClient::take_step(const Tour& tour, const Step& written) {
  const Result<Step> step = expanded(written, variables_);
  if (!step) {
    if (!knows_state_) return true;  // The step that sets the variable has failed.
    report_.fail("tour", "script",
                 fmt::format("{}:{}: {}", tour.file, written.line, step.error().message),
                 world_.now());
    return false;
  }
  if (step->waits_for_users) wait_for_users();
  vary_step(*step);
  for (int attempt = 1; attempt <= kAttemptsMax && world_.now() < end_; ++attempt) {
    const Answer answer = send(step->request);
    if (answer.kind == Answer::Kind::unknown && !step->only_reads) {
      report_.reached("tours: a write had an unknown outcome");
      knows_state_ = false;
    }
    const bool is_early =
        answer.status == 200 && !find_pattern(step->until, answer.text, variables_);
    if (answer.kind == Answer::Kind::final && (!is_early || !knows_state_)) {
      if (attempt > 1 && knows_state_) report_.reached("tours: a repeated step was checked");
      check(tour, *step, answer);
      return true;
    }
    last_failure_ = last_exchange_;
    env_.scheduler.sleep_for(milliseconds(20) * attempt);
  }
  return false;
}

void TourClient::check(const Tour& tour, const Step& step, const Answer& answer) {
  const std::string demand = unmet_demand(step.expected, answer, variables_);
  report_.count(knows_state_ ? "tour steps checked" : "tour steps unchecked");
  if (demand.empty() || !knows_state_) return;
  last_failure_ =
      fmt::format("{}:{} demands '{}', but {}", tour.file, step.line, demand, last_exchange_);
  if (have_clocks_strayed()) {
    knows_state_ = false;
  } else {
    report_.fail("tour", tour.name, last_failure_, world_.now());
  }
}

void TourClient::vary_step(const Step& step) {
  chance_.begin_item();
  if (!chance_.chance(step.only_reads ? conduct_.varied_reads_per_million
                                      : conduct_.varied_writes_per_million))
    return;
  const Answer answer = send_variant(step.request);
  report_.count("tour variants");
  if (step.only_reads || answer.kind == Answer::Kind::not_done) return;
  if (answer.kind == Answer::Kind::unknown || answer.status < 400) knows_state_ = false;
  if (knows_state_) report_.reached("tours: a malformed write was refused");
}

Answer TourClient::send_variant(Request request) {
  chance_.begin_item();
  const bool varies_encoding = chance_.chance(request.style == Style::plain ? 80'000 : 400'000);
  chance_.begin_item();
  if (!varies_encoding) vary(request, chance_);
  return send(request, draw_node(), kVariantPatience, varies_encoding);
}

Answer TourClient::send(const Request& request) {
  return send(request, draw_node(), kPatience);
}

Answer TourClient::send(const Request& request, std::size_t node, Duration patience,
                        bool varies_encoding) {
  chance_.begin_item();
  const int own_port = port_of(request.service);
  const int drawn_port =
      chance_.chance(500'000) ? options_.shared_port.value_or(own_port) : own_port;
  const Address address = Cluster::address(
      node, options_.is_calm ? port_in_host(request).value_or(drawn_port) : drawn_port);
  const S3Keys keys = request.keys.value_or(options_.root.value_or(S3Keys{"any", "any"}));
  HttpRequest http = encode(request, {address, keys, options_.admin_token, env_.clock.wall_ms()});
  if (varies_encoding) vary(http, chance_);

  const std::string words = describe(request, http);
  const std::uint64_t call = trace_call(machine_, words, fmt::format("n{}", node));
  HttpClient& connection =
      connections_.try_emplace(address, env_.network, env_.scheduler, address).first->second;
  Answer answer = read_answer(request, connection.call(http, Deadline::in(env_.clock, patience)));
  const std::string summary = in_one_line(answer.summary());
  trace_return(machine_, call, outcome_of(answer), summary);
  // With a header of its own, a request may leave bytes that the node takes for the next one.
  if (!request.headers.empty() && !http.body.empty()) connection.close();

  watch_clocks();
  last_exchange_ = fmt::format("{} at {} got {}", words, address, summary);
  if (answer.kind != Answer::Kind::final) avoided_until_[node] = world_.now() + kPatience;
  if (!answer.flaw.empty())
    report_.fail("tour", answer.flaw, answer.flaw + ": " + last_exchange_, world_.now());
  return answer;
}

std::size_t TourClient::draw_node() {
  if (conduct_.node != 0) return conduct_.node;
  chance_.begin_item();
  std::size_t node = 1 + chance_.choose(options_.nodes);
  for (std::size_t i = 0; i < options_.nodes && avoided_until_[node] > world_.now(); ++i)
    node = 1 + node % options_.nodes;
  return node;
}

// A change to a user reaches a node within a second of its own clock, which may stand still.
void TourClient::wait_for_users() {
  std::map<std::size_t, Instant> before;
  for (std::size_t node = 1; node <= options_.nodes; ++node)
    before[node] = machine_of(node).clock().reading();
  env_.scheduler.sleep_for(milliseconds(1100));
  for (const auto& [node, then] : before) {
    if (machine_of(node).clock().reading() < then + milliseconds(1000)) knows_state_ = false;
  }
}

void TourClient::watch_clocks_anew() {
  earliest_wall_ms_ = env_.clock.wall_ms();
  watch_clocks();
}

bool TourClient::have_clocks_strayed() const {
  return latest_wall_ms_ - earliest_wall_ms_ > kWallSpanMsMax;
}

void TourClient::watch_clocks() {
  latest_wall_ms_ = std::max(latest_wall_ms_, env_.clock.wall_ms());
  for (std::size_t node = 1; node <= options_.nodes; ++node) {
    // A read counts as the effect of a fault, which only a running node could have felt.
    if (!machine_of(node).is_running()) continue;
    const std::int64_t wall_ms = machine_of(node).clock().wall_ms();
    earliest_wall_ms_ = std::min(earliest_wall_ms_, wall_ms);
    latest_wall_ms_ = std::max(latest_wall_ms_, wall_ms);
  }
}

sim::Machine& TourClient::machine_of(std::size_t node) {
  return world_.machine(fmt::format("n{}", node));
}

}  // namespace keelson::scenarios::tours
