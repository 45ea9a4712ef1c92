// Tested by tests/real/aws_faults/test_faults.py.
#include "tools/server/dev.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/aws/region.h"
#include "core/aws_faults/fault_layer.h"
#include "core/aws_faults/replies.h"
#include "tools/server/launch.h"
#include "tools/server/real_nodes.h"

namespace keelson::server {

namespace {

// `keelson dev --aws-faults`: the fault layer (core/aws_faults) before the nodes, on real sockets.
// The same seed and the same requests in the same order give the same faults. Each is logged.
class DevFaults : private aws_faults::Draws, private aws_faults::Journal {
 public:
  // `env` outlives this object. `node` serves all services. `faults` are names; none means all.
  DevFaults(Env& env, const Address& node, std::uint64_t seed,
            const std::vector<std::string>& faults);

  // See FaultLayer::listen().
  Result<Address> listen(const Address& address, const Address& stands_for = {});

 private:
  std::uint64_t rarely(const aws_faults::Opportunity& opportunity, std::uint32_t per_million,
                       std::uint64_t bound) override;
  bool is_calm() const override { return env_.stop_requested.is_set(); }

  void on_request(std::uint64_t, const aws_faults::Call&) override {}
  void on_fault(std::uint64_t number, const aws_faults::Call& call, aws_faults::Fault fault,
                const std::string& what) override;
  void on_reply(std::uint64_t number, const aws_faults::Call& call,
                const api::HttpResponse* reply) override;
  void on_late_write(std::uint64_t number, const aws_faults::Call& call, int status) override;
  void log(std::uint64_t number, std::string text);

