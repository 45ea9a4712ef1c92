// NodeServices: what answers on the listeners of S3, DynamoDB and SQS, and their background jobs.
#pragma once

#include <string>
#include <vector>

#include "core/coordinator/rare_rows.h"
#include "core/coordinator/token_export.h"
#include "core/dynamodb/dynamodb_adapter.h"
#include "core/dynamodb/jobs/janitor.h"
#include "core/events/destinations.h"
#include "core/events/mover.h"
#include "core/node/collector_contexts.h"
#include "core/node/key_requirement.h"
#include "core/node/peer_versions.h"
#include "core/node/shared_handler.h"
#include "core/recovery/gap_guard.h"
#include "core/recovery/recovery.h"
#include "core/s3/jobs/expirer.h"
#include "core/s3/jobs/janitor.h"
#include "core/s3/s3_adapter.h"
#include "core/s3/store/log_time.h"
#include "core/sns/sns_service.h"
#include "core/sqs/jobs/janitor.h"
#include "core/sqs/sqs_adapter.h"

namespace keelson {

class NodeServices : public api::s3::BlobSharing {
 public:
  // Data goes through `store`, and the coordinator says who leads. The arguments outlive this
  // object.
  NodeServices(Env& env, const NodeConfig& config, const raft::RaftNode& raft,
               PeerVersions& versions, kv::StateStore& state, kv::Store& store,
               kv::Coordinator& coordinator, recovery::Recovery& recovery, api::Metrics& to_show,
               api::RequestMemory& memory, const api::Credentials* credentials,
               const KeyRequirement& keys, const Clock& machine);

  void start_jobs();
  void stop_jobs();
  std::vector<std::string> job_stalls(bool is_leader) const;

  bool is_known_to_all_nodes() const override;
  bool are_settings_heeded_by_all_nodes() const override;
  bool may_cache_rules() const override;
  bool is_a_node_older() const override {
    return peer_versions.lowest() != 0 && !are_settings_heeded_by_all_nodes();
  }
  std::uint64_t self() const override { return self_.value; }
  std::vector<std::uint64_t> members() const override;

  PeerVersions& peer_versions;
  kv::TokenExport tokens;
  recovery::GapGuard guarded;
  recovery::GapGuard repaired;  // The repair must get past a gap, but removes nothing for one.
  api::S3Adapter s3;
  CollectorContexts collectors;
  api::s3::Janitor s3_collector;
  api::s3::ClockWatch s3_clocks;
  api::s3::Expirer s3_expirer;
  api::DynamoDbAdapter dynamodb;
  kv::RareRows dynamodb_catalogue;
  api::dynamodb::Janitor dynamodb_janitor;
  api::sns::SnsService topics;
  api::SqsAdapter sqs;
  const api::sqs::Context sqs_of_janitor;
  api::sqs::Janitor sqs_janitor;
  api::events::Destinations event_destinations;
  api::events::Mover event_mover;
  RepairJob repair;
  KeylessGuard s3_guard, dynamodb_guard, sqs_guard;
  SharedHandler shared;

 private:
  api::s3::Options options_of_listener(const NodeConfig& config, Workers& workers,
                                       api::RequestMemory& memory, const Clock& machine,
                                       kv::Coordinator& coordinator) const;
  api::sqs::Options sqs_options(const NodeConfig& config);

  const raft::RaftNode& raft_;
  const NodeId self_;
};

}  // namespace keelson
