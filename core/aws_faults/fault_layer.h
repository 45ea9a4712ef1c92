// START HERE: a proxy before a node that misbehaves as AWS may, and in no other way.
//
//   clients -> HttpServer -> FaultLayer: faults of any request            fault_layer.cc
//                            Region: faults of one service                region.h
//                            Upstream -> the node's shared listener       upstream.h
//
// Requests and replies are held in memory whole.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/aws_faults/call.h"
#include "core/aws_faults/dynamodb_faults.h"
#include "core/aws_faults/exchange.h"
#include "core/http/metrics.h"
#include "core/runtime/env.h"
#include "core/runtime/task_group.h"

namespace keelson::aws_faults {

// RegionMap: says which node has the tables, queues and topics of a region.
//
// The first node has all buckets. It also has the first region to get a table, and the first to get
// a queue or a topic. So a program that keeps to one region needs one node, whichever region it is.
class RegionMap {
 public:
  // `usual` stands for the region of a request that names none.
  explicit RegionMap(std::string usual) : usual_(std::move(usual)) {}

  // Returns the call's region if that needs a node of its own, and otherwise an empty text.
  std::string place(const Call& call);
  // True if the call makes a topic or a bucket send to a queue or topic of another node.
  bool links_two_nodes(const Call& call) const;

 private:
  const std::string usual_;
  std::string first_with_tables_;
  std::string first_with_queues_;
  std::set<std::string> others_with_queues_;
};

struct LayerOptions {
  std::vector<Address> nodes;  // They are shared listeners of one cluster, in the Env's network.
  Rates rates = {};
  Duration longest_delay = std::chrono::seconds(60);
  std::vector<std::string> s3_domains = {};
  // The node recognizes an SDK's retry by its invocation id, and does the write once. AWS does not,
  // so the layer removes that header unless this is set.
  bool keeps_invocation_ids = false;
  // Returns the address of a node that only this region uses, and may suspend. Without it, all
  // regions share their tables, queues and topics.
  std::function<Address(const std::string& region)> node_of_region = {};
  std::string usual_region = "us-east-1";
};

class FaultLayer {
 public:
  // The references outlive this object.
  FaultLayer(Env& env, LayerOptions options, Draws& draws, Journal& journal);
  ~FaultLayer();
  FaultLayer(const FaultLayer&) = delete;
  FaultLayer& operator=(const FaultLayer&) = delete;

  // Serves all services at `address`, and returns it with the port that was chosen. `network`
  // outlives this object. A listener that `stands_for` another has no faults, but the URLs in its
  // replies lead to that other one. Errors: those of Network::listen.
  Result<Address> listen(Network& network, const Address& address, const Address& stands_for = {});
  // Carries out a request without faults. Suspends.
  api::HttpResponse send_plainly(const api::HttpRequest& request);

  // True while a write is under way or late, so the node's state may still change.
  bool has_pending_writes() const { return conflicts_.has_writes(); }
  // Returns for how long faults have kept clients waiting, in all.
  Duration time_delayed() const { return delays_.total(); }

 private:
  class Front;
  using PendingWrite = Conflicts::Write;
  struct Retries {
    std::uint64_t first_try;
    int strikes_in_a_row = 0;
    bool has_failed = false;  // The last try got an error or no reply.
  };
  struct LateWrite;
  // Is empty if the connection is to be reset.
  using Reply = std::optional<api::HttpResponse>;

  Region& region_of(const Call& call);
  Reply handle(const api::HttpRequest& request, const Address& stands_for, Connection& connection);
  Reply disturb(Exchange& exchange, Region& region);
  std::optional<api::HttpResponse> refuse(Exchange& exchange, Region& region);
  void do_late(Exchange& exchange, Region& region, std::vector<std::string> targets, Dice dice);
  void carry_out(std::uint64_t number);
  void let_late_writes_follow(const PendingWrite& newer);
  Reply leave_unconfirmed(Exchange& exchange, Dice dice);
  api::HttpResponse perform(Exchange& exchange, Region& region,
                            std::optional<PendingWrite>& pending);

  Env& env_;
  const LayerOptions options_;
  Journal& journal_;
  Sites sites_;
  const Delays delays_;
  RegionMap region_map_;
  std::map<std::string, Region> regions_;  // By RegionMap::place().
  std::uint64_t requests_ = 0;
  std::map<std::uint64_t, Retries> retries_;  // By the hashes that a request and its retries share.
  Conflicts conflicts_;
  std::list<LateWrite> held_writes_;  // The late writes that have not begun.
  api::Metrics metrics_;
  // These are last, so that their fibers end before what they use.
  TaskGroup late_writes_;
  std::vector<std::unique_ptr<Front>> fronts_;
};

}  // namespace keelson::aws_faults
