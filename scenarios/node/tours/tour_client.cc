// Tested by tests/scenarios/node/tours/tours_test.cc.
#include "scenarios/node/tours/tour_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "core/base/number.h"
#include "core/base/text.h"
#include "core/http/http.h"
#include "core/http/json.h"
#include "core/http/xml.h"
#include "scenarios/node/clients/exchange.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/tours/encoding.h"

namespace keelson::scenarios::tours {

namespace {

constexpr std::string_view kPlacesOfCodes[] = {"<Code>$>code<", R"("__type":"$>space#$>code")",
                                               R"("__type":"$>code")", R"("error":"$>code")"};

// The manual promises that nothing has changed after these, unless the answer says otherwise.
constexpr std::string_view kCodesOfNothingDone[] = {"ServiceUnavailable",
                                                    "ServiceUnavailableException",
                                                    "ThrottlingException",
                                                    "SlowDown",
                                                    "RequestTimeout",
                                                    "OperationAborted",
                                                    "ConditionalRequestConflict",
                                                    "leader_unavailable"};

// A batch with one of these has succeeded, although the store has failed some of its entries.
constexpr std::string_view kSignsOfFailedEntries[] = {
    R"("UnprocessedItems":{")",         R"("UnprocessedKeys":{")", R"("Code":"Throttling)",
    R"("Code":"InternalServerError)",   R"("SenderFault":false)",  "<SenderFault>false",
    "<Code>ServiceUnavailable",         "<Code>InternalError",     "<Code>OperationAborted",
    "<Code>ConditionalRequestConflict", "<Code>SlowDown"};

std::string error_code_of(const Bytes& body) {
  Variables found;
  for (const std::string_view place : kPlacesOfCodes) {
    if (find_pattern(place, body, found)) return found["code"];
  }
  return "";
}

Answer::Kind fate_of(const Answer& answer) {
  using enum Answer::Kind;
  const auto has = [&](std::string_view sign) { return answer.text.find(sign) != Bytes::npos; };
  if (has("x-keelson-outcome: unknown") || has(R"("outcome":"unknown")")) return unknown;
  if (std::ranges::count(kCodesOfNothingDone, answer.code) > 0) return not_done;
  if (answer.status == 408) return not_done;  // The network has held a part of the request back.
  if (answer.status >= 500 && answer.status != 501) return unknown;
  if (answer.status != 200) return final;
  // A long copy sends its status before it knows how it ends.
  const bool failed_late = has("<Error>") && !has("<DeleteResult");
  return failed_late || std::ranges::any_of(kSignsOfFailedEntries, has) ? unknown : final;
}

std::string flaw_of(const HttpResponse& response, const std::string& code) {
  constexpr std::size_t kJsonLevelsMax = 200;
  const std::string* const type = response.header("Content-Type");
  // A shared port cannot tell the service of a request that is not even HTTP.
  if (type != nullptr && type->starts_with("text/plain")) return "";
  if (response.status >= 400 && code.empty()) return "the error has no code";
  if (type == nullptr || response.body.empty()) return "";
  if (type->find("json") != Bytes::npos && !api::parse_json(response.body, kJsonLevelsMax)) {
    return "the body is not JSON";
  }
  if (type->ends_with("/xml") && !api::parse_xml(response.body)) return "the body is not XML";
  return "";
}

}  // namespace

std::string Answer::summary() const {
  return status == 0 ? "no answer: " + text : fmt::format("{} {}", status, body.substr(0, 1000));
}

Answer read_answer(const Request& request, const CallResult& result) {
  using End = CallResult::End;
  if (result.end == End::malformed) return {.text = result.why, .flaw = "it is not HTTP/1.1"};
  if (result.end == End::never_sent) return {.kind = Answer::Kind::not_done, .text = result.why};
  if (result.end == End::unknown) return {.text = result.why};
  const HttpResponse& response = result.response;
  Answer answer{.status = response.status, .body = response.body};
  for (const auto& [name, value] : response.headers)
    answer.text += to_lower(name) + ": " + value + "\n";
  answer.text += "\n" + response.body;
  if (response.status >= 400) answer.code = error_code_of(response.body);
  answer.kind = fate_of(answer);
  if (request.method != "HEAD") answer.flaw = flaw_of(response, answer.code);
  return answer;
}

