// RequestLog: puts the requests to the simulated AWS, and their faults, into a run's trace and
// report.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/aws_faults/exchange.h"
#include "scenarios/stage/scenario.h"
#include "sim/machine.h"

namespace keelson::scenarios {

// Returns a fault's name in reports: "aws_late".
std::string reported_name(aws_faults::Fault fault);

class RequestLog : public aws_faults::Journal {
 public:
  // `machine` is the service's. `names` keeps the texts that the report refers to, and outlives it.
  RequestLog(RunContext& context, sim::Machine& machine, std::set<std::string>& names)
      : context_(context), machine_(machine), names_(names) {}

  void on_request(std::uint64_t number, const aws_faults::Call& call) override;
  void on_fault(std::uint64_t number, const aws_faults::Call& call, aws_faults::Fault fault,
                const std::string& what) override;
  void on_reply(std::uint64_t number, const aws_faults::Call& call,
                const api::HttpResponse* reply) override;
  void on_late_write(std::uint64_t number, const aws_faults::Call& call, int status) override;

  // These return lines for a failure's message.
  std::string last_faults() const;
  std::string missing_operations() const;

 private:
  struct Open {
    sim::Machine* client;
    std::uint64_t event;  // Its number in the trace.
    std::string fault = {};
  };
  struct Struck {
    std::uint64_t number;
    std::string kind;  // Its operation and its fault.
    std::string client;
    std::string text;
    std::map<std::uint64_t, std::string> next = {};  // The client's following requests, by number.
  };

  void count(const aws_faults::Call& call, const std::string& suffix);

  RunContext& context_;
  sim::Machine& machine_;
  std::set<std::string>& names_;
  std::map<std::uint64_t, Open> open_;
  // Only the last of each kind is kept, so that common faults do not push a rare one out.
  std::deque<Struck> last_struck_;
  std::uint64_t faults_ = 0;
  std::set<std::string> unsupported_;
};

}  // namespace keelson::scenarios
