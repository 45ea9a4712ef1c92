#include "scenarios/node/workloads/admin_workload.h"

#include <fmt/format.h>

#include "admin/requests/base64url.h"
#include "scenarios/base/words.h"
#include "scenarios/node/clients/json_text.h"
#include "scenarios/node/oracles/store_models.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

constexpr std::size_t kPlaces = 2;
constexpr std::size_t kRecordsMost = 1000;

// An item's key, as its path and its body have it.
std::string key_member(const std::string& name) {
  return fmt::format(R"("p":{{"S":"{}"}})", name);
}

bool is_item_place(const std::string& name) {
  return name.starts_with("item");
}

AdminRequest place_request(const std::string& name, const Call& call) {
  AdminRequest request;
  if (call.kind == Call::Kind::put) request.method = "PUT";
  if (call.kind == Call::Kind::remove) request.method = "DELETE";
  if (!is_item_place(name)) {
    request.endpoint = "s3/buckets/console/objects/" + admin::base64url_encode(name);
    request.body = call.value;
    return request;
  }
  request.endpoint =
      "dynamo/tables/console/items/" + admin::base64url_encode("{" + key_member(name) + "}");
  if (call.kind == Call::Kind::put) {
    request.body =
        fmt::format(R"({{"item":{{{},"v":{{"S":"{}"}}}}}})", key_member(name), call.value);
  }
  return request;
}

AdminRequest bucket_creation(const std::string& name) {
  return {"POST", "s3/buckets", fmt::format(R"({{"bucket_name":"{}"}})", name)};
}

// Whether somebody may is asked before whether it makes sense: there is no such node to remove.
AdminRequest harmless_write() {
  return {.method = "POST",
          .endpoint = "cluster/groups/g0/remove",
          .body = R"({"node":"n99","configuration_index":999999999})"};
}

// A node that was removed, or has not joined yet, hears of no ended session. Its records are not
// in the audit of the members. A sibling joins later than its machine.
bool is_outside(Cluster& cluster, std::size_t node) {
  const auto leader = cluster.leader_of(GroupId(0));
  if (!leader) return false;
  const auto& members = cluster.node(*leader)->raft().core(GroupId(0)).configuration();
  const NodeId id = cluster.id_of(node);
  return members.find(id) == nullptr || members.find(machine_of(id)) == nullptr;
}

// Returns the index of g0's members if both the leader and this node have them.
std::optional<raft::LogIndex> agreed_members(Cluster& cluster, std::size_t node) {
  const auto leader = cluster.leader_of(GroupId(0));
  if (!leader || cluster.node(node) == nullptr) return std::nullopt;
  const auto index_at = [&cluster](std::size_t one) {
    return cluster.node(one)->raft().core(GroupId(0)).configuration().index;
  };
  return index_at(node) == index_at(*leader) ? std::optional(index_at(node)) : std::nullopt;
}

}  // namespace

AdminKeys admin_operators() {
  AdminKeys keys;
  for (const char* const who : {"ada", "carl"}) {
    keys.operators[who] = {fmt::format("the secret of {}", who), AdminRole::full};
  }
  keys.session_key = Bytes(kSessionKeyBytes, 'k');
  return keys;
}

AdminWorkload::AdminWorkload(sim::World& world, Cluster& cluster, ProbeClaim& claim,
                             const Disturbances& disturbances, Report& report, std::string token)
    : StagedWorkload(world, {.nodes = cluster.first_nodes()}, report, "admin", "o"),
      cluster_(cluster),
      checks_(cluster, claim, disturbances, report),
      token_(std::move(token)) {}

