#include "tools/server/serve_options.h"

#include <fmt/format.h>

#define TOML_EXCEPTIONS 0
#include <CLI/CLI.hpp>
#include <algorithm>
#include <charconv>
#include <set>
#include <sstream>
#include <toml++/toml.h>

#include "core/base/text.h"
#include "core/runtime/address.h"

namespace keelson::server {

namespace {

Error wrong(const std::string& flag, const std::string& what) {
  return {ErrorCode::invalid_argument, flag + ": " + what};
}

Result<std::map<NodeId, Address>> parse_peers(const std::string& text) {
  std::map<NodeId, Address> peers;
  std::istringstream list(text);
  for (std::string item; std::getline(list, item, ',');) {
    const std::size_t equals = item.find('=');
    if (equals == std::string::npos) {
      return wrong("--peers", fmt::format("'{}' is not of the form n1=HOST:PORT", item));
    }
    TRY(const NodeId id, parse_node_id(item.substr(0, equals), "--peers"));
    const std::string address = item.substr(equals + 1);
    if (const auto parts = split_address(address); !parts) {
      return wrong("--peers", parts.error().message);
    }
    if (!peers.emplace(id, address).second) {
      return wrong("--peers", fmt::format("{} stands twice", to_string(id)));
    }
  }
  return peers;
}

Result<void> read_peer_files(const ServeOptions& options, NodeConfig& config) {
  const std::pair<const FileFlag&, std::string&> kFiles[] = {
      {options.peer_secret_file, config.peer_secret},
      {options.peer_cert, config.peer_tls.certificate},
      {options.peer_key, config.peer_tls.key},
      {options.peer_ca, config.peer_tls.authorities},
  };
  for (const auto& [file, text] : kFiles) {
    if (!file.is_given()) continue;
    TRY(text, read_text_file(file));
    if (text.empty()) {  // It may still be being written.
      return Error{ErrorCode::not_found, fmt::format("{}: '{}' is empty", file.flag, file.path)};
    }
  }
  config.peer_secret = without_margins(config.peer_secret);
  return {};
}

// A flag that sets a field of the configuration. One such line is all that a new setting needs: its
// default, the help, the manual page and the key in the configuration file follow from it.
template <typename Field>
void add_setting(CLI::App& app, const std::string& flag, Field& field, const std::string& help) {
  app.add_option(flag, field, help)->capture_default_str();
}

// The same for a span of time that is written as a number of `Unit`.
template <typename Unit>
void add_span(CLI::App& app, const std::string& flag, Duration& field, const std::string& help) {
  app.add_option_function<std::uint32_t>(
         flag, [&field](std::uint32_t count) { field = Unit(count); }, help)
      ->default_str(std::to_string(std::chrono::duration_cast<Unit>(field).count()));
}

void add_peer_flags(CLI::App& app, ServeOptions& options) {
  add_file(app, "--peer-secret-file", options.peer_secret_file,
           "File with the cluster's secret, the same for all nodes: peers prove that they know it, "
           "and every frame is sealed");
  add_file(app, "--peer-cert", options.peer_cert,
           "PEM file: this node's certificate, whose DNS names have its id (n1); peers speak TLS "
           "then");
  add_file(app, "--peer-key", options.peer_key, "PEM file: the certificate's private key");
  add_file(app, "--peer-ca", options.peer_ca,
           "PEM file: the authorities that may sign peers' certificates");
  app.add_flag("--peer-plaintext-off-loopback", options.config.peer_plaintext_off_loopback,
               "Speak to peers on other machines although nothing protects what is said");
}

void add_encryption_flags(CLI::App& app, ServeOptions& options) {
  add_file(app, "--tls-cert", options.tls_cert,
           "PEM file: a certificate; the S3, DynamoDB, SQS and shared listeners speak HTTPS then");
  add_file(app, "--tls-key", options.tls_key, "PEM file: the certificate's private key");
  app.add_option("--trusted-proxy", options.config.trusted_proxies,
                 "Addresses or CIDR ranges of proxies, separated by commas: policies believe their "
                 "X-Forwarded-Proto and X-Forwarded-For")
      ->delimiter(',')
      ->transform([](const std::string& text) { return std::string(without_margins(text)); });
  app.add_flag("--encrypted-at-rest", options.config.encrypted_at_rest,
               "Declare that the disks of all nodes are encrypted: S3 accepts and confirms AES256");
}

void add_size_flags(CLI::App& app, NodeConfig& config) {
  add_setting(app, "--wal-segment-bytes", config.wal_segment_bytes,
              "A segment of the write-ahead log that is larger is followed by a new one");
  add_setting(app, "--wal-preallocate-bytes", config.wal_preallocate_bytes,
              "Room that is made ahead in the segment being written, 0 is off");
  add_setting(app, "--wal-bytes-max", config.wal_bytes_max,
              "The logs are cut when all segments together are larger");
  add_setting(app, "--log-bytes-max", config.log_bytes_max,
              "A group's log is cut to half when it takes more memory");
  add_setting(app, "--snapshot-chunk-bytes", config.snapshot_chunk_bytes,
              "Of one message that carries a part of a snapshot");
  add_setting(app, "--state-cache-bytes", config.state_cache_bytes,
              "Memory for pages and rows of the state's database");
  add_setting(app, "--disk-reserve-bytes", config.disk_reserve_bytes,
              "A disk with less free space is full: the node takes only what frees space");
}

void add_time_flags(CLI::App& app, NodeConfig& config) {
  using std::chrono::milliseconds;
  add_span<milliseconds>(app, "--heartbeat-ms", config.heartbeat_interval, "");
  add_span<milliseconds>(app, "--election-timeout-ms", config.election_timeout, "");
  add_span<milliseconds>(app, "--lease-ms", config.lease, "Lease for reads, 0 is off");
  add_span<milliseconds>(app, "--balance-interval-ms", config.balance_interval,
                         "How often a node that leads too many groups hands one over, 0 is never");
  add_span<milliseconds>(app, "--probe-timeout-ms", config.probe_timeout, "100 to 2000");
  add_span<milliseconds>(app, "--drain-grace-ms", config.drain_grace,
                         "After SIGTERM probes are red so long before listeners close");
  add_span<milliseconds>(app, "--drain-timeout-ms", config.drain_timeout,
                         "Bound of an orderly stop after SIGTERM");
}

}  // namespace

ServeOptions::ServeOptions() {
  config.s3_listen = "127.0.0.1:9000";
  config.dynamodb_listen = "127.0.0.1:9001";
  config.sqs_listen = "127.0.0.1:9002";
  config.admin_listen = "127.0.0.1:8080";
  // A log that takes long to read would take as long at the next start.
  config.start_timeout = std::chrono::hours(24);
}

Result<NodeId> parse_node_id(const std::string& text, const std::string& flag) {
  std::uint32_t number = 0;
  const char* const end = text.data() + text.size();
  const bool is_named = text.size() >= 2 && text[0] == 'n';
  if (is_named) {
    const auto [rest, error] = std::from_chars(text.data() + 1, end, number);
    if (error == std::errc() && rest == end && number > 0) return NodeId(number);
  }
  return wrong(flag, fmt::format("'{}' is not a node id: n1, n2, ...", text));
}

Result<DiskIo> parse_disk_io(const std::string& text) {
  if (text == "auto") return DiskIo::automatic;
  if (text == "io_uring") return DiskIo::io_uring;
  if (text == "threads") return DiskIo::threads;
  return wrong("--disk-io", fmt::format("'{}' is none of auto, io_uring, threads", text));
}

Result<LogFormat> parse_log_format(const std::string& text) {
  if (text == "text") return LogFormat::text;
  if (text == "json") return LogFormat::json;
  return wrong("--log-format", fmt::format("'{}' is none of text, json", text));
}

void add_serve_flags(CLI::App& app, ServeOptions& options) {
  NodeConfig& config = options.config;
  // Expanded before the flags are parsed; here for --help.
  app.add_option_function<std::string>(
      "--config", [](const std::string&) {},
      "Read flags from a TOML file: node-id = \"n1\", one a line");
  app.add_option("--node-id", options.node_id, "This node: n1, n2, ...")->required();
  app.add_option("--data-dir", options.data_dir, "Directory of this node's data")->required();
  app.add_option("--cluster-id", config.cluster_id, "Name of the cluster; others are refused")
      ->required();
  app.add_option("--peers", options.peers,
                 "Every voter with its raft listener, this one too: n1=HOST:PORT,n2=...")
      ->required();
  add_setting(app, "--groups", config.group_count, "Raft groups; g0 is the default group");
  add_setting(app, "--cores", config.cores,
              "Run this many nodes behind the same ports, each on a thread of its own; the others "
              "join after `keelsonctl growth on`");
  add_peer_flags(app, options);
  add_setting(app, "--raft-listen", config.raft_listen, "Default: this node's address in --peers");
  add_setting(app, "--listen", config.shared_listen,
              "One address for S3, DynamoDB, SQS, their probes and the console, beside those that "
              "follow");
  add_setting(app, "--s3-listen", config.s3_listen, "");
  add_setting(app, "--dynamodb-listen", config.dynamodb_listen, "");
  add_setting(app, "--sqs-listen", config.sqs_listen, "");
  add_setting(app, "--admin-listen", config.admin_listen, "");
  add_encryption_flags(app, options);
  add_admin_flags(app, options.admin);
  app.add_option("--log-format", options.log_format, "Of the lines on standard error: text, json")
      ->capture_default_str();
  add_setting(app, "--metrics-listen", config.metrics_listen, "Prometheus text; off by default");
  add_file(app, "--credentials", options.credentials_file,
           "TOML file of access keys; without it requests need no signature");
  add_setting(app, "--region", config.region, "Region that signatures name");
  app.add_option("--s3-domain", config.s3_domains,
                 "Whoever addresses BUCKET.DOMAIN means that bucket; may be given more than once");
  add_setting(app, "--sqs-public-url", config.sqs_public_url,
              "What URLs of SQS queues begin with, such as https://sqs.example.com; without it "
              "the scheme and host that the client has used");
  add_span<std::chrono::seconds>(
      app, "--s3-collect-interval-s", config.s3_collect_interval,
      "How often the space of deleted and overwritten objects is looked for");
  add_span<std::chrono::seconds>(
      app, "--s3-collect-grace-s", config.s3_collect_grace,
      "How long an unfinished upload that has gone silent keeps its space");
  app.add_flag("--bootstrap", config.bootstrap, "Let this node begin in an empty data directory");
  app.add_option("--disk-io", options.disk_io,
                 "How syncs are waited for: io_uring, threads, or auto (io_uring if permitted). "
                 "With threads, sockets do not use io_uring either")
      ->capture_default_str();
  add_time_flags(app, config);
  add_size_flags(app, config);
  app.add_option("--record", options.record_directory,
                 "Directory for recordings of this node, which keelson-sim can replay; they hold "
                 "clients' data and secrets");
  app.add_option("--record-bytes", options.record_bytes,
                 "Of all its recordings; the oldest make room for the next")
      ->capture_default_str();
}

Result<std::vector<std::string>> expand_config(const std::vector<std::string>& arguments,
                                               const std::vector<std::string>& flags) {
  std::vector<std::string> expanded;
  std::string path;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i] == "--config" && i + 1 < arguments.size()) {
      path = arguments[++i];
    } else if (arguments[i].starts_with("--config=")) {
      path = arguments[i].substr(std::string("--config=").size());
    } else {
      expanded.push_back(arguments[i]);
    }
  }
  if (path.empty()) return expanded;
  TRY(const std::string text, read_text_file({path, "--config"}));
  const toml::parse_result parsed = toml::parse(text);
  if (!parsed) {
    return wrong("--config", fmt::format("{}, line {}: {}", path,
                                         parsed.error().source().begin.line,
                                         parsed.error().description()));
  }
  std::set<std::string> given;  // Without their values: "--s3-listen=..." is --s3-listen.
  for (const std::string& argument : expanded) given.insert(argument.substr(0, argument.find('=')));
  for (const auto& [key, value] : parsed.table()) {
    const std::string flag = "--" + std::string(key.str());
    if (std::find(flags.begin(), flags.end(), flag) == flags.end()) {
      const std::string meant = nearest(flag, flags);
      const std::string help = meant.empty()
                                   ? "the keys are the flags of `keelson serve --help`"
                                   : fmt::format("is '{}' meant?", meant.substr(2));
      return wrong("--config", fmt::format("{}, line {}: there is no '{}'; {}", path,
                                           key.source().begin.line, key.str(), help));
    }
    if (given.contains(flag)) continue;
    if (const auto* boolean = value.as_boolean()) {
      if (**boolean) expanded.push_back(flag);
    } else if (const auto* number = value.as_integer()) {
      expanded.insert(expanded.end(), {flag, std::to_string(**number)});
    } else if (const auto* string = value.as_string()) {
      expanded.insert(expanded.end(), {flag, **string});
    } else {
      return wrong("--config", fmt::format("{}: '{}' is neither text, number nor true or false",
                                           path, key.str()));
    }
  }
  return expanded;
}

