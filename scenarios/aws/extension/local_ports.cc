// Tested by tests/scenarios/aws/test_reaching_it.py.
#include "scenarios/aws/extension/local_ports.h"

#include <algorithm>

namespace keelson::programs {

namespace {

// LocalStack's, those that it once had for each service, ElasticMQ's and GoAWS's.
constexpr std::uint16_t kPortsOfEmulators[] = {4566, 4569, 4570, 4572, 4575, 4576, 9324, 4100};
// Other servers, too, like the ports of moto, DynamoDB Local, MinIO and S3Mock.
constexpr std::uint16_t kPopularPorts[] = {5000, 8000, 9000, 9090};

bool is_checked_at(const Service& service, std::uint16_t port) {
  const auto names_port = [&](const std::string& word) {
    return word.find(std::to_string(port)) != std::string::npos;
  };
  return service.check && (service.check->port == port ||
                           std::ranges::any_of(service.check->command.arguments, names_port));
}

}  // namespace

// AWS must not pass the health check of a server that does not listen yet.
LocalPorts::LocalPorts(const AwsSettings& aws, const Host& host) {
  if (aws.local_ports) {
    candidates_ = *aws.local_ports;
    return;
  }
  const auto is_server = [](const Service& each) { return each.check || each.is_server; };
  if (!host.program.container && std::ranges::none_of(host.services, is_server)) {
    candidates_ = aws.published_ports;
    candidates_.insert(aws.ports.begin(), aws.ports.end());
    candidates_.insert(std::begin(kPopularPorts), std::end(kPopularPorts));
  }
  for (const std::uint16_t port : kPortsOfEmulators) {
    const auto is_checked = [&](const Service& each) { return is_checked_at(each, port); };
    if (std::ranges::none_of(host.services, is_checked)) candidates_.insert(port);
  }
}

void LocalPorts::begin_run(const sim::World& world, bool is_baseline,
                           std::map<std::uint16_t, bool>* learnt) {
  is_forwarded_ = learnt;
  world_ = &world;
  is_baseline_ = is_baseline;
  taken_.clear();
  first_refusals_.clear();
}

bool LocalPorts::forward_awaited_ports(Duration patience) {
  bool has_learnt = false;
  for (const auto& [port, since] : first_refusals_) {
    if (since + patience <= world_->now())
      has_learnt |= is_forwarded_->try_emplace(port, true).second;
  }
  return has_learnt;
}

std::optional<std::string> LocalPorts::machine_for(std::uint16_t port) {
  if (world_ == nullptr || !candidates_.contains(port) || taken_.contains(port))
    return std::nullopt;
  if (is_forwarded_ == nullptr) return kAwsMachine;
  const auto known = is_forwarded_->find(port);
  if (known != is_forwarded_->end() ? known->second : !is_baseline_) return kAwsMachine;
  first_refusals_.try_emplace(port, world_->now());
  return std::nullopt;
}

void LocalPorts::on_listen(std::uint16_t port) {
  if (world_ == nullptr) return;
  taken_.insert(port);
  if (is_baseline_) is_forwarded_->try_emplace(port, false);
}

}  // namespace keelson::programs
