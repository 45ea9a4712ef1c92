// Tested by tests/core/node/node_config_test.cc.
#include "core/node/node_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/access/trusted_proxies.h"
#include "core/aws/region.h"
#include "core/http/browsers.h"
#include "core/runtime/address.h"
#include "core/storage/data_directory.h"

namespace keelson {

Error wrong(std::string_view field, std::string_view what) {
  return {ErrorCode::invalid_argument, fmt::format("{}: {}", field, what)};
}

namespace {

constexpr std::size_t kPeerSecretSizeMin = 16;

Result<void> validate_sizes(const NodeConfig& config) {
  if (config.wal_segment_bytes < 4 << 10 || config.wal_segment_bytes > std::uint64_t{4} << 30) {
    return wrong("wal-segment-bytes", "must be 4 KiB to 4 GiB");
  }
  if (config.wal_preallocate_bytes > config.wal_segment_bytes) {
    return wrong("wal-preallocate-bytes", "must be at most wal-segment-bytes");
  }
  if (config.wal_bytes_max < 2 * config.wal_segment_bytes) {
    // The segment that is being written stays, and the others are given back whole.
    return wrong("wal-bytes-max", "must be at least twice wal-segment-bytes");
  }
  if (config.log_bytes_max < 1 << 10) return wrong("log-bytes-max", "must be at least 1 KiB");
  if (config.snapshot_chunk_bytes < 1 || config.snapshot_chunk_bytes > 8 << 20) {
    return wrong("snapshot-chunk-bytes", "must be 1 byte to 8 MiB");  // A message holds it whole.
  }
  if (config.state_cache_bytes < 64 << 10) {
    return wrong("state-cache-bytes", "must be at least 64 KiB");
  }
  if (config.disk_reserve_bytes > std::uint64_t{1} << 50) {
    return wrong("disk-reserve-bytes", "must be at most 1 PiB: no disk would ever have space");
  }
  return {};
}

// Now, and not when the node at last serves: it may wait long for its peers.
Result<void> validate_listeners(const NodeConfig& config) {
  const std::pair<const char*, const Address&> kListeners[] = {
      {"raft-listen", config.raft_listen},
      {"s3-listen", config.s3_listen},
      {"dynamodb-listen", config.dynamodb_listen},
      {"sqs-listen", config.sqs_listen},
      {"admin-listen", config.admin_listen},
      {"metrics-listen", config.metrics_listen},
      {"listen", config.shared_listen}};
  for (const auto& [field, address] : kListeners) {
    if (address.empty()) continue;
    if (const auto parts = split_address(address); !parts) {
      return wrong(field, parts.error().message);
    }
  }
  const auto proxies = access::TrustedProxies::parse(config.trusted_proxies);
  if (!proxies) return wrong("trusted-proxy", proxies.error().message);
  const auto pages = api::TrustedPages::parse(config.allowed_origins);
  if (!pages) return wrong("allow-origin", pages.error().message);
  if (config.allows_unsigned && !config.credentials.empty()) {
    return wrong("allow-unsigned", "contradicts --credentials: give only one of them");
  }
  return {};
}

// Clients append a path to it.
Result<void> validate_public_url(const std::string& url) {
  const std::size_t scheme = url.starts_with("https://") ? 8 : url.starts_with("http://") ? 7 : 0;
  if (url.empty() || (scheme > 0 && url.size() > scheme && url.find('/', scheme) == url.npos)) {
    return {};
  }
  return wrong("sqs-public-url", "must be http:// or https:// and a host, without a path");
}

Result<void> validate_unprotected(std::string_view field, const Address& address) {
  TRY(const HostAndPort parts, split_address(address));
  if (is_loopback(parts)) return {};
  return wrong(field,
               fmt::format("{} is not on loopback, and peer traffic would be unauthenticated and "
                           "unencrypted: give --peer-secret-file, or --peer-cert, --peer-key and "
                           "--peer-ca, or accept that by --peer-plaintext-off-loopback",
                           address));
}

Result<void> validate_peers(const NodeConfig& config) {
  if (!config.peers.contains(config.node_id)) {
    return wrong("peers", fmt::format("does not name this node, {}", to_string(config.node_id)));
  }
  for (const Address& address : config.join) {
    const auto parts = split_address(address);
    if (!parts) return wrong("join", parts.error().message);
  }
  if (config.protocol_version_max < raft::kProtocolVersionMin ||
      config.protocol_version_max > raft::kProtocolVersionMax) {
    return wrong("protocol-version-max", fmt::format("must be {} to {}", raft::kProtocolVersionMin,
                                                     raft::kProtocolVersionMax));
  }
  const auto is_short = [](const Bytes& secret) { return secret.size() < kPeerSecretSizeMin; };
  if ((!config.peer_secret.empty() && is_short(config.peer_secret)) ||
      std::ranges::any_of(config.other_peer_secrets, is_short)) {
    return wrong(
        "peer-secret-file",
        fmt::format("the secret must have at least {} bytes: openssl rand -hex 32 makes a good one",
                    kPeerSecretSizeMin));
  }
  const raft::TlsMaterial& tls = config.peer_tls;
  if (!tls.empty() && (tls.certificate.empty() || tls.key.empty() || tls.authorities.empty())) {
    return wrong("peer-cert, peer-key, peer-ca", "must be given all three or not at all");
  }
  const bool is_protected = !config.peer_secret.empty() || !tls.empty();
  if (is_protected || config.peer_plaintext_off_loopback) return {};
  if (!config.raft_listen.empty()) TRY(validate_unprotected("raft-listen", config.raft_listen));
  for (const auto& [id, address] : config.peers) TRY(validate_unprotected("peers", address));
  for (const Address& address : config.join) TRY(validate_unprotected("join", address));
  return {};
}

}  // namespace

api::s3::Options s3_options(const NodeConfig& config, Workers& workers) {
  return {.region = api::home_region(config.region),
          .follows_client_region = config.region == api::kAnyRegion,
          .chunk_bytes = config.s3_chunk_bytes,
          .inline_bytes_max = config.s3_inline_bytes_max,
          .part_bytes_min = config.s3_part_bytes_min,
          .worker_bytes_least = config.s3_worker_bytes_least,
          .workers = &workers,
          .is_encrypted_at_rest = config.encrypted_at_rest};
}

Result<void> validate(const NodeConfig& config) {
  using std::chrono::milliseconds;
  if (!storage::is_valid_cluster_id(config.cluster_id)) {
    return wrong("cluster-id", fmt::format("\"{}\" is not a valid cluster name: use 1 to 128 "
                                           "printable ASCII characters, without spaces",
                                           config.cluster_id));
  }
  TRY(validate_listeners(config));
  TRY(validate_public_url(config.sqs_public_url));
  TRY(validate_peers(config));
  if (config.cores < 1 || config.cores > kCoresMax) {
    return wrong("cores", fmt::format("must be 1 to {}", kCoresMax));
  }
  if (config.request_memory_bytes < 64 << 10) {
    return wrong("request-memory-bytes", "must be at least 65536");
  }
  if (config.connections_max < 1) return wrong("connections-max", "must be at least 1");
  if (config.group_count < 1 || config.group_count > 1024) {
    return wrong("groups", "must be 1 to 1024");
  }
  if (config.heartbeat_interval <= Duration::zero() ||
      config.election_timeout < 2 * config.heartbeat_interval) {
    return wrong("election-timeout-ms", "must be at least twice heartbeat-ms, which is positive");
  }
  if (config.lease < Duration::zero() || config.lease > raft::lease_max(config.election_timeout)) {
    return wrong("lease-ms", "must be at most nine tenths of election-timeout-ms");
  }
  if (config.timestamps_ahead < milliseconds(100)) {
    return wrong("timestamps-ahead-ms", "must be at least 100");
  }
  if (config.transaction_ttl < milliseconds(10)) {
    return wrong("transaction-ttl-ms", "must be at least 10");
  }
  if (config.balance_interval != Duration::zero() &&
      config.balance_interval < config.election_timeout) {
    return wrong("balance-interval-ms", "must be 0 or at least election-timeout-ms");
  }
  if (config.probe_timeout < milliseconds(100) || config.probe_timeout > milliseconds(2000)) {
    return wrong("probe-timeout-ms", "must be 100 to 2000");
  }
  if (config.drain_grace < Duration::zero() || config.drain_timeout <= config.drain_grace) {
    return wrong("drain-timeout-ms", "must be longer than drain-grace-ms");
  }
  if (config.s3_collect_interval <= Duration::zero() ||
      config.s3_collect_grace < config.request_timeout) {
    return wrong("s3-collect-grace-s", "must be at least the request timeout, and the interval 1");
  }
  if (config.scrub_bytes_per_second < 1024) {
    return wrong("scrub-bytes-per-second",
                 "must be at least 1024; --scrub-interval-s 0 turns the scrub off");
  }
  return validate_sizes(config);
}

}  // namespace keelson
