// Scripts in which the members of a healthy cluster move, or are upgraded.
#include <fmt/format.h>

#include <set>

#include "scenarios/node/storms/scripts/scripts.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

struct WanderingGroup {
  // Returns a follower, or a node outside the group.
  std::size_t draw_node(bool is_voter) {
    std::vector<std::size_t> nodes;
    for (std::size_t node = 1; node <= s.size(); ++node) {
      if (outside.contains(node) != is_voter && node != leader) nodes.push_back(node);
    }
    return nodes[s.stream("wandering").choose(nodes.size())];
  }

  void remove_a_follower() {
    s.set_role(id, *outside.insert(draw_node(true)).first, MemberRole::none);
  }

  void move_one_replica() {
    leader = draw_node(false);
    outside.erase(leader);
    s.set_role(id, leader, MemberRole::voter);
    s.hand_over(id, leader);
    remove_a_follower();
  }

  ClusterScript& s;
  GroupId id;
  std::size_t leader = 0;
  std::set<std::size_t> outside = {};
};

struct NewSetting {
  HttpRequest put;
  std::string read_at;  // A GET of this target shows `sign` if the setting was made.
  std::string sign;
};

std::vector<NewSetting> new_settings() {
  const auto document = [](const std::string& name, const Bytes& body, const std::string& sign) {
    const std::string target = "/bucket?" + name;
    return NewSetting{{.method = "PUT", .target = target, .body = body}, target, sign};
  };
  const auto header = [](const std::string& target, const HttpField& field) {
    return HttpRequest{.method = "PUT", .target = target, .headers = {field}};
  };
  return {
      {header("/locked", {"x-amz-bucket-object-lock-enabled", "true"}), "/", "locked"},
      {header("/bucket/open", {"x-amz-acl", "public-read"}), "/bucket/open?acl", "AllUsers"},
      document("versioning",
               "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>",
               "Enabled"),
      document("lifecycle",
               "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>"
               "<Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>",
               "<Days>"),
      document(
          "policy",
          R"({"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:Del*","Resource":"*"}})",
          "Deny"),
      document("publicAccessBlock",
               "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls>"
               "</PublicAccessBlockConfiguration>",
               "true"),
      document("ownershipControls",
               "<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership>"
               "</Rule></OwnershipControls>",
               "Enforced"),
  };
}

void try_settings(ClusterScript& s, std::size_t old_node, std::string_view when, bool is_upgraded) {
  // Asks either of the two new nodes.
  const auto ask = [&](const HttpRequest& request) {
    return s.ask(1 + (old_node + s.stream("s3_upgrade/story").choose(2)) % s.size(), request);
  };
  s.sleep(3s);
  ask({"PUT", "/bucket"});
  for (const NewSetting& setting : new_settings()) {
    const HttpResponse put = ask(setting.put);
    const bool is_refused = put.status == 503 && put.body.find("earlier release") != Bytes::npos;
    const bool is_set = ask({"GET", setting.read_at}).body.find(setting.sign) != Bytes::npos;
    s.require(is_set == is_upgraded && is_refused != is_upgraded, "s3 upgrade", when,
              fmt::format("{}, PUT {} got {} and is {}in force", when, setting.put.target,
                          put.status, is_set ? "" : "not "));
  }
}

}  // namespace

// Groups of three voters move over six nodes, one replica at a time, and return to nodes that they
// have left. Clients are quiet meanwhile, because each request would refresh a node's hints. After
// some moves, one node must serve everything. Then a storm follows.
void wandering_groups(ClusterScript& s) {
  s.start();
  WanderingGroup groups[] = {{s, GroupId(1)}, {s, GroupId(2)}};
  for (WanderingGroup& group : groups) {
    group.leader = group.draw_node(true);
    s.hand_over(group.id, group.leader);
    while (group.outside.size() < 3) group.remove_a_follower();
  }
  for (int round = 0; round < 4; ++round) {
    for (int move = 0; move < 4; ++move) {
      for (WanderingGroup& group : groups) group.move_one_replica();
      s.sleep(600ms);  // The nodes that have left look for the leaders once, and keep their hints.
    }
    const std::size_t visited = 1 + s.stream("wandering").choose(s.size());
    demand_service(s.context(), s.cluster(), s.client_machine(),
                   {.node = visited, .groups = 3, .bound = 10s, .takes_backup = true});
    s.unwind_if_failed();
  }
  s.rage();
}

// One of three nodes speaks the peer protocol of an earlier release. The other two must refuse each
// setting that it would violate, also while it is down, and accept them all once it is upgraded.
void s3_upgrade(ClusterScript& s) {
  sim::ChoiceStream& chance = s.stream("s3_upgrade/story");
  s.options().own_cluster = scenario_config(3, 1 + chance.choose(2));
  const std::size_t old_node = 1 + chance.choose(s.size());
  const auto newer = chance.choose(raft::kVersionOfBucketSettings - raft::kProtocolVersionMin);
  s.cluster().set_protocol_version(old_node,
                                   raft::kProtocolVersionMin + static_cast<std::uint32_t>(newer));
  s.start();
  try_settings(s, old_node, "beside an older node", /*is_upgraded=*/false);
  const auto start = s.strike_until(FaultKind::kill, {old_node}, "for its upgrade");
  try_settings(s, old_node, "while the older node was down", /*is_upgraded=*/false);
  s.cluster().set_protocol_version(old_node, raft::kProtocolVersionMax);
  start();
  try_settings(s, old_node, "after the upgrade", /*is_upgraded=*/true);
  s.reached("s3 upgrade: refused settings were accepted in the end");
}

}  // namespace keelson::scenarios::scripts
