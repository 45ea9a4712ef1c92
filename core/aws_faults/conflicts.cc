// Tested by the scenario aws_referee.
#include "core/aws_faults/conflicts.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/aws_faults/dynamodb_faults.h"
#include "core/aws_faults/replies.h"

namespace keelson::aws_faults {

namespace {

bool is_conditional_put(const Call& call) {
  return call.is_conditional && (call.is("PutObject") || call.is("CompleteMultipartUpload"));
}

// Returns an empty text if the call is no transaction, or has no token.
std::string transaction_token_of(const Call& call) {
  if (!call.is_transaction()) return "";
  return text_in(object_of(call.document), "ClientRequestToken");
}

std::vector<std::string> objects_written_by(const Call& call) {
  if (call.is("PutObject") || call.is("CopyObject") || call.is("DeleteObject") ||
      call.is("CompleteMultipartUpload")) {
    return {call.resource};
  }
  std::vector<std::string> objects;
  if (!call.is("DeleteObjects")) return objects;
  for (const std::string& key : keys_to_delete(call)) objects.push_back(call.resource + "/" + key);
  return objects;
}

bool can_collide(const Call& call, const Call& other) {
  if (other.service != call.service || other.only_selects) return false;
  if (call.service == Service::s3) return is_conditional_put(call);
  return !call.operation.starts_with("Batch") && (call.is_transaction() || other.is_transaction());
}

}  // namespace

std::vector<std::string> targets_of(const Call& call, Region& region) {
  if (call.service == Service::s3) return objects_written_by(call);
  std::vector<std::string> targets;
  if (call.service != Service::dynamodb) return targets;
  for (const auto& item : region.items().items_named_by(call))
    targets.push_back(item.table + item.key);
  return targets;
}

Conflicts::Write::Write(Conflicts& owner, const Call& its_call, Region& its_region,
                        std::vector<std::string> its_targets)
    : call(its_call), region(its_region), targets(std::move(its_targets)), owner_(owner) {
  owner_.writes_.push_back(this);
}

Conflicts::Write::~Write() {
  owner_.writes_.remove(this);
}

std::optional<api::HttpResponse> Conflicts::refuse(Exchange& exchange, const Region& region,
                                                   const std::vector<std::string>& targets) {
  // A retry of a transaction that may have been done must be answered by its token.
  const std::string token = transaction_token_of(exchange.call);
  if (tokens_.contains(token)) return refuse_for_token(exchange, token);
  auto refusal = refuse_for_targets(exchange, region, targets);
  if (!refusal && !token.empty()) tokens_.insert(token);
  return refusal;
}

std::optional<api::HttpResponse> Conflicts::refuse_for_token(Exchange& exchange,
                                                             const std::string& token) const {
  const auto has_token = [&](const Write* write) {
    return transaction_token_of(write->call) == token;
  };
  if (std::ranges::none_of(writes_, has_token) || !exchange.draw(Fault::conflict, "-token"))
    return std::nullopt;
  exchange.strike(
      Fault::conflict,
      "an earlier try is still under way; the client got TransactionInProgressException");
  return error_reply(exchange.call, 400, "TransactionInProgressException",
                     "The transaction with the given request token is already in progress.");
}

std::optional<api::HttpResponse> Conflicts::refuse_for_targets(
    Exchange& exchange, const Region& region, const std::vector<std::string>& targets) const {
  const Call& call = exchange.call;
  std::vector<bool> is_busy(targets.size());
  bool has_rival = false;
  bool are_all_partiql = true;
  for (const Write* const write : writes_) {
    if (&write->region != &region || !can_collide(call, write->call)) continue;
    for (std::size_t i = 0; i < targets.size(); ++i) {
      if (std::ranges::count(write->targets, targets[i]) == 0) continue;
      is_busy[i] = has_rival = true;
      are_all_partiql &= write->call.is_partiql();
    }
  }
  if (!has_rival || !exchange.draw(Fault::conflict, are_all_partiql ? "-partiql" : ""))
    return std::nullopt;
  exchange.strike(Fault::conflict,
                  "another write of the key is under way; nothing was done, and the client got a "
                  "conflict");
  if (call.service == Service::dynamodb) return transaction_conflict_reply(call, is_busy);
  return error_reply(call, 409, "ConditionalRequestConflict",
                     "A conflicting operation occurred. Please try again.");
}

}  // namespace keelson::aws_faults
