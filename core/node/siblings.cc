// Tested by the scenario shared_port and tests/real/cluster/cores_test.py.
#include "core/node/siblings.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/number.h"
#include "core/base/protobuf_record.h"
#include "core/node/readiness.h"

namespace keelson {

namespace api {
constexpr auto wire_form(protobuf::Of<RenderedFamily>) {
  using protobuf::field;
  return std::tuple(field(1, &RenderedFamily::name), field(2, &RenderedFamily::head),
                    field(3, &RenderedFamily::series));
}
}  // namespace api

struct CoreMetrics {
  std::vector<api::RenderedFamily> families = {};
};

constexpr auto wire_form(protobuf::Of<CoreMetrics>) {
  return std::tuple(protobuf::field(1, &CoreMetrics::families));
}

namespace {

// These are the requests, and the only reply that confirms a leader. Any refusal is empty.
constexpr BytesView kVerifyLeader = "verify";
constexpr BytesView kRenderMetrics = "metrics";
constexpr BytesView kLabelMetrics = "labelled metrics";
constexpr BytesView kNameNeedyGroup = "needed";
constexpr BytesView kVerified = "verified";

}  // namespace

NodeConfig config_of_core(NodeConfig machine, std::size_t core) {
  if (core == 0) return machine;
  const Address address = machine.peers.at(machine.node_id);
  machine.node_id = node_on_core(machine.node_id, core);
  machine.peers.emplace(machine.node_id, address);
  machine.bootstrap = false;
  machine.join.clear();
  machine.asks_for_admission = false;  // The planner admits it.
  machine.metrics_listen.clear();
  return machine;
}

std::optional<NodeId> Siblings::leading_sibling() const {
  const auto leader = own_.leader_hint();
  if (!leader || *leader == config_.node_id || !share_machine(*leader, config_.node_id)) return {};
  return leader;
}

bool Siblings::is_ready() const {
  return readiness_.is_machine_ready();
}

Result<void> Siblings::verify_leader(Deadline deadline) {
  const auto sibling = leading_sibling();
  if (!sibling) return own_.verify_leader(deadline);
  TRY(const Bytes reply, peers_.call(*sibling, kVerifyLeader, deadline));
  if (reply == kVerified) return {};
  return Error{ErrorCode::not_leader, to_string(*sibling) + " does not lead"};
}

// A sibling that does not answer is no part of any majority now.
std::optional<GroupId> Siblings::group_that_needs_this_machine() {
  for (std::size_t core = 0; core < config_.cores; ++core) {
    const NodeId node = node_on_core(config_.node_id, core);
    if (node == config_.node_id) continue;
    const auto reply =
        peers_.call(node, kNameNeedyGroup, Deadline::in(clock_, config_.probe_timeout));
    if (const auto group = parse_number<std::uint64_t>(reply ? *reply : "")) return GroupId(*group);
  }
  return raft_.group_that_needs_this_node();
}

Bytes Siblings::serve(NodeId from, BytesView request) {
  if (!share_machine(from, config_.node_id)) return {};
  if (request == kRenderMetrics) return metrics_.render();
  if (request == kLabelMetrics) {
    const std::string core = std::to_string(core_of(config_.node_id));
    return protobuf::encode_record(CoreMetrics{metrics_.render_families({{"core", core}})});
  }
  if (request == kNameNeedyGroup) {
    const auto group = raft_.group_that_needs_this_node();
    return group ? std::to_string(group->value) : Bytes();
  }
  if (request != kVerifyLeader) return {};
  const auto verified = own_.verify_leader(Deadline::in(clock_, config_.probe_timeout));
  return verified && !is_draining() ? Bytes(kVerified) : Bytes();
}

// The first core's series have no label `core`, so they are the same with any number of cores.
std::string Siblings::render_machine(Deadline deadline) {
  std::vector<api::RenderedFamily> families = metrics_.render_families();
  std::int64_t silent = 0;
  for (std::size_t core = 1; core < config_.cores; ++core) {
    const auto reply = peers_.call(node_on_core(config_.node_id, core), kLabelMetrics,
                                   std::min(deadline, Deadline::in(clock_, config_.probe_timeout)));
    auto told = protobuf::decode_record<CoreMetrics>(reply ? BytesView(*reply) : "", "metrics");
    if (told && !told->families.empty()) {
      std::ranges::move(told->families, std::back_inserter(families));
    } else {
      ++silent;
    }
  }
  api::Metrics machine;
  machine.gauge("keelson_silent_cores", "Cores whose metrics are missing here").set(silent);
  machine.gauge("keelson_ready", "1 while /healthz/ready answers 200")
      .set(is_ready() && !is_draining() ? 1 : 0);
  std::ranges::move(machine.render_families(), std::back_inserter(families));
  return api::join_families(std::move(families));
}

api::HttpResponse Siblings::handle(const api::HttpRequest& request, Deadline deadline) {
  constexpr std::string_view kCore = "core=";
  const api::Metrics none;  // This only checks the request and sets the headers.
  api::HttpResponse response = api::MetricsHandler(none).handle(request, deadline);
  if (response.status != 200) return response;
  if (!request.query.starts_with(kCore)) {
    response.body = render_machine(deadline);
    return response;
  }
  const auto core = parse_number<std::size_t>(std::string_view(request.query).substr(kCore.size()));
  if (!core || *core >= config_.cores) {
    return api::json_error(404, "not_found",
                           fmt::format("core must be from 0 to {}", config_.cores - 1));
  }
  const NodeId node = node_on_core(config_.node_id, *core);
  auto rendered = node == config_.node_id ? Result<Bytes>(metrics_.render())
                                          : peers_.call(node, kRenderMetrics, deadline);
  if (!rendered || rendered->empty()) {
    return api::json_error(503, "unavailable", to_string(node) + " does not answer");
  }
  response.body = *std::move(rendered);
  return response;
}

}  // namespace keelson
