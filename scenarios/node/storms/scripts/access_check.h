// AccessCheck: repeats requests through a load balancer, and never retries one. A request must
// succeed until one of its grants is revoked, and must be refused from then on.
#pragma once

#include <fmt/format.h>

#include <list>

#include "scenarios/node/storms/built_in_script.h"
#include "scenarios/node/tours/encoding.h"
#include "scenarios/node/tours/tour_client.h"

namespace keelson::scenarios {

// These name all that a request relies on: keys, logins, roles and policies.
using Grants = std::multiset<std::string>;
inline constexpr const char* kNoGrant = "no grant";  // It is revoked from the start.

class AccessCheck {
 public:
  // The `nodes` are behind the balancer, and may change. Its probes are up to 100 ms old.
  AccessCheck(BuiltInScript& s, const std::vector<NodeId>& nodes) : s_(s), nodes_(nodes) {
    machine_.start([this](Env& env) {
      Connections idle;
      for (idle_ = &idle; true;) send_balanced(env, pick(chance_, {20, 50, 100}));
    });
    s_.sleep(Milliseconds(1));
  }

  // A request has the text of a tour's step.
  void add(const std::string& request, const Grants& grants) { uses_.push_back({request, grants}); }
  // These two send one request, and leave its answer to the caller.
  tours::Answer ask(NodeId node, const std::string& text, int patience_ms = 5000) {
    tours::Answer answer;
    hold({}, [&](Env& env) { answer = send(env, node, text, patience_ms); });
    await_requests();
    return answer;
  }
  tours::Answer send(Env& env, NodeId node, const std::string& text, int patience_ms = 5000) {
    tours::Request request = tours::read_tours({"", "tour a\n" + text})->at(0).steps.at(0).request;
    if (request.service == tours::Service::admin) request.path.insert(0, "/admin/api/v1");
    if (request.style == tours::Style::presigned) std::swap(request.parameters, request.headers);
    const int port = pick(chance_, {port_of(request.service), kSharedPort});
    const std::pair key(Cluster::address(s_.number_of(node), port), s_.starts_of(node));
    const tours::Sender sender{key.first, request.keys.value_or(S3Keys()), "", env.clock.wall_ms()};
    std::unique_ptr<HttpClient> connection = std::move((*idle_)[key]);
    const Exchange got = send_request(env, s_.endpoint(node, port), encode(request, sender),
                                      Deadline::in(env.clock, Milliseconds(patience_ms)),
                                      {{}, &connection, tours::cut(text, "\n").first});
    (*idle_)[key] = std::move(connection);
    return read_answer(request, got);
  }
  // The work uses one connection, which the node must end when a grant is revoked.
  void hold(const Grants& grants, const std::function<void(Env&)>& work) {
    machine_.spawn("hold", [this, work, held = held_.insert(held_.end(), grants)](Env& env) {
      work(env);
      held_.erase(held);
    });
  }

  // Requests may get either answer during the operation.
  void revoke(const std::string& grant, const std::function<void()>& operation) {
    for (const NodeId node : nodes_) try_at(node, grant);  // This fills the nodes' caches.
    ends_[grant] = kNotYet;
    operation();
    ends_[grant] = s_.now();
    for (const Grants& grants : held_)
      s_.require(!grants.contains(grant), "revocation", "held", "a connection outlasts " + grant);
    // Requests that come together meet a cache while the first of them renews it.
    const bool is_together = s_.stream("planned/together").chance(700'000);
    for (const NodeId node : nodes_) try_at(node, grant, is_together);
  }
  // While a node has no credentials on purpose, only the admin API must refuse.
  void set_open(bool is_open) { closed_at_ = is_open ? kNotYet : s_.now(); }

  // Sends the node every request with this grant, or else a drawn part of all requests.
  void try_at(NodeId node, const std::string& grant = {}, bool is_together = false) {
    for (const Use& use : uses_) {
      if (grant.empty() ? chance_.chance(200'000) : use.grants.contains(grant))
        hold({}, [&](Env& env) { check(env, node, use); });
      if (!is_together) await_requests();
    }
    await_requests();
  }
  // Returns while several requests are under way, so that the operator's next step meets them.
  void begin_burst() {
    for (int ms = 0; ms < 6; ++ms)
      machine_.spawn("burst", [this, ms](Env& env) { send_balanced(env, ms); });
    s_.sleep_up_to(Milliseconds(5));
  }
  NodeId any_node() { return nodes_[chance_.choose(nodes_.size())]; }

 private:
  struct Use {
    std::string text;
    Grants grants;
  };
  using Milliseconds = std::chrono::milliseconds;
  using Connections = std::map<std::pair<Address, std::uint64_t>, std::unique_ptr<HttpClient>>;
  static constexpr sim::TrueTime kNotYet = sim::TrueTime() + std::chrono::hours(1000);

  void await_requests() {
    s_.holds_by(kNotYet, [this] { return held_.empty() || !held_.back().empty(); });
  }

  void send_balanced(Env& env, int age_of_probe_ms) {
    const NodeId node = any_node();
    const bool is_ready = send(env, node, "s3 GET /healthz/ready\n  anonymous", 100).status == 200;
    env.scheduler.sleep_for(Milliseconds(age_of_probe_ms));
    if (is_ready && !uses_.empty()) check(env, node, Use(uses_[chance_.choose(uses_.size())]));
  }

  void check(Env& env, NodeId node, const Use& use) {
    const sim::TrueTime began = s_.now();
    const tours::Answer got = send(env, node, use.text);
    const auto has_ended_by = [&](sim::TrueTime time) {
      const auto has_ended = [&](auto& one) { return ends_.contains(one) && ends_[one] <= time; };
      return std::ranges::any_of(use.grants, has_ended);
    };
    const auto fail = [&](const char* oracle, const char* kind) {
      s_.fail(oracle, kind,
              fmt::format("{:?} at {} got {}", use.text, to_string(node), got.summary()));
    };
    const bool is_served = got.status / 100 == 2;
    const bool is_guarded = use.text.starts_with("admin") || closed_at_ <= began;
    if (got.kind != tours::Answer::Kind::final) fail("planned operation", "failed");
    if (!is_served && !has_ended_by(kNotYet)) fail("planned operation", "refused");
    if (is_served && is_guarded && has_ended_by(began)) fail("revocation", "served");
    s_.report().count(is_served ? "planned requests served" : "planned requests refused");
  }

  BuiltInScript& s_;
  const std::vector<NodeId>& nodes_;
  sim::ChoiceStream& chance_ = s_.stream("planned/clients");
  sim::Machine& machine_ = s_.world().add_machine("clients");
  std::vector<Use> uses_;
  std::list<Grants> held_;  // The empty entries come last, and are single requests.
  std::map<std::string, sim::TrueTime> ends_ = {{kNoGrant, {}}};
  sim::TrueTime closed_at_;
  Connections* idle_ = nullptr;  // All callers share them, as behind a proxy.
};

}  // namespace keelson::scenarios