std::string unmet_demand(const Expectation& expected, const Answer& answer, Variables& variables) {
  if (answer.status != expected.status ||
      (!expected.code.empty() && answer.code != expected.code)) {
    return fmt::format("gets {}{}{}", expected.status, expected.code.empty() ? "" : " ",
                       expected.code);
  }
  if (expected.body && answer.body != *expected.body) return "is " + *expected.body;
  for (const std::string& pattern : expected.has) {
    if (!find_pattern(pattern, answer.text, variables)) return "has " + pattern;
  }
  for (const std::string& pattern : expected.lacks) {
    if (find_pattern(pattern, answer.text, variables)) return "lacks " + pattern;
  }
  return "";
}

namespace {

using std::chrono::milliseconds;

constexpr Duration kStepWait = milliseconds(2500);
constexpr Duration kVariantPatience = milliseconds(500);
constexpr int kAttemptsMax = 14;

// Returns the shortest span on which a client may rely for the answer to this request.
std::chrono::minutes shortest_span_of(const Request& request) {
  const auto names = [&](const char* word) { return request.action.find(word) != Bytes::npos; };
  if (names("Message") || names("Publish") || names("GetQueueAttributes") || names("Purge"))
    return std::chrono::minutes(5);  // FIFO queues and topics deduplicate for so long.
  // Tokens of writes last ten minutes, and signatures and sessions fifteen.
  return std::chrono::minutes(request.service == Service::dynamodb ? 10 : 15);
}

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

void alter(HttpRequest& http, const std::string& before) {
  std::vector<std::string*> texts = {&http.target, &http.body};
  for (HttpField& each : http.headers) texts.push_back(&each.value);
  for (std::string* const text : texts) {
    const std::size_t at = text->rfind(before);
    if (at == std::string::npos) continue;
    char& next = text->at(at + before.size());
    next = next == '1' ? '2' : '1';
  }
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
      chance_(world.choices().stream(fmt::format("tours/{}/op", machine.name()))),
      earliest_wall_ms_(env.clock.wall_ms()) {}

// A write without an answer may act at any later time, so no answer about its name can be checked
// any more. The tour then begins anew under another name, to come past that step.
bool TourClient::run(const Tour& tour, const Conduct& conduct) {
  constexpr int kBeginningsMax = 3;
  conduct_ = conduct;
  for (int count = 1; !run_under_new_name(tour); ++count) {
    if (!has_open_write_ || conduct.node != 0 || count == kBeginningsMax) return false;
  }
  return true;
}

bool TourClient::run_under_new_name(const Tour& tour) {
  // The last letter keeps one name from being the prefix of another.
  variables_ = {{"name", fmt::format("{}-{}-{}t", kTourPrefix, machine_.index(), ++tours_begun_)}};
  knows_state_ = true;
  has_open_write_ = false;
  watch_clocks_anew();
  for (const Step& step : tour.steps) {
    env_.scheduler.sleep_for(conduct_.pause);
    if (!take_step(tour, step) || has_open_write_) return false;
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
  if (step->leap > 0) {
    for (const auto& machine : world_.machines()) machine->clock().step_wall(step->leap * 1000);
    env_.scheduler.sleep_for(milliseconds(3000));  // The time of the logs follows later.
  }
  vary_step(*step);
  for (int attempt = 1; attempt <= kAttemptsMax && world_.now() < end_; ++attempt) {
    Answer answer = send(step->request, step->goes_to_n2 ? 2 : draw_node(), kStepWait);
    if (!answer.code.empty() && answer.code == step->expected.code)
      answer.kind = Answer::Kind::final;
    if (answer.kind == Answer::Kind::unknown && !step->only_reads) {
      report_.reached("tours: a write had an unknown outcome");
      knows_state_ = false;
      has_open_write_ = true;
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
  if (have_clocks_strayed(step.request)) {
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
  return send(request, draw_node(), kStepWait);
}

Answer TourClient::send(const Request& request, std::size_t node, Duration patience,
                        bool varies_encoding) {
  chance_.begin_item();
  const int own_port = port_of(request.service);
  const int drawn_port =
      chance_.chance(500'000) ? options_.shared_port.value_or(own_port) : own_port;
  const int port = options_.is_calm ? port_in_host(request).value_or(drawn_port) : drawn_port;
  const Address address = Cluster::address(node, port);
  const S3Keys keys = request.keys.value_or(options_.root.value_or(S3Keys{"any", "any"}));
  const std::int64_t signed_ms = env_.clock.wall_ms() - request.age * 1000;
  HttpRequest http = encode(request, {address, keys, options_.admin_token, signed_ms});
  if (!request.altered.empty()) alter(http, request.altered);
  if (varies_encoding) vary(http, chance_);

  const std::string words = describe(request, http);
  Answer answer;
  std::string summary;
  const auto read = [&](Exchange& got) {
    answer = read_answer(request, got);
    // A node that has just started may have only a wrong clock to go by.
    if (options_.has_outvoted_clocks && is_refused_for_its_time(got.response, signed_ms))
      answer.kind = Answer::Kind::not_done;
    got.outcome = outcome_of(answer);
    return summary = in_one_line(answer.summary());
  };
  if (is_outvoted(node)) watch_clocks(node);
  send_request(env_, {world_, node, port, Endpoint::Access::direct}, http,
               Deadline::in(env_.clock, patience), {{}, &connections_[address], words, read});
  // With a header of its own, a request may leave bytes that the node takes for the next one.
  if (!request.headers.empty() && !http.body.empty()) connections_[address]->close();

  watch_clocks(node);
  last_exchange_ = fmt::format("{} at {} got {}", words, address, summary);
  if (answer.kind != Answer::Kind::final) avoided_until_[node] = world_.now() + kStepWait;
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
  for (std::size_t i = 0; i < options_.nodes && is_outvoted(node); ++i)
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
  // The nodes and their logs may follow an earlier leap only now.
  if (!options_.do_days_pass) earliest_wall_ms_ = env_.clock.wall_ms();
  watch_clocks();
}

bool TourClient::have_clocks_strayed(const Request& request) const {
  return milliseconds(latest_wall_ms_ - earliest_wall_ms_) >
         shortest_span_of(request) - std::chrono::minutes(1);
}

// A node's time may also lag behind since a step of a clock, or by as long as it was behind.
bool TourClient::may_times_differ_by(Duration span) const {
  return milliseconds(latest_wall_ms_ - earliest_wall_ms_) + options_.longest_lag() > span ||
         world_.ledger().counts().contains("clock.step");
}

// Such a clock may date the objects that its own node writes. It must change no other answer.
bool TourClient::is_outvoted(std::size_t node) {
  return options_.has_outvoted_clocks &&
         std::abs(machine_of(node).clock().wall_ms() - env_.clock.wall_ms()) > kFarOffMs;
}

void TourClient::watch_clocks(std::size_t asked) {
  latest_wall_ms_ = std::max(latest_wall_ms_, env_.clock.wall_ms());
  for (std::size_t node = 1; node <= options_.nodes; ++node) {
    // A read counts as the effect of a fault, which only a running node could have felt.
    if (!machine_of(node).is_running() || (node != asked && is_outvoted(node))) continue;
    const std::int64_t wall_ms = machine_of(node).clock().wall_ms();
    earliest_wall_ms_ = std::min(earliest_wall_ms_, wall_ms);
    latest_wall_ms_ = std::max(latest_wall_ms_, wall_ms);
  }
}

sim::Machine& TourClient::machine_of(std::size_t node) {
  return world_.machine(fmt::format("n{}", node));
}

}  // namespace keelson::scenarios::tours
