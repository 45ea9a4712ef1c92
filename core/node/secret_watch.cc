// Tested by tests/real/access/test_secrets.py, and by the storm's new peer secret.
#include "core/node/secret_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/protobuf_record.h"
#include "core/digest/digest.h"

namespace keelson {

constexpr auto wire_form(protobuf::Of<SecretReport::Digest>) {
  return std::tuple(protobuf::field(1, &SecretReport::Digest::flag),
                    protobuf::field(2, &SecretReport::Digest::value));
}
constexpr auto wire_form(protobuf::Of<SecretReport>) {
  return std::tuple(protobuf::field(1, &SecretReport::has_reload_failed),
                    protobuf::field(2, &SecretReport::digests));
}

namespace {

// Any other request only asks for the report.
constexpr BytesView kAskMeAgain = "changed";

struct Dissenter {
  std::string flag;
  NodeId node;
  NodeId example;  // This node has the secrets that most have.
};

std::vector<Dissenter> find_dissenters(const std::map<NodeId, SecretReport>& reports) {
  std::map<std::string, std::map<NodeId, Bytes>> by_flag;
  for (const auto& [node, report] : reports) {
    for (const auto& [flag, value] : report.digests) by_flag[flag][node] = value;
  }
  std::vector<Dissenter> dissenters;
  for (const auto& [flag, digests] : by_flag) {
    std::map<Bytes, int> holders;
    for (const auto& [node, value] : digests) ++holders[value];
    const auto usual = std::ranges::max_element(
        digests, {}, [&](const auto& each) { return holders.at(each.second); });
    for (const auto& [node, value] : digests) {
      if (value != usual->second) dissenters.push_back({flag, node, usual->first});
    }
  }
  return dissenters;
}

}  // namespace

// One fiber asks, so that an older report cannot overtake a newer one.
void SecretWatch::start() {
  fibers_.spawn("compare secrets", [this] {
    const auto is_due = [](const auto& each) { return each.second.must_be_asked; };
    while (true) {
      while (std::ranges::none_of(known_, is_due)) (void)has_work_.wait(Deadline::never());
      bool has_failed = false;
      for (auto& [id, peer] : known_) {
        if (peer.must_be_asked && !ask(id, peer)) has_failed = true;
      }
      if (has_failed) env_.scheduler.sleep_for(5 * config_.heartbeat_interval);
    }
  });
}

// Returns false if the call must be repeated. A new connection repeats it anyway.
bool SecretWatch::ask(NodeId id, Peer& peer) {
  peer.must_be_asked = false;
  if (!transport_.is_connected(id)) return true;
  const bool tells = std::exchange(peer.must_be_told, false);
  const auto reply = peers_.call(id, tells ? kAskMeAgain : BytesView(),
                                 Deadline::in(env_.clock, config_.election_timeout));
  if (!reply) {
    peer.must_be_asked = true;
    peer.must_be_told = peer.must_be_told || tells;
    return false;
  }
  // A node that is starting replies nothing, which is an empty report.
  const auto report = protobuf::decode_record<SecretReport>(*reply, "secrets");
  peer.report = report ? *report : SecretReport();
  return true;
}

void SecretWatch::on_connected(NodeId peer) {
  known_[peer].must_be_asked = true;
  has_work_.notify_one();
}

Bytes SecretWatch::serve(NodeId from, BytesView request) {
  if (request == kAskMeAgain) on_connected(from);
  return protobuf::encode_record(own_);
}

void SecretWatch::note_accepted(const std::string& flag, const std::set<Bytes>& secrets) {
  SecretReport report = own_;
  std::erase_if(report.digests, [&](const auto& each) { return each.flag == flag; });
  Bytes digest = config_.cluster_id + flag;
  for (const Bytes& secret : secrets) digest = hmac_sha256(digest, secret);
  if (!secrets.empty()) report.digests.push_back({flag, digest});
  change_own(std::move(report));
}

void SecretWatch::note_reload(bool has_failed) {
  change_own({has_failed, own_.digests});
}

void SecretWatch::change_own(SecretReport report) {
  if (report.has_reload_failed == own_.has_reload_failed &&
      std::ranges::is_permutation(report.digests, own_.digests)) {
    return;
  }
  own_ = std::move(report);
  for (auto& [id, peer] : known_) peer.must_be_asked = peer.must_be_told = true;
  has_work_.notify_one();
}

std::map<NodeId, SecretReport> SecretWatch::present_reports() const {
  std::map<NodeId, SecretReport> reports = {{config_.node_id, own_}};
  for (const auto& [id, peer] : known_) {
    if (transport_.is_connected(id)) reports.emplace(id, peer.report);
  }
  return reports;
}

std::multimap<NodeId, std::string> SecretWatch::problems() const {
  const auto reports = present_reports();
  std::multimap<NodeId, std::string> problems;
  for (const auto& [node, report] : reports) {
    if (!report.has_reload_failed) continue;
    problems.emplace(node,
                     fmt::format("The last reload of {} failed, so its old secrets may still work. "
                                 "Repair the file that its log names, and send it SIGHUP.",
                                 to_string(node)));
  }
  for (const auto& [flag, node, example] : find_dissenters(reports)) {
    problems.emplace(node,
                     fmt::format("{} and {} differ in {}, so a removed secret may still work. "
                                 "Give all nodes the same file, and send them SIGHUP.",
                                 to_string(node), to_string(example), flag));
  }
  return problems;
}

void SecretWatch::refresh(api::Metrics& metrics) const {
  metrics.gauge("keelson_reload_failed", "1 if the last reload of secrets and certificates failed")
      .set(own_.has_reload_failed ? 1 : 0);
  metrics.gauge("keelson_secrets_differ", "1 while connected nodes accept different secrets")
      .set(find_dissenters(present_reports()).empty() ? 0 : 1);
}

}  // namespace keelson
