// keelson-bench: puts load on the real listeners, and on the peers that Keelson is compared with.
// Tested by tests/tools/keelson_bench_test.py.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <iterator>
#include <map>
#include <sstream>
#include <string>

#include "core/base/version.h"
#include "net/socket_address.h"
#include "tools/common/command_line.h"
#include "tools/load/load.h"

namespace keelson::load {

namespace {

// What a run of keelson-bench says at its end.

constexpr std::size_t kLargeBytes = 4096;  // From here on octets a second say more.

double per_second(const Figures& figures) {
  return static_cast<double>(figures.expected) * 1e9 / static_cast<double>(figures.span_ns);
}

double mib_per_second(const Figures& figures) {
  return static_cast<double>(figures.bytes) / (1 << 20) * 1e9 /
         static_cast<double>(figures.span_ns);
}

double microseconds(std::int64_t nanoseconds) {
  return static_cast<double>(nanoseconds / 100) / 10;
}

std::string milliseconds(std::int64_t nanoseconds) {
  return fmt::format("{:.3f}", static_cast<double>(nanoseconds) / 1e6);
}

boost::json::object percentiles(const Histogram& latency) {
  return {{"p50", microseconds(latency.at(500))},
          {"p90", microseconds(latency.at(900))},
          {"p99", microseconds(latency.at(990))},
          {"p99_9", microseconds(latency.at(999))},
          {"max", microseconds(latency.max())}};
}

// The names are in the order of SessionKind::Protocol.
const std::vector<std::string> kProtocols = {"s3", "dynamodb", "sqs", "etcd", "floor"};

// A few lines for people.
std::string text_of(const Plan& plan, const Figures& figures) {
  std::string text;
  const auto out = std::back_inserter(text);
  fmt::format_to(out, "{} clients on {} connections to {}, {}\n", plan.clients, plan.connections,
                 fmt::join(figures.endpoints, ", "),
                 plan.rate > 0 ? fmt::format("{} requests/s asked for", plan.rate)
                               : std::string("each asks again when answered"));
  fmt::format_to(out, "  {:.0f} answers/s as expected ({} in {:.1f} s)\n", per_second(figures),
                 figures.expected, static_cast<double>(figures.span_ns) / 1e9);
  if (plan.mix.value_bytes >= kLargeBytes && figures.bytes > 0) {
    fmt::format_to(out, "  {:.1f} MiB/s\n", mib_per_second(figures));
  }
  const auto line = [&](const char* what, const Histogram& latency) {
    if (latency.count() == 0) return;
    fmt::format_to(out, "  {:<10} p50 {}  p90 {}  p99 {}  p99.9 {}  max {} ms\n", what,
                   milliseconds(latency.at(500)), milliseconds(latency.at(900)),
                   milliseconds(latency.at(990)), milliseconds(latency.at(999)),
                   milliseconds(latency.max()));
  };
  line("latency", figures.latency);
  if (figures.put_latency.count() > 0 && figures.get_latency.count() > 0) {
    line("  put", figures.put_latency);
    line("  get", figures.get_latency);
  }
  line("on the way", figures.way);
  for (const auto& [status, count] : figures.statuses) {
    if (status != 200) fmt::format_to(out, "  {}: {}\n", name_of_status(status), count);
  }
  if (figures.unexpected > 0) {
    fmt::format_to(out, "  {} answers were not as expected\n", figures.unexpected);
  }
  return text;
}

// One object on one line: protocol, endpoints, clients, connections, rate, value_bytes, keys,
// read_percent, seconds, operations, operations_per_second, latency_us {p50, p90, p99, p99_9, max},
// mib_per_second (of values), put_latency_us and get_latency_us if there were any, way_us of
// messages from sending to receipt, statuses {"200": count}, unexpected, connections_lost.
std::string json_of(const Plan& plan, const Figures& figures) {
  boost::json::object statuses;
  for (const auto& [status, count] : figures.statuses) statuses[name_of_status(status)] = count;
  boost::json::object report{{"protocol", kProtocols[static_cast<std::size_t>(plan.kind.protocol)]},
                             {"endpoints", boost::json::value_from(figures.endpoints)},
                             {"clients", plan.clients},
                             {"connections", plan.connections},
                             {"rate", plan.rate},
                             {"value_bytes", plan.mix.value_bytes},
                             {"keys", plan.mix.keys},
                             {"read_percent", plan.mix.read_percent},
                             {"probes", plan.mix.probes},
                             {"seconds", static_cast<double>(figures.span_ns) / 1e9},
                             {"operations", figures.expected},
                             {"operations_per_second", per_second(figures)},
                             {"mib_per_second", mib_per_second(figures)},
                             {"latency_us", percentiles(figures.latency)},
                             {"statuses", std::move(statuses)},
                             {"unexpected", figures.unexpected},
                             {"connections_lost", figures.connections_lost}};
  if (figures.put_latency.count() > 0) {
    report["put_latency_us"] = percentiles(figures.put_latency);
  }
  if (figures.get_latency.count() > 0) {
    report["get_latency_us"] = percentiles(figures.get_latency);
  }
  if (figures.way.count() > 0) report["way_us"] = percentiles(figures.way);
  return boost::json::serialize(report) + "\n";
}

constexpr int kUnexpected = 1;
constexpr std::uint64_t kObjectBytesMax = std::uint64_t{5} << 30;  // S3's, of one PUT.
constexpr std::uint64_t kHeldBytesMax = 1 << 20;  // Other protocols have whole values in memory.

// --operation.
const std::map<std::string, Act> kOperations = {
    {"put", Act::put},           {"update", Act::update},
    {"transact", Act::transact}, {"get", Act::get},
    {"query", Act::query},       {"get-eventual", Act::get_eventual},
    {"pass", Act::pass},
};

struct Flags {
  Plan plan;  // Holds the flags that need no conversion.
  std::string endpoints;
  std::string protocol = "s3";
  std::string operation = "put";
  std::string target = "leader";
  std::size_t connections = 0;
  double seconds = 5;
  double warm_up = 1;
  double timeout = 10;
  std::string access_key;
  std::string secret_key;
  std::string region = "us-east-1";
  bool json = false;
};

void add_request_flags(cli::Command& app, Flags& flags) {
  app.add("--endpoints HOST:PORT,...", flags.endpoints, "Addresses to send requests to").required();
  app.add("--protocol NAME", flags.protocol, "The protocol; etcd is gRPC, floor is keelson-floor's")
      .one_of(kProtocols);
  std::vector<std::string> operations;
  for (const auto& [name, act] : kOperations) operations.push_back(name);
  app.add("--operation NAME", flags.operation,
          "For dynamodb and etcd: put, update (conditional), transact (4 puts in 4 tables), get "
          "(consistent), get-eventual or query (100 items). For sqs: put sends a message; pass "
          "sends, receives and deletes one")
      .one_of(operations);
  app.add("--target WHICH", flags.target,
          "leader finds the leader once by its probe; all spreads requests over all endpoints")
      .one_of({"leader", "all"});
  app.add("--value-bytes BYTES", flags.plan.mix.value_bytes,
          "Size of each value, such as 4096 or 64MiB; at most 5GiB for s3, otherwise 1MiB")
      .size_units(1000)
      .range(1, kObjectBytesMax);
  app.add("--keys N", flags.plan.mix.keys, "Number of different keys").range(1, 100'000'000);
  app.add("--reads PERCENT", flags.plan.mix.read_percent, "Share of requests that are gets")
      .range(0, 100);
  app.add_switch("--fill", flags.plan.only_fills, "Put every key once, measure that, and exit");
  app.add_switch("--probes", flags.plan.mix.probes, "Send only leader probes");
  app.add("--probe-path PATH", flags.plan.kind.probe_path, "HTTP path of the probes");
  app.add("--seed N", flags.plan.mix.seed, "Seed for keys and values");
  app.add("--bucket NAME", flags.plan.kind.bucket,
          "The bucket, table or queue; it is created if missing");
  app.add("--access-key KEY", flags.access_key, "Access key for signing requests (SigV4)")
      .by_default("no signatures");
  app.add("--secret-key KEY", flags.secret_key, "Secret key for --access-key").by_default("none");
  app.add("--region REGION", flags.region, "Region that signatures name");
}

void add_run_flags(cli::Command& app, Flags& flags) {
  app.add("--clients N", flags.plan.clients, "Number of concurrent requests").range(1, 10'000);
  app.add("--conns N", flags.connections, "Number of connections, for etcd and floor")
      .by_default("one per client");
  app.add("--rate PER_SECOND", flags.plan.rate,
          "Send requests at a fixed rate, and count latency from each request's scheduled start")
      .range(1, 1'000'000)
      .by_default("each client waits for its response");
  app.add("--seconds SECONDS", flags.seconds, "How long to measure").decimal_range(0.1, 86'400);
  app.add("--warm-up SECONDS", flags.warm_up, "How long to run before measuring")
      .decimal_range(0, 3'600);
  app.add("--timeout SECONDS", flags.timeout, "Time limit for connecting and for final responses")
      .decimal_range(0.1, 3'600);
  app.add_switch("--json", flags.json, "Print the result as one line of JSON");
}

Error wrong(const char* what) { return {ErrorCode::invalid_argument, what}; }

Result<Plan> plan_of(const Flags& flags) {
  Plan plan = flags.plan;
  const auto protocol = std::ranges::find(kProtocols, flags.protocol);
  plan.kind.protocol = static_cast<SessionKind::Protocol>(protocol - kProtocols.begin());
  const bool is_s3 = flags.protocol == "s3";
  const bool is_dynamodb = flags.protocol == "dynamodb";
  const bool is_sqs = flags.protocol == "sqs";
  const bool is_floor = flags.protocol == "floor";
  if (is_floor && (plan.mix.read_percent > 0 || plan.mix.probes)) {
    return wrong("--protocol floor: only puts are supported");
  }
  if ((is_dynamodb || is_sqs) && plan.mix.read_percent > 0) {
    return wrong("--reads: not supported for dynamodb and sqs; use --operation");
  }
  const bool is_of_queues = flags.operation == "put" || flags.operation == "pass";
  if (is_sqs ? !is_of_queues : flags.operation == "pass") {
    return wrong("--operation: sqs supports only put and pass, and pass needs sqs");
  }
  if (flags.operation != "put" && (is_s3 || is_floor || plan.mix.read_percent > 0)) {
    return wrong("--operation: not supported with --protocol s3 or floor, or with --reads");
  }
  if (flags.operation == "query" && plan.mix.keys % kQueryItems != 0) {
    return wrong("--keys: must be a multiple of 100 for --operation query");
  }
  if (plan.only_fills && (plan.rate > 0 || plan.mix.probes || flags.operation != "put")) {
    return wrong("--fill: cannot be combined with --rate, --probes or --operation");
  }
  const bool is_http = is_s3 || is_dynamodb || is_sqs;
  if (is_http && flags.connections != 0 && flags.connections != plan.clients) {
    return wrong("--conns: HTTP/1.1 carries one request at a time; each client has a connection");
  }
  if (!is_s3 && plan.mix.value_bytes > kHeldBytesMax) {
    return wrong("--value-bytes: more than 1MiB only for --protocol s3");
  }
  if (flags.connections > plan.clients) return wrong("--conns: must be at most --clients");
  if (flags.access_key.empty() != flags.secret_key.empty()) {
    return wrong("--access-key and --secret-key must be given together");
  }
  if (!is_http && !flags.access_key.empty()) {
    return wrong("--access-key: only for --protocol s3, dynamodb and sqs");
  }
  std::istringstream list(flags.endpoints);
  for (std::string item; std::getline(list, item, ',');) {
    TRY(parse_address(item));
    plan.endpoints.push_back(item);
  }
  if (plan.endpoints.empty()) return wrong("--endpoints: give at least one HOST:PORT");
  if (!flags.access_key.empty()) {
    plan.kind.signing = api::SigV4Signer{flags.access_key, flags.secret_key, flags.region};
  }
  plan.to_leader = flags.target == "leader";
  plan.connections = flags.connections == 0 ? plan.clients : flags.connections;
  plan.span_ns = static_cast<std::int64_t>(flags.seconds * 1e9);
  plan.warm_up_ns = static_cast<std::int64_t>(flags.warm_up * 1e9);
  plan.timeout_ns = static_cast<std::int64_t>(flags.timeout * 1e9);
  const Act act = kOperations.at(flags.operation);
  (is_read(act) ? plan.mix.read : plan.mix.write) = act;
  if (is_read(act)) plan.mix.read_percent = 100;
  plan.shows_progress = isatty(STDERR_FILENO) == 1;
  return plan;
}

// A connection a client takes a descriptor each; what the system grants is taken.
void allow_many_descriptors() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)setrlimit(RLIMIT_NOFILE, &limit);
}

int complain(const Error& error) {
  fmt::print(stderr, "keelson-bench: {}\n", error.message);
  return error.code == ErrorCode::invalid_argument ? cli::kBadUsage : kUnexpected;
}

int run(const Flags& flags) {
  const auto plan = plan_of(flags);
  if (!plan) return complain(plan.error());
  allow_many_descriptors();
  Load load(*plan);
  const auto figures = load.run();
  if (!figures) return complain(figures.error());
  fmt::print("{}", flags.json ? json_of(*plan, *figures) : text_of(*plan, *figures));
  return figures->unexpected == 0 && figures->expected > 0 ? 0 : kUnexpected;
}

}  // namespace

}  // namespace keelson::load

int main(int argc, char** argv) {
  keelson::cli::Program app(
      "keelson-bench",
      "Measures the throughput and latency of Keelson or of a comparable system.\n"
      "Exit codes: 0 every response was as expected, 1 some were not, 2 bad usage.",
      "keelson-bench " KEELSON_VERSION);
  app.let_last_values_win();  // Scripts append flags to those of other scripts.
  keelson::load::Flags flags;
  keelson::load::add_request_flags(app, flags);
  keelson::load::add_run_flags(app, flags);
  if (const auto exit_code = app.parse({argv + 1, argv + argc})) return *exit_code;
  return keelson::load::run(flags);
}
