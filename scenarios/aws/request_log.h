// RequestLog: puts the requests to the simulated AWS, and their faults, into a run's trace and
// report.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/aws_faults/exchange.h"
#include "scenarios/base/request_record.h"
#include "scenarios/base/scenario.h"
#include "sim/machine.h"

namespace keelson::scenarios {

// Returns a fault's name in reports: "aws_late".
std::string reported_name(aws_faults::Fault fault);

class RequestLog : public aws_faults::Journal {
 public:
  // `machine` is the service's. `names` keeps the texts that the report refers to, and outlives it.
  // `record` is null unless the run is part of a search.
  RequestLog(RunContext& context, sim::Machine& machine, std::set<std::string>& names,
             RequestRecord* record, std::function<void()> on_fault)
      : context_(context),
        machine_(machine),
        names_(names),
        record_(record),
        on_fault_(std::move(on_fault)) {}

  void on_request(std::uint64_t number, const aws_faults::Call& call) override;
  void on_fault(std::uint64_t number, const aws_faults::Call& call, aws_faults::Fault fault,
                const std::string& what) override;
  void on_reply(std::uint64_t number, const aws_faults::Call& call,
                const api::HttpResponse* reply) override;
  void on_late_write(std::uint64_t number, const aws_faults::Call& call, int status) override;

  void on_draw(const aws_faults::Opportunity& opportunity, RequestRecord::Draw draw);
  void on_further_region(const std::string& region) { further_regions_.insert(region); }

  bool has_seen_host(const std::string& host) const { return hosts_.contains(host); }
  // Adds to the failure's message what may have caused it. A search gets the suspected faults
  // instead, since it will find out which of them are needed.
  void explain_failure();

 private:
  struct Open {
    sim::Machine* client;
    std::uint64_t event;  // Its number in the trace.
    std::optional<aws_faults::Fault> fault = {};
    std::size_t draw = 0;  // The position of its fault in the record.
  };
  struct Struck {
    std::uint64_t number;
    std::string kind;  // Its operation and its fault.
    std::string client;
    std::string text;
    std::map<std::uint64_t, std::string> next = {};  // The client's following requests, by number.
    std::uint64_t refused_request = 0;  // A hash of the request if it was refused, and otherwise 0.
    bool is_made_up_for = false;        // The same request has succeeded since.
  };

  void count(const aws_faults::Call& call, const std::string& suffix);
  void compare_clock(sim::Machine& client);
  void record_slowness(const aws_faults::Call& call, const Open& open);
  std::vector<std::string> last_faults() const;

  RunContext& context_;
  sim::Machine& machine_;
  std::set<std::string>& names_;
  RequestRecord* const record_;
  const std::function<void()> on_fault_;  // It may be empty.
  std::map<std::uint64_t, Open> open_;
  std::uint64_t latest_request_ = 0;
  std::map<std::uint64_t, std::size_t> draws_of_refused_;  // By the hash of the request.
  // Only the last of each kind is kept, so that common faults do not push a rare one out.
  std::deque<Struck> last_struck_;
  std::uint64_t faults_ = 0;
  std::set<std::string> unsupported_;
  std::set<std::string> hosts_;
  std::set<std::string> further_regions_;
  std::map<std::string, std::int64_t> clock_leads_ms_;  // The largest, by machine.
};

}  // namespace keelson::scenarios