  Env& env_;
  const std::uint64_t seed_;
  std::map<std::string, std::uint64_t> draws_;  // The number of draws, by site.
  aws_faults::FaultLayer layer_;
};

aws_faults::Rates rates_of(const std::vector<std::string>& names) {
  aws_faults::Rates rates = {};
  for (std::size_t i = 0; i < rates.size(); ++i) {
    if (names.empty() || std::ranges::count(names, aws_faults::kFaultNames[i]) > 0) {
      rates[i] = aws_faults::usual_rate(static_cast<aws_faults::Fault>(i));
    }
  }
  return rates;
}

DevFaults::DevFaults(Env& env, const Address& node, std::uint64_t seed,
                     const std::vector<std::string>& faults)
    : env_(env),
      seed_(seed),
      layer_(env, {.nodes = {node}, .rates = rates_of(faults)}, *this, *this) {
  env_.log.event("aws", fmt::format("faults are on, with --aws-seed {}", seed_));
}

Result<Address> DevFaults::listen(const Address& address, const Address& stands_for) {
  return layer_.listen(env_.network, address, stands_for);
}

std::uint64_t DevFaults::rarely(const aws_faults::Opportunity& opportunity,
                                std::uint32_t per_million, std::uint64_t bound) {
  constexpr std::uint64_t kMillion = 1'000'000;
  const std::uint64_t drawn =
      hash64(fmt::format("{} {}", opportunity.site, ++draws_[opportunity.site]), seed_);
  return drawn % kMillion < per_million ? 1 + drawn / kMillion % (bound - 1) : 0;
}

void DevFaults::on_fault(std::uint64_t number, const aws_faults::Call& call,
                         aws_faults::Fault fault, const std::string& what) {
  log(number, fmt::format("{} {}: {}", aws_faults::name_of(fault), call.label(), what));
}

void DevFaults::on_reply(std::uint64_t number, const aws_faults::Call& call,
                         const api::HttpResponse* reply) {
  if (reply != nullptr && aws_faults::says_unsupported(*reply)) {
    log(number, call.label() + " is not supported as it was called");
  }
}

void DevFaults::on_late_write(std::uint64_t number, const aws_faults::Call& call, int status) {
  log(number, fmt::format("{} is carried out now: {}", call.label(), status));
}

void DevFaults::log(std::uint64_t number, std::string text) {
  std::ranges::replace_if(
      text, [](unsigned char each) { return each < ' '; }, '?');
  env_.log.event("aws", fmt::format("request {}: {}", number, text));
}

constexpr const char* kListeners[] = {"raft", "s3", "dynamodb", "sqs", "admin"};

// The addresses at which the fault layer stands in for a node's listeners, by the listener's name.
using FaultyAddresses = std::map<std::pair<NodeId, std::string>, Address>;

void print_addresses(const std::vector<Node*>& nodes, const FaultyAddresses& faulty, bool as_json) {
  boost::json::array list;
  for (const Node* node : nodes) {
    const auto address = [&](const std::string& name) {
      const auto found = faulty.find({node->config().node_id, name});
      return found == faulty.end() ? node->address(name) : found->second;
    };
    boost::json::object entry{{"id", to_string(node->config().node_id)}};
    for (const char* name : kListeners) entry[name] = address(name);
    const bool has_shared = !node->config().shared_listen.empty();
    if (has_shared) entry[kSharedListener] = address("shared");
    const bool has_faults = has_shared && !faulty.empty();
    if (has_faults) entry["without_faults"] = address("without_faults");
    if (!as_json) {
      fmt::print("{}  s3 http://{}  dynamodb http://{}  sqs http://{}  admin http://{}/admin\n",
                 to_string(node->config().node_id), address("s3"), address("dynamodb"),
                 address("sqs"), address("admin"));
      if (has_shared) fmt::print("    s3, dynamodb and sqs http://{}\n", address("shared"));
      if (has_faults) fmt::print("    without faults http://{}\n", address("without_faults"));
    }
    list.push_back(std::move(entry));
  }
  if (as_json) fmt::print("{}\n", boost::json::serialize(boost::json::object{{"nodes", list}}));
  std::fflush(stdout);
}

NodeConfig config_of(NodeId id, const DevOptions& options) {
  NodeConfig config;
  config.node_id = id;
  config.cluster_id = "dev";
  config.group_count = options.groups;
  config.bootstrap = true;
  config.bootstrap_wait = Duration::zero();  // All members run in this process.
  config.clock_step_wait = Duration::zero();  // Tests move the clock to let data expire.
  config.region = api::kAnyRegion;
  config.pretends_encryption = true;
  config.listen_patience = Duration::zero();  // Somebody sits before it.
  std::size_t port = options.first_port == 0 ? 0 : options.first_port + 10 * (id.value - 1);
  for (Address* const listen :
       {&config.s3_listen, &config.dynamodb_listen, &config.sqs_listen, &config.admin_listen}) {
    *listen = fmt::format("127.0.0.1:{}", port);
    if (port != 0) ++port;
  }
  if (id == NodeId(1)) config.shared_listen = options.listen;
  apply_browser_options(options.browsers, config);
  config.heartbeat_interval = std::chrono::milliseconds(100);
  config.election_timeout = std::chrono::milliseconds(1000);
  return config;
}

// Peers must know each other's ports before they listen, so the kernel is asked for free ones
// first.
Result<std::map<NodeId, Address>> choose_raft_addresses(RealNodes& nodes, std::size_t count) {
  std::map<NodeId, Address> addresses;
  std::vector<std::unique_ptr<Listener>> held;
  for (std::size_t i = 0; i < count; ++i) {
    TRY(auto listener, nodes.env(i).network.listen("127.0.0.1:0"));
    addresses[nodes.config(i).node_id] = listener->address();
    held.push_back(std::move(listener));
  }
  return addresses;
}

// The layer takes over the data addresses of all nodes, which get free ports in their place. It
// sends every request to n1.
Result<FaultyAddresses> put_faults_in_front(RealNodes& nodes, const DevOptions& options,
                                            std::optional<DevFaults>& faults) {
  constexpr const char* kFreePort = "127.0.0.1:0";
  Env& env = nodes.env(0);
  TRY(const auto held, env.network.listen(kFreePort));
  const std::uint64_t seed = options.aws_seed.value_or(env.random.stream("aws")->below(1'000'000));
  faults.emplace(env, held->address(), seed, options.aws_only);
  FaultyAddresses faulty;
  for (std::size_t i = 0; i < options.nodes; ++i) {
    NodeConfig& config = nodes.config(i);
    for (const auto& [name, listen] : {std::pair{"s3", &config.s3_listen},
                                       {"dynamodb", &config.dynamodb_listen},
                                       {"sqs", &config.sqs_listen}}) {
      TRY(const Address address, faults->listen(std::exchange(*listen, kFreePort)));
      faulty[{config.node_id, name}] = address;
    }
  }
  TRY(const Address shared, faults->listen(options.listen.empty() ? kFreePort : options.listen));
  faulty[{NodeId(1), "shared"}] = shared;
  TRY(const Address plain, faults->listen(kFreePort, shared));
  faulty[{NodeId(1), "without_faults"}] = plain;
  nodes.config(0).shared_listen = held->address();
  return faulty;
}

// A node whose cluster has another size would wait for ever, to be admitted or for a majority.
Result<void> check_folder(const DevOptions& options) {
  std::size_t found = 0;
  std::error_code code;
  for (std::size_t i = 1; i <= kNodesMost; ++i) {
    const std::string identity = fmt::format("{}/{}/IDENTITY", options.directory,
                                             to_string(NodeId(i)));
    if (std::filesystem::exists(identity, code)) ++found;
  }
  if (found == 0 || found == options.nodes) return {};
  return Error{ErrorCode::invalid_argument,
               fmt::format("--dir: {} has a cluster of {}: give --nodes {}, or another directory",
                           options.directory, found, found)};
}

}  // namespace

Result<void> dev(const DevOptions& options) {
  TRY(check_folder(options));
  RealNodes nodes;
  for (std::size_t i = 1; i <= options.nodes; ++i) {
    const NodeId id(i);
    TRY(nodes.add(config_of(id, options), options.directory + "/" + to_string(id)));
  }
  warn_of_open_listeners(nodes.config(0), nodes.env(0).log);
  std::optional<DevFaults> faults;
  FaultyAddresses faulty;
  if (options.aws_faults) {
    TRY(faulty, put_faults_in_front(nodes, options, faults));
  }
  TRY(const auto addresses, choose_raft_addresses(nodes, options.nodes));
  for (std::size_t i = 0; i < options.nodes; ++i) {
    NodeConfig& config = nodes.config(i);
    config.peers = addresses;
    config.raft_listen = addresses.at(config.node_id);
    TRY(validate(config));
  }
  return nodes.run(
      [&](const std::vector<Node*>& started) { print_addresses(started, faulty, options.json); },
      [](const std::vector<Node*>&) { return true; });
}

}  // namespace keelson::server