namespace {

// Each file of a recording begins with a start, which reads the log: a short one leaves room in the
// file for what follows.
void shorten_logs(std::uint64_t record_bytes, NodeConfig& config) {
  constexpr std::uint64_t kLeast = 128 << 10;
  const std::uint64_t most = std::max(record_bytes / 16, kLeast);
  config.log_bytes_max = std::min(config.log_bytes_max, most);
  config.wal_bytes_max = std::min(config.wal_bytes_max, most);
  config.wal_segment_bytes = std::min(config.wal_segment_bytes, most / 4);
  config.wal_preallocate_bytes = std::min(config.wal_preallocate_bytes, most / 16);
}

}  // namespace

Result<NodeConfig> to_config(const ServeOptions& options) {
  NodeConfig config = options.config;
  TRY(config.node_id, parse_node_id(options.node_id, "--node-id"));
  TRY(config.peers, parse_peers(options.peers));
  if (!config.peers.contains(config.node_id)) {
    return wrong("--peers", fmt::format("does not name this node, {}", options.node_id));
  }
  TRY(read_peer_files(options, config));
  if (config.raft_listen.empty()) config.raft_listen = config.peers.at(config.node_id);
  if (!options.record_directory.empty() && config.cores > 1) {
    return wrong("--record", "a recording has one node, so it needs --cores 1");
  }
  if (!options.record_directory.empty()) shorten_logs(options.record_bytes, config);
  if (options.credentials_file.is_given()) {
    TRY(const std::string text, read_text_file(options.credentials_file));
    auto credentials = api::Credentials::parse(text);
    if (!credentials) return wrong(options.credentials_file.flag, credentials.error().message);
    config.credentials = *std::move(credentials);
  }
  TRY(config.tls, read_tls(options.tls_cert, options.tls_key));
  TRY(read_admin_options(options.admin, config));
  TRY(validate(config));
  return config;
}

}  // namespace keelson::server
