// `keelson dev --aws-faults`: the fault layer (core/aws_faults) before the nodes, on real sockets.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/aws_faults/fault_layer.h"

namespace keelson::server {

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

}  // namespace keelson::server
