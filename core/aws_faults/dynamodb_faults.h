// The faults that only DynamoDB has. Consistent reads are never old, and transactions never
// partial.
#pragma once

#include <list>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/aws_faults/exchange.h"
#include "core/aws_faults/item_history.h"
#include "core/aws_faults/region.h"

namespace keelson::aws_faults {

// Carries out the call, perhaps with a fault. Suspends.
api::HttpResponse perform_dynamodb(Exchange& exchange, const Upstream& node, ItemHistory& history);

// Returns the refusal of a write, given which of its items another request is writing.
api::HttpResponse transaction_conflict_reply(const Call& call, const std::vector<bool>& is_busy);

// Returns the objects or items that the call changes or, in a transaction, reads. Suspends.
std::vector<std::string> targets_of(const Call& call, Region& region);

// Conflicts: knows the writes that are under way, and lets other requests collide with them.
class Conflicts {
 public:
  // A write is under way while this lives.
  class Write {
   public:
    // The references outlive this object.
    Write(Conflicts& owner, const Call& its_call, Region& its_region,
          std::vector<std::string> its_targets);
    ~Write();
    Write(const Write&) = delete;
    Write& operator=(const Write&) = delete;

    const Call& call;
    Region& region;
    const std::vector<std::string> targets;

   private:
    Conflicts& owner_;
  };

  bool has_writes() const { return !writes_.empty(); }
  // Returns the refusal if the fault `conflict` strikes.
  std::optional<api::HttpResponse> refuse(Exchange& exchange, const Region& region,
                                          const std::vector<std::string>& targets);

 private:
  std::optional<api::HttpResponse> refuse_for_token(Exchange& exchange,
                                                    const std::string& token) const;
  std::optional<api::HttpResponse> refuse_for_targets(
      Exchange& exchange, const Region& region, const std::vector<std::string>& targets) const;

  std::list<const Write*> writes_;
  std::set<std::string> tokens_;  // The tokens of the transactions that were let through.
};

}  // namespace keelson::aws_faults
