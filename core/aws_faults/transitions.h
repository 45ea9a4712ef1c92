// Transitions: the fault `not_ready`. AWS takes time to create, change or delete a table, and to
// delete a queue. The node does it at once, so the layer answers in its place for that time.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/aws_faults/exchange.h"
#include "core/aws_faults/item_history.h"

namespace keelson::aws_faults {

class Transitions {
 public:
  // The references outlive this object.
  Transitions(const Delays& delays, ItemHistory& items) : delays_(delays), items_(items) {}

  // May begin a transition. Call it when the node has answered a write with success.
  void begin(Exchange& exchange, const api::HttpResponse& reply);
  // Returns the reply if a transition keeps the call from the node. Suspends.
  std::optional<api::HttpResponse> answer(const Call& call);
  // Ends the transitions that the node's answer to this call would contradict. Suspends.
  void end_for(const Call& call);

 private:
  enum class Kind : std::uint8_t { creating, updating, deleting };
  struct Transition {
    Kind kind;
    Instant end;
    Instant unknown_until;    // DescribeTable does not find a new table before this.
    std::string description;  // JSON.
  };

  std::vector<std::string> resources_of(const Call& call);
  std::optional<api::HttpResponse> answer_for_table(const Call& call, const std::string& name,
                                                    const Transition& transition) const;

  const Delays& delays_;
  ItemHistory& items_;
  std::map<std::pair<Service, std::string>, Transition> under_way_;
};

}  // namespace keelson::aws_faults
