// Tested by tests/admin/admin_router_test.cc and tests/admin/sessions_test.cc.
#include "admin/admin_api.h"

#include <algorithm>
#include <iterator>

#include "admin/cluster/cluster_json.h"
#include "admin/operations/event_stream.h"
#include "core/base/check.h"
#include "core/date/dates.h"
#include "core/http/date.h"

namespace keelson::admin {

namespace {

constexpr std::string_view kClusterEndpoints = "cluster/";
constexpr std::string_view kBackup = "cluster/backup";
constexpr std::string_view kTables = "dynamo/tables";
constexpr std::string_view kBuckets = "s3/buckets";
constexpr std::string_view kQueues = "sqs/queues";
constexpr std::string_view kUsers = "users";
constexpr std::string_view kLogin = "auth/login";
constexpr std::string_view kLogout = "auth/logout";
constexpr std::size_t kSmallBodyMax = 64 << 10;
// An item has up to 400 KB and a message 1 MiB, and JSON escapes make more of them.
constexpr std::size_t kContentBodyMax = 4 << 20;

// What is behind `prefix`, if that is a whole part of the path.
std::optional<std::string_view> behind_endpoint(std::string_view path, std::string_view prefix) {
  if (!path.starts_with(prefix)) return std::nullopt;
  path.remove_prefix(prefix.size());
  if (!path.empty() && path.front() != '/') return std::nullopt;
  return path;
}

// An operator needs these during an outage, and they show neither data nor secrets.
bool is_about_state(std::string_view endpoint) {
  constexpr std::string_view kStates[] = {"cluster", "overview", "events", "growth",
                                          "keyviz/matrix"};
  const auto has_it = [&](std::string_view each) { return !!behind_endpoint(endpoint, each); };
  return endpoint != kBackup && std::ranges::any_of(kStates, has_it);
}

}  // namespace

AdminApi::AdminApi(const AdminGround& ground, AdminSettings settings)
    : ground_(ground),
      sessions_(ground.clock, ground.random, ground.store, ground.keys, settings.insecure_cookies),
      authenticator_(sessions_, std::move(settings.access)),
      audit_(ground.clock, ground.log, ground.audit_file),
      leaders_(ground.clock, ground.view, ground.control, authenticator_, audit_),
      operators_(ground.clock, ground.view, ground.control, leaders_),
      peers_(ground.clock, ground.scheduler, ground.control, authenticator_),
      overview_(ground.machine_clock != nullptr ? *ground.machine_clock : ground.clock, ground.view,
                ground.control, peers_),
      audit_api_(audit_, ground.view, peers_),
      forwarding_(
          {.clock = ground.clock,
           .scheduler = ground.scheduler,
           .random = ground.random,
           .store = ground.store,
           .view = ground.view,
           .control = ground.control,
           .peers = peers_,
           .leaders = leaders_},
          [this](const api::HttpRequest& request, const Caller& caller, std::string_view endpoint,
                 Deadline deadline) { return answer(request, caller, endpoint, deadline); }),
      heat_(ground.clock, ground.heat, ground.view, peers_, ground.store),
      buckets_(ground.clock, ground.scheduler, ground.random, ground.store, std::move(settings.s3),
               settings.checks_signatures),
      tables_(ground.clock, ground.scheduler, ground.random, ground.store,
              std::move(settings.region)),
      queues_(ground.store, ground.queues),
      users_(ground.clock, ground.random, ground.store) {}

Bytes AdminApi::serve_peer(NodeId from, BytesView request) {
  if (auto answer = peers_.serve(from, request)) return *std::move(answer);
  return operators_.serve_forwarded(from, request);
}

bool AdminApi::streams_body(const api::HttpRequest& head, std::string_view endpoint) {
  const auto rest = behind_endpoint(endpoint, kBuckets);
  return rest && BucketsApi::is_upload(head.method, *rest);
}

std::size_t AdminApi::body_limit(const api::HttpRequest& head, std::string_view endpoint) const {
  if (streams_body(head, endpoint)) return buckets_.upload_bytes_max();
  const auto table = behind_endpoint(endpoint, kTables);
  const auto queue = behind_endpoint(endpoint, kQueues);
  const bool is_item = table && table->find("/items/") != std::string_view::npos;
  const bool is_message = queue && queue->ends_with("/messages");
  const bool is_key_list = behind_endpoint(endpoint, kBuckets) && endpoint.ends_with("/deletions");
  return is_item || is_message || is_key_list ? kContentBodyMax : kSmallBodyMax;
}

api::HttpResponse AdminApi::handle(const api::HttpRequest& request, std::string_view endpoint,
                                   Deadline deadline) {
  const std::string id = is_read(request) ? "" : to_hex(ground_.random.identifier());
  const auto with_id = [&](api::HttpResponse response) {
    if (!id.empty()) response.headers.add("X-Request-Id", id);
    return response;
  };
  if (endpoint == kLogin) return with_id(log_in(request, id, deadline));
  auto caller = authenticator_.admit(request, deadline);
  if (!caller) return std::move(caller).error();
  if (caller->may_have_logged_out && !is_about_state(endpoint)) {
    return unavailable("session_unknown",
                       "whether this session was ended cannot be read now; to read this, log in "
                       "again at this node's own address");
  }
  caller->request_id = id;
  const Instant begun = ground_.clock.now();
  api::HttpResponse response = endpoint == kLogout
                                   ? log_out(request, deadline)
                                   : forwarding_.handle(request, *caller, endpoint, deadline);
  // A backup has everything in it, so taking one is in the audit, too.
  if (!is_read(request) || endpoint == kBackup) {
    audit_.add(request, *caller, response.status, begun);
  }
  const auto user = behind_endpoint(endpoint, kUsers);
  if (user && response.status == 204 && users_.may_be_cached(*user, deadline)) {
    ground_.scheduler.sleep_for(access::kUserChangeBinds);
  }
  response.headers.add("X-Admin-Role", std::string(name_of(caller->role)));
  return with_id(std::move(response));
}

api::HttpResponse AdminApi::log_in(const api::HttpRequest& request, const std::string& request_id,
                                   Deadline deadline) {
  TRY(expect_method(request, {"POST"}));
  const Instant begun = ground_.clock.now();
  std::string who;
  api::HttpResponse response = sessions_.log_in(request, who, deadline);
  const bool is_in = response.status == 200;
  const std::string role =
      is_in ? std::string(name_of(sessions_.role_of(who))) : std::string("none");
  audit_.add({.who = who.empty() ? "somebody" : who,
              .role = role,
              .method = request.method,
              .path = request.raw_path,
              .status = response.status,
              .from = request.peer,
              .took = ground_.clock.now() - begun,
              .request_id = request_id});
  return response;
}

api::HttpResponse AdminApi::log_out(const api::HttpRequest& request, Deadline deadline) {
  TRY(expect_method(request, {"POST"}));
  return sessions_.log_out(request, deadline);
}

api::HttpResponse AdminApi::answer(const api::HttpRequest& request, const Caller& caller,
                                   std::string_view endpoint, Deadline deadline) {
  if (endpoint.starts_with(kClusterEndpoints)) {
    TRY(expect_allowed(request, caller));
    return operators_.handle(request, caller, endpoint.substr(kClusterEndpoints.size()), deadline);
  }
  if (const auto rest = behind_endpoint(endpoint, kBuckets)) {
    return buckets_.handle(request, caller, *rest, deadline);
  }
  if (const auto rest = behind_endpoint(endpoint, kTables)) {
    return tables_.handle(request, caller, *rest, deadline);
  }
  if (const auto rest = behind_endpoint(endpoint, kQueues)) {
    return queues_.handle(request, caller, *rest, deadline);
  }
  if (const auto rest = behind_endpoint(endpoint, kUsers)) {
    return users_.handle(request, caller, *rest, deadline);
  }
  if (const auto rest = behind_endpoint(endpoint, "growth"); rest && ground_.placement != nullptr) {
    return serve_growth(*ground_.placement, request, caller, *rest, deadline);
  }
  if (endpoint == "recovery" && ground_.recovery != nullptr) {
    return serve_recovery(*ground_.recovery, request, caller, deadline);
  }
  if (endpoint == "date" && ground_.majority_clock != nullptr) {
    return serve_date(*ground_.majority_clock, request, caller);
  }
  return read(caller, request, endpoint, deadline);
}

api::HttpResponse AdminApi::read(const Caller& caller, const api::HttpRequest& request,
                                 std::string_view endpoint, Deadline deadline) {
  static constexpr std::string_view kReads[] = {"cluster", "overview",      "events",
                                                "audit",   "keyviz/matrix", "keyviz/hotkeys"};
  const bool is_known =
      std::find(std::begin(kReads), std::end(kReads), endpoint) != std::end(kReads);
  if (!is_known) return api::json_error(404, "unknown_endpoint");
  TRY(expect_method(request, {"GET", "HEAD"}, "only GET or HEAD supported"));
  if (endpoint == "cluster") {
    return json_answer(
        200, cluster_json(ground_.view.status(), api::iso_date(date::to_show(ground_.clock))));
  }
  if (endpoint == "overview") return json_answer(200, overview_.describe(caller, deadline));
  if (endpoint == "events") {
    const auto may_read = [this, proof = caller.authorization](Deadline soon) {
      return authenticator_.recognise(proof, /*is_write=*/false, soon).has_value();
    };
    return serve_events(ground_.clock, ground_.scheduler, ground_.view, may_read);
  }
  if (endpoint == "keyviz/matrix") return heat_.matrix(caller, deadline);
  TRY(expect_full(caller));
  if (endpoint == "keyviz/hotkeys") return heat_.hot_keys(caller, deadline);
  CHECK(endpoint == "audit");
  return audit_api_.handle(request, caller, deadline);
}

}  // namespace keelson::admin