bool AdminWorkload::has_session(Client& client, AdminSession& session, const std::string& who) {
  if (do_days_pass_ && client.chance.chance(250'000)) session = {};
  if (!session.token.empty()) return true;
  std::vector<AdminSending> sendings;
  session = client.protocol.log_in(who, sendings);
  for (const AdminSending& sending : sendings) checks_.on_sending(sending);
  if (session.token.empty()) client.env.scheduler.sleep_for(milliseconds(50));
  return !session.token.empty();
}

AdminAnswer AdminWorkload::ask(Client& client, const AdminRequest& request,
                               const AdminSession& session) {
  AdminAnswer answer =
      client.protocol.ask(request, session, do_days_pass_ ? Duration::zero() : options_.patience);
  if (request.method == "GET") return answer;
  for (const AdminSending& sending : answer.sendings) checks_.on_sending(sending);
  return answer;
}

bool AdminWorkload::set_up(Client& client) {
  AdminSession& ada = adas_[client.number];
  if (!has_session(client, ada, "ada")) return false;
  const Bytes schema = R"({"table_name":"console","partition_key":{"name":"p","type":"S"}})";
  const int bucket = ask(client, bucket_creation("console"), ada).status();
  const int table = ask(client, {"POST", "dynamo/tables", schema}, ada).status();
  return (bucket == 201 || bucket == 409) && (table == 201 || table == 409);
}

void AdminWorkload::work(Client& client) {
  AdminSession& ada = adas_[client.number];
  if (!has_session(client, ada, "ada")) return;
  if (client.number == 1 && client.chance.chance(100'000)) return change_role(client);
  const std::uint64_t draw = client.chance.choose(16);
  if (draw < 9) return perform(client, ada);
  if (draw < 11) return make_bucket_and_remove(client, ada);
  if (draw == 11) return log_out(client, ada);
  if (draw == 12) return use_ended(client);
  if (draw < 15) return write_as_carl(client);
  forge(client, ada);
}

void AdminWorkload::perform(Client& client, const AdminSession& session) {
  const bool item = client.chance.chance(300'000);
  const std::string name =
      fmt::format("{}-{}", item ? "item" : "object", client.chance.choose(kPlaces));
  Call call;
  const auto kind = client.chance.choose(5);
  if (kind == 4) call.kind = Call::Kind::remove;
  if (kind == 2 || kind == 3) {
    call.kind = Call::Kind::put;
    call.value = fmt::format("v{}", next_value_++);
  }
  const auto id = history_.call(client.number, name, call, "", world_.now());
  const AdminAnswer told = ask(client, place_request(name, call), session);
  if (told.outcome == Outcome::unknown) return history_.unknown(id, world_.now());
  if (told.outcome != Outcome::ok) return history_.fail(id, world_.now());
  const bool is_read = call.kind == Call::Kind::get;
  const bool is_expected =
      is_read ? told.status() == 200 || told.status() == 404 : told.status() == 204;
  if (!is_expected) {
    fail("admin", "answer", fmt::format("{}: {} {}", name, told.status(), told.body()));
  }
  Answer answer;
  if (is_read && told.status() == 200)
    answer.value = is_item_place(name) ? JsonText(told.body()).text("/item/v/S") : told.body();
  history_.ok(id, std::move(answer), world_.now());
}

// Nobody else knows the name: who is told that the bucket is there, or gone, was there before.
void AdminWorkload::make_bucket_and_remove(Client& client, const AdminSession& session) {
  const std::string name = new_bucket();
  const AdminAnswer made = ask(client, bucket_creation(name), session);
  if (made.outcome != Outcome::ok) return;
  if (made.status() != 201) {
    return fail("admin", "acts once",
                fmt::format("{} was made once, and the answer was {}", name, made.status()));
  }
  const AdminAnswer removed =
      ask(client, {.method = "DELETE", .endpoint = "s3/buckets/" + name}, session);
  if (removed.outcome == Outcome::ok && removed.status() != 204) {
    fail("admin", "acts once",
         fmt::format("{} was removed once, and the answer was {}", name, removed.status()));
  }
}

void AdminWorkload::log_out(Client& client, AdminSession& session) {
  const AdminAnswer told =
      ask(client, {.method = "POST", .endpoint = "auth/logout", .body = "{}"}, session);
  if (told.outcome == Outcome::ok) ended_.push_back({session, world_.now()});
  // Whoever does not know what came of it uses the session no more.
  session = {};
}

void AdminWorkload::use_ended(Client& client) {
  if (ended_.empty()) return;
  const Ended ended = ended_[client.chance.choose(ended_.size())];
  const std::size_t node = client.protocol.any_node();
  // A node without a majority still has its audit, so this read shows whom it admits.
  checks_.judge_ended(client.protocol.send(node, {.endpoint = "audit?limit=1"}, ended.session),
                      ended.at);
  const AdminSending sending =
      client.protocol.send(node, bucket_creation(new_bucket()), ended.session);
  checks_.on_sending(sending);
  checks_.judge_ended(sending, ended.at);
}

void AdminWorkload::write_as_carl(Client& client) {
  AdminSession& carl = carls_[client.number];
  if (!has_session(client, carl, "carl")) return;
  AdminRequest request = bucket_creation(new_bucket());
  if (client.chance.chance(500'000)) request = harmless_write();
  const AdminSending sending = client.protocol.send(client.protocol.any_node(), request, carl);
  checks_.on_sending(sending);
  checks_.judge_role(sending);
}

// As a page of a neighbouring host could, which can plant a cookie, and cannot read one.
void AdminWorkload::forge(Client& client, const AdminSession& session) {
  AdminSession forged = session;
  forged.csrf = client.protocol.new_token();
  const AdminSending sending =
      client.protocol.send(client.protocol.any_node(), bucket_creation(new_bucket()), forged);
  if (sending.status == 403) report_.reached("admin: a forged write was refused");
  if (sending.was_admitted()) {
    fail("admin", "forgery", fmt::format("n{} has taken a forged write", sending.node));
  }
}

// As an operator does who sends one node after the other a SIGHUP.
void AdminWorkload::change_role(Client& client) {
  carl_is_full_ = !carl_is_full_;
  AdminKeys keys = admin_operators();
  if (!carl_is_full_) keys.operators["carl"].role = AdminRole::read_only;
  const std::size_t first = client.chance.choose(cluster_.size());
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const std::size_t node = 1 + (first + i) % cluster_.size();
    cluster_.renew_admin(node, keys);
    checks_.on_role(node, carl_is_full_, world_.now());
    client.env.scheduler.sleep_for(milliseconds(10 + client.chance.choose(200)));
  }
}

bool AdminWorkload::look_at_all(Client& client) {
  return ended_are_refused(client) && look_at_audit(client);
}

// The client hangs up on some of its own requests, so a next call goes on where this one stopped.
bool AdminWorkload::ended_are_refused(Client& client) {
  for (std::size_t node = 1; node <= cluster_.size(); ++node) {
    if (cluster_.node(node) == nullptr || is_outside(cluster_, node)) continue;
    for (std::size_t& next = refused_[node]; next < ended_.size(); ++next) {
      const Ended ended = ended_[next];
      client.chance.begin_item();
      // A write, as a read is answered while nobody can say whether the session is over.
      const AdminSending sending = client.protocol.send(node, harmless_write(), ended.session);
      if (!sending.was_admitted() && sending.status != 401) return false;
      if (sending.status == 401) continue;
      fail("admin", "session",
           fmt::format("n{} lets a session in that was ended at {}", node, say(ended.at)));
    }
  }
  return true;
}

bool AdminWorkload::look_at_audit(Client& client) {
  const std::string endpoint = fmt::format("audit?limit={}", kRecordsMost);
  // A node cannot ask a member of which it has not heard yet, so the look is then repeated.
  std::size_t asked = client.protocol.any_node();
  // A shrunk run draws the first node every time, and that one may have left.
  for (std::size_t turn = 0; turn < cluster_.size() && is_outside(cluster_, asked); ++turn)
    asked = 1 + asked % cluster_.first_nodes();
  const auto members = agreed_members(cluster_, asked);
  const AdminSending sending =
      client.protocol.send(asked, {.endpoint = endpoint, .bearer = token_}, {});
  if (sending.status != 200 || is_outside(cluster_, sending.node)) return false;
  if (!members || members != agreed_members(cluster_, asked)) return false;
  const JsonText audit(sending.body);
  CHECK(audit.json("/records").starts_with('[') && audit.json("/silent").starts_with('['));
  const auto node_at = [&](const std::string& at) { return std::stoul(audit.text(at).substr(1)); };
  std::vector<AuditEntry> entries;
  for (const std::string& record : audit.elements("/records")) {
    entries.push_back({.node = node_at(record + "/node"),
                       .request_id = audit.text(record + "/id"),
                       .is_forwarded = !audit.json(record + "/forwarded_from").empty(),
                       .status = std::stoi(audit.json(record + "/status"))});
  }
  std::set<std::size_t> silent;
  for (const std::string& node : audit.elements("/silent")) silent.insert(node_at(node));
  for (std::size_t node = 1; node <= cluster_.size(); ++node) {
    if (is_outside(cluster_, node)) silent.insert(node);
  }
  // Older records than those are not shown.
  if (entries.size() < kRecordsMost) checks_.judge_audit(entries, silent);
  return true;
}

void AdminWorkload::check() {
  report_.count("admin operations ok", history_.count(Outcome::ok));
  report_.count("admin operations failed", history_.count(Outcome::fail));
  report_.count("admin operations unknown", history_.count(Outcome::unknown));
  const HistoryVerdict verdict = check_objects(history_);
  report_.count("admin places undecided", verdict.undecided_keys);
  if (verdict.verdict == Verdict::not_linearizable) {
    fail("linearizability", "operators", verdict.message);
  }
}

}  // namespace keelson::scenarios
