// DamagedCluster: a cluster with a bucket of known objects, and the steps that tests of
// damage share. Each step lets the world run, and does nothing once the run has failed.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "scenarios/base/scenario.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/model/model_check.h"
#include "scenarios/programs/protocols/http/http_client.h"

namespace keelson::scenarios {

class DamagedCluster {
 public:
  static constexpr const char* kBucket = "data";

  // With `restarts`, a node that ends itself is started again. Otherwise that breaks a promise.
  DamagedCluster(RunContext& context, const NodeConfig& config, bool restarts);
  ~DamagedCluster();
  DamagedCluster(const DamagedCluster&) = delete;
  DamagedCluster& operator=(const DamagedCluster&) = delete;

  Cluster& nodes() { return cluster_; }
  sim::SimDisk& disk(std::size_t node) { return cluster_.machine(node).disk(); }
  const std::map<std::string, Bytes>& objects() const { return objects_; }
  const std::string& draw_object();

  // Starts the nodes that are down, and waits until all run.
  void start();
  // Asks the running nodes in turn while the request gets 503 or no answer.
  HttpResponse ask(const HttpRequest& request, int port = kS3Port);
  // Gives the object a body that no other has.
  void put(const std::string& name, std::size_t bytes);
  void remove(const std::string& name);
  // Reads all objects, and returns those that fail. A wrong body breaks a promise, and so does a
  // failure of an object that is `owed`, or one without the word `failure`.
  std::set<std::string> read_all(const std::set<std::string>& owed, std::string_view failure);
  // Waits until the running nodes have all rows in their states, and cuts their logs.
  void compact();
  // True if all nodes have their states, and vote.
  bool is_whole();
  // Recovers the groups that this node finds lost. Adds the ranges that the recovery lists to
  // `lost`, and returns false if nothing was recovered.
  bool recover(std::size_t node, const std::set<NodeId>& lost_machines,
               std::vector<kv::KeyRange>& lost);
  // Does what `keelsonctl recover --accept-lost-values` does, and returns its answer.
  Bytes accept_losses();
  // Runs `work` in the node's process, if that serves.
  void on(std::size_t node, const std::function<void(Env&, Node&)>& work);

 private:
  void expect(const HttpRequest& request, int status);
  std::string places_of(const Bytes& body);

  RunContext& context_;
  sim::ChoiceStream& chance_;
  Cluster cluster_;
  ModelCheck model_{context_, cluster_};
  sim::Machine& client_;
  std::map<std::string, Bytes> objects_;
  std::uint64_t bodies_ = 0;
};

}  // namespace keelson::scenarios
