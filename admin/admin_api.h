// AdminApi: the JSON API, below /admin/api/v1/. Here a caller is known
// (admin/login/authenticator.h), and a request given to whoever answers it:
//
//   auth/login, auth/logout     admin/login/sessions.h
//   overview                    admin/operations/overview.h: is it well?
//   cluster                     this node's view of all groups
//   cluster/...                 admin/operations/operator_api.h: what operators change
//   dynamo/tables...            admin/data/tables_api.h
//   s3/buckets...               admin/data/buckets_api.h
//   sqs/queues...               admin/data/queues_api.h
//   growth...                   admin/operations/growth_api.h: automatic placement
//   recovery                    admin/operations/recovery_api.h: groups without their majority
//   users...                    admin/login/users_api.h: who may do what on the other listeners
//   audit                       admin/audit/audit_api.h
//   keyviz/...                  admin/operations/heat_api.h: what is busy
//   events                      admin/operations/event_stream.h
//
// What is about data goes to the node that answers it first: admin/data/data_forwarding.h.
//
// Every answer to somebody who is known says "X-Admin-Role: full" or "read_only", so that a page
// can leave out what would be refused; every answer to what may change something has the
// X-Request-Id that its records in the audit have. The node that is asked adds one of them here,
// and the leader that carries a forwarded request out adds the other
// (admin/cluster/leader_requests.h).
#pragma once

#include <optional>
#include <string_view>

#include "admin/audit/audit_api.h"
#include "admin/data/buckets_api.h"
#include "admin/data/data_forwarding.h"
#include "admin/data/queues_api.h"
#include "admin/data/tables_api.h"
#include "admin/login/users_api.h"
#include "admin/operations/date_api.h"
#include "admin/operations/growth_api.h"
#include "admin/operations/heat_api.h"
#include "admin/operations/operator_api.h"
#include "admin/operations/overview.h"
#include "admin/operations/recovery_api.h"
#include "admin/static_bundle.h"

namespace keelson::admin {

// What the listener rests on; all outlive it.
struct AdminGround {
  const Clock& clock;
  Scheduler& scheduler;
  RandomSource& random;
  EventLog& log;
  const ClusterView& view;
  ClusterControl& control;
  kv::Store& store;
  const AdminKeys& keys;        // May change at any time.
  const StaticBundle* console;  // Null: there is none.
  // What the SQS listener works with. Null: there is none.
  const api::sqs::Context* queues = nullptr;
  // What clients ask of this node. Null: nobody counts.
  const KeyHeat* heat = nullptr;
  placement::Placement* placement = nullptr;      // Without it there is no endpoint "growth".
  recovery::Recovery* recovery = nullptr;         // Without it there is no endpoint "recovery".
  const Clock* machine_clock = nullptr;           // Is set if `clock` is that of a majority.
  date::MajorityClock* majority_clock = nullptr;  // Without it there is no endpoint "date".
  AuditFile* audit_file = nullptr;                // Without it the audit is only in memory.
};

struct AdminSettings {
  OperatorAccess access = {};
  bool insecure_cookies = false;
  api::s3::Options s3 = {};  // As the S3 listener has them.
  std::string region = "us-east-1";
  bool checks_signatures = true;  // False if the S3 listener runs without credentials.
};

class AdminApi {
 public:
  AdminApi(const AdminGround& ground, AdminSettings settings);

  // `endpoint` is the path behind "/admin/api/v1/", percent-decoded.
  api::HttpResponse handle(const api::HttpRequest& request, std::string_view endpoint,
                           Deadline deadline);

  // What the admin API of a peer asks of this one.
  Bytes serve_peer(NodeId from, BytesView request);

  // What HttpHandler has of the same names.
  static bool streams_body(const api::HttpRequest& head, std::string_view endpoint);
  std::size_t body_limit(const api::HttpRequest& head, std::string_view endpoint) const;

 private:
  api::HttpResponse log_in(const api::HttpRequest& request, const std::string& request_id,
                           Deadline deadline);
  api::HttpResponse log_out(const api::HttpRequest& request, Deadline deadline);
  api::HttpResponse answer(const api::HttpRequest& request, const Caller& caller,
                           std::string_view endpoint, Deadline deadline);
  api::HttpResponse read(const Caller& caller, const api::HttpRequest& request,
                         std::string_view endpoint, Deadline deadline);

  const AdminGround ground_;
  Sessions sessions_;
  const Authenticator authenticator_;
  AuditTrail audit_;
  LeaderRequests leaders_;
  OperatorApi operators_;
  PeerQuestions peers_;
  Overview overview_;
  AuditApi audit_api_;
  DataForwarding forwarding_;
  HeatApi heat_;
  BucketsApi buckets_;
  TablesApi tables_;
  QueuesApi queues_;
  UsersApi users_;
};

}  // namespace keelson::admin
