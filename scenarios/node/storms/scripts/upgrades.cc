// Nodes are restarted one after another, and speak different versions meanwhile.
#include <fmt/format.h>

#include "scenarios/node/storms/scripts/rows.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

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

void try_settings(BuiltInScript& s, NodeId old_node, std::string_view when, bool is_upgraded) {
  // Asks either of the two new nodes.
  const auto ask = [&](const HttpRequest& request) {
    const std::uint64_t skipped = s.stream("s3_upgrade/story").choose(2);
    return s.ask(NodeId(1 + (old_node.value + skipped) % s.size()), request);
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

// One of three nodes speaks the peer protocol of an earlier release. The other two must refuse each
// setting that it would violate, also while it is down, and accept them all once it is upgraded.
void s3_upgrade(BuiltInScript& s) {
  sim::ChoiceStream& chance = s.stream("s3_upgrade/story");
  s.options().own_cluster = scenario_config(3, 1 + chance.choose(2));
  const NodeId old_node = s.draw_node(chance);
  const auto newer = chance.choose(raft::kVersionOfBucketSettings - raft::kProtocolVersionMin);
  s.set_protocol_version(old_node, raft::kProtocolVersionMin + static_cast<std::uint32_t>(newer));
  s.start();
  try_settings(s, old_node, "beside an older node", /*is_upgraded=*/false);
  const auto start = s.strike_until(FaultKind::kill, old_node, "for its upgrade");
  try_settings(s, old_node, "while the older node was down", /*is_upgraded=*/false);
  s.set_protocol_version(old_node, raft::kProtocolVersionMax);
  start();
  try_settings(s, old_node, "after the upgrade", /*is_upgraded=*/true);
  s.reached("s3 upgrade: refused settings were accepted in the end");
}

}  // namespace

ScenarioRows upgrades_rows() {
  using enum FaultKind;
  // clang-format off
  return {
    {.name = "rolling_restart",
     .promise = "Nodes that stop gracefully, one after another, break no promise, and their probes "
                "fail from the moment they are told to stop.",
     .paths = {"kv: forwarded to the leader"},
     .options = {.profile = only(
                     {{stop, 1000}},
                     {.leader_aim_per_thousand = 600, .may_be_calm = false, .slot = 500ms})}},
    // A rolling upgrade, and one that is taken back, while members change and leadership is handed
    // over.
    {.name = "mixed_version",
     .promise = "Nodes of different versions make one cluster, in which nothing is said that one "
                "of them could not read.",
     .paths = {"operator: leadership handed over", "operator: learner promoted"},
     .options = {.profile = only(
                     {{stop, 900}, {kill, 700}, {crash, 500}, {isolate, 300}},
                     {.may_be_calm = false}),
                 .operations = OperatorOptions{.interval = 100ms}, .joiners = 2,
                 .versions_change = true}},
    {.name = "s3_upgrade",
     .promise = "Settings that an older node would violate are refused until it is upgraded.",
     .paths = {"s3 upgrade: refused settings were accepted in the end"},
     .options = {.probe_interval = 400ms},
     .script = s3_upgrade},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts
