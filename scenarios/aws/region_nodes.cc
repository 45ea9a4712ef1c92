// Tested by tests/scenarios/aws/test_reaching_it.py.
#include "scenarios/aws/region_nodes.h"

#include <fmt/format.h>

#include "core/aws/region.h"
#include "core/aws_faults/upstream.h"
#include "core/base/check.h"
#include "core/node/node.h"

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;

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
  config.connections_max = 1 << 16;
  config.scrub_interval = Duration::zero();
  config.wal_preallocate_bytes = 4 << 10;
  // A lone node has no peer to notice, and rare ticks make idle time cheap.
  config.heartbeat_interval = 500ms;
  config.election_timeout = 1s;
  return config;
}

void wait_until_it_serves(Env& env, const Address& address) {
  const aws_faults::Upstream node(env.network, address);
  api::HttpRequest list_buckets;
  list_buckets.method = "GET";
  list_buckets.set_target("/");
  list_buckets.headers.add("Host", address);
  while (node.send(list_buckets).status != 200) env.scheduler.sleep_for(10ms);
}

}  // namespace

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

}  // namespace keelson::scenarios
