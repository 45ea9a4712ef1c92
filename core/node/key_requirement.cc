// Tested by tests/real/access/test_required_keys.py and tests/real/access/test_browsers.py.
#include "core/node/key_requirement.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace keelson {

using raft::KeyUse;

Result<void> KeyRequirement::open(Deadline deadline) {
  TRY(const auto names, env_.disk.list("", deadline));
  const bool is_stored = std::ranges::count(names, key_requirement_file().path) > 0;
  if (!config_.credentials.empty()) {
    set_use(KeyUse::checks);
    if (!is_stored) store();
    return {};
  }
  set_use(is_stored && !config_.allows_unsigned ? KeyUse::lacks : KeyUse::open);
  if (!is_stored || !config_.allows_unsigned) return {};
  env_.log.event("node", "no longer requires access keys, as --allow-unsigned is given");
  TRY(env_.disk.remove(key_requirement_file().path, deadline));
  return env_.disk.sync_directory("", deadline);
}

void KeyRequirement::start(raft::RaftNode& raft, std::function<void()> on_refusing) {
  raft_ = &raft;
  on_refusing_ = std::move(on_refusing);
  if (use_ == KeyUse::lacks) begin_refusing();
}

void KeyRequirement::on_connected(NodeId peer) {
  if (use_ != KeyUse::open || config_.allows_unsigned || was_cluster_open_) return;
  const KeyUse theirs = transport_.key_use_of(peer);
  if (theirs == KeyUse::open) seen_open_.insert(peer);
  was_cluster_open_ = has_seen_open_majority();
  if (was_cluster_open_ || theirs == KeyUse::open || theirs == KeyUse::untold) return;
  set_use(KeyUse::lacks);
  fibers_.spawn("store the key requirement", [this] { store(); });
  if (raft_ != nullptr) begin_refusing();
}

std::string KeyRequirement::problem() const {
  const std::string self = to_string(config_.node_id);
  if (use_ == KeyUse::lacks) {
    return fmt::format(
        "{} refuses all clients: the cluster requires access keys, and this node has none. Start "
        "it with --credentials. To switch keys off, start every node with --allow-unsigned.",
        self);
  }
  const std::vector<NodeId> stricter = peers_with_keys();
  if (use_ != KeyUse::open || stricter.empty()) return {};
  return fmt::format(
      "{} serves all data without access keys, although {} requires them. Start every node with "
      "--credentials, or every node with --allow-unsigned.",
      self, to_string(stricter.front()));
}

void KeyRequirement::set_use(KeyUse use) {
  use_ = use;
  transport_.tell_key_use(use);
  if (use == KeyUse::lacks) env_.log.event("node", problem());
}

// A node with a full disk must still start. Its peers know the fact, too.
void KeyRequirement::store() {
  const Deadline deadline = Deadline::in(env_.clock, config_.request_timeout);
  const auto stored = key_requirement_file().write(env_.disk, {}, deadline);
  if (stored) return;
  env_.log.event("node", "cannot store that keys are required: " + stored.error().message);
}

bool KeyRequirement::has_seen_open_majority() const {
  if (raft_ == nullptr) return false;
  const raft::Configuration& members = raft_->core(GroupId(0)).configuration();
  const auto open = std::ranges::count_if(members.nodes(), [&](NodeId id) {
    return members.is_voter(id) && (id == config_.node_id || seen_open_.contains(id));
  });
  return 2 * static_cast<std::size_t>(open) > members.voters_count();
}

std::vector<NodeId> KeyRequirement::peers_with_keys() const {
  if (raft_ == nullptr) return {};
  std::vector<NodeId> peers = raft_->core(GroupId(0)).configuration().nodes();
  std::erase_if(peers, [this](NodeId id) { return transport_.key_use_of(id) != KeyUse::checks; });
  return peers;
}

void KeyRequirement::begin_refusing() {
  on_refusing_();
  fibers_.spawn("hand leadership over", [this] {
    while (true) {
      env_.scheduler.sleep_for(config_.heartbeat_interval);
      hand_leadership_over();
    }
  });
}

// A balancer looks for the leader of the default group, and would find no node that serves.
void KeyRequirement::hand_leadership_over() {
  const GroupId group(0);
  for (const NodeId peer : peers_with_keys()) {
    if (raft_->core(group).role() != raft::Role::leader) return;
    if (!raft_->core(group).configuration().is_voter(peer)) continue;
    if (!raft_->is_fit_to_lead(group, peer)) continue;
    (void)raft_->transfer_leadership(group, peer,
                                     Deadline::in(env_.clock, config_.election_timeout));
  }
}

KeylessGuard::KeylessGuard(Env& env, const NodeConfig& config, const KeyRequirement& keys,
                           api::HttpHandler& service, api::S3Adapter* buckets)
    : pages_(*api::TrustedPages::parse(config.allowed_origins)),
      keys_(keys),
      service_(service),
      buckets_(buckets),
      refusals_(env.log, env.clock, "node") {}

api::HttpResponse KeylessGuard::handle(const api::HttpRequest& request, Deadline deadline) {
  // With 503 a client tries again, and its balancer may then choose a node that has the keys.
  if (keys_.use() == raft::KeyUse::lacks) return refusal(request, 503, keys_.problem());
  const api::RequestSource source = pages_.source_of(request);
  if (!admits(request, source, deadline)) return refuse_page(request, source, deadline);
  return service_.handle(request, deadline);
}

bool KeylessGuard::admits(const api::HttpRequest& request, const api::RequestSource& source,
                          Deadline deadline) {
  using Kind = api::RequestSource::Kind;
  if (source.kind == Kind::trusted) return true;
  if (source.kind == Kind::foreign_host || buckets_ == nullptr) return false;
  // A GET of SQS, SNS or STS can change something, but that of an object cannot.
  if (source.kind == Kind::foreign_link && buckets_->is_for_buckets(request)) return true;
  return buckets_->cors_allows(request, source.origin, deadline);
}

// A browser hides the refusal from the page, so its developer needs the log.
api::HttpResponse KeylessGuard::refuse_page(const api::HttpRequest& request,
                                            api::RequestSource source, Deadline deadline) {
  const auto with_host = api::TrustedPages::parse({source.origin});
  if (source.kind == api::RequestSource::Kind::foreign_host && with_host) {
    // Naming the host would not help if the page were refused next.
    const api::RequestSource page = with_host->source_of(request);
    if (!admits(request, page, deadline)) source = page;
  }
  const std::string flag = api::flag_to_allow(source.origin);
  const std::string why = fmt::format(
      "A browser's request from {} is refused: without --credentials, this node serves only "
      "programs and pages from loopback. To allow it, {}",
      flag.empty() ? "a hidden origin" : source.origin,
      flag.empty() ? "serve the page over HTTP and let it send its referrer, or start the node "
                     "with --credentials"
                   : "start the node with " + flag);
  refusals_.refused(why);
  return refusal(request, 403, why);
}

}  // namespace keelson
