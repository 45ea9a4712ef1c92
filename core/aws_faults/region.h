// Region: one node, and what the faults remember of its tables and queues. Every request passes
// through it, with faults or without, so that this memory never outlives a resource.
#pragma once

#include <map>

#include "core/aws_faults/item_history.h"
#include "core/aws_faults/queue_faults.h"
#include "core/aws_faults/transitions.h"

namespace keelson::aws_faults {

class Region {
 public:
  // The references outlive this object.
  Region(Env& env, const std::vector<Address>& nodes, const Sites& sites, const Delays& delays);
  Region(const Region&) = delete;
  Region& operator=(const Region&) = delete;

  // Carries out the call, perhaps with a fault of its service. Suspends.
  api::HttpResponse perform(Exchange& exchange);
  api::HttpResponse perform_plainly(const Call& call);

  ItemHistory& items() { return items_; }
  Transitions& transitions() { return transitions_; }

  struct Outage {
    Instant end;
    api::HttpResponse (*refuse)(const Call& call);
  };
  std::map<Service, Outage> outages;  // The last one of each service.

 private:
  api::HttpResponse perform_in_service(Exchange& exchange);
  void remember_state_before(const Call& call);
  void forget_resource_of(const Call& call);

  Scheduler& scheduler_;
  const Sites& sites_;
  const Delays& delays_;
  const Upstream node_;
  ItemHistory items_;
  QueueFaults queues_;
  LaggingCounts counts_;
  Transitions transitions_;
};

}  // namespace keelson::aws_faults
