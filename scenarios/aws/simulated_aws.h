// START HERE: AWS as one machine of a simulated world. It runs a real node, which only the fault
// layer (core/aws_faults) can reach. Each fault is one choice, from a stream "aws/FAULT/...".
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/aws_faults/fault_layer.h"
#include "scenarios/aws/https.h"
#include "scenarios/aws/request_log.h"
#include "scenarios/base/own_calls.h"

namespace keelson::raft {
class RaftObserver;
}

namespace keelson::scenarios {

class Search;

inline constexpr std::uint16_t kAwsPort = 4566;
inline constexpr std::uint16_t kAwsTruePort = 4665;  // Requests to it meet no fault.

struct SimulatedAwsOptions {
  std::string machine;
  std::vector<std::string> faults;      // Each run draws which of these strike, and how often.
  std::function<bool()> is_calm;        // No fault strikes while it returns true.
  aws_faults::LayerOptions layer = {};  // It gets rates here, and a node unless it has some.
  std::set<std::uint16_t> ports = {};   // It also listens on these.
  bool spares_resources = false;        // See AwsSettings.
  // If set, all ports also speak HTTPS. It outlives the service.
  const CertificateAuthority* authority = nullptr;
  std::string ip_address = {};
  // The node gets these before any client is served. Each must succeed.
  std::vector<api::HttpRequest> first_requests = {};
  std::size_t s3_part_bytes_min = 5 << 20;
  raft::RaftObserver* observer = nullptr;  // It outlives the service.
  Search* search = nullptr;  // If set, it shares out the faults. It outlives the service.
  std::function<void()> on_fault = {};
  // If set, it gets each opportunity, so that a fault stays with its call when shrinking removes
  // others.
  std::vector<OwnCallSite>* sites = nullptr;
};

class SimulatedAws : private aws_faults::Draws {
 public:
  // Adds the machine, and lets the world run until it serves or the run has failed. `names` keeps
  // the texts that the report refers to, and outlives it.
  SimulatedAws(RunContext& context, SimulatedAwsOptions options, std::set<std::string>& names);
  // Stops the machine. If the run has failed, it adds the last faults to the failure's message.
  ~SimulatedAws() override;
  SimulatedAws(const SimulatedAws&) = delete;
  SimulatedAws& operator=(const SimulatedAws&) = delete;

  // Lets the world run until late writes have been carried out. REQUIRES: it is calm.
  void settle();
  // True if a request for this host, such as "10.0.0.254:4566", has come to a port with faults.
  bool was_called_as(const std::string& host) const { return log_.has_seen_host(host); }

 private:
  struct Visits {
    std::uint64_t count = 0;
    std::set<std::uint64_t> first_tries;
  };

  std::uint64_t rarely(const aws_faults::Opportunity& opportunity, std::uint32_t per_million,
                       std::uint64_t bound) override;
  bool is_calm() const override { return options_.is_calm(); }

  std::uint32_t rate_of(const aws_faults::Opportunity& opportunity, bool is_retry,
                        std::uint32_t if_blind);
  void record_last_delay();
  aws_faults::Rates draw_rates();
  Result<void> serve(Env& machine_env);
  Result<void> open_ports(aws_faults::FaultLayer& layer, Network& network) const;

  RunContext& context_;
  SimulatedAwsOptions options_;
  sim::Machine& machine_;
  Duration time_delayed_ = {};
  RequestLog log_;
  std::map<std::string, Visits> visits_;           // By site.
  const aws_faults::FaultLayer* layer_ = nullptr;  // Set once it serves.
};

}  // namespace keelson::scenarios
