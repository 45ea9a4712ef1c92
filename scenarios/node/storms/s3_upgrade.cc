// One of three nodes speaks the peer protocol of an earlier release. The other two must refuse each
// setting that it would violate, also while it is down, and accept them all once it is upgraded.
#include "scenarios/node/storms/s3_upgrade.h"

#include <fmt/format.h>

#include "scenarios/node/clients/s3_session.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/model/model_check.h"

namespace keelson::scenarios {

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

class S3Upgrade {
 public:
  explicit S3Upgrade(RunContext& context)
      : context_(context),
        chance_(context.choices.stream("s3_upgrade/story")),
        cluster_(context.world, scenario_config(3, 1 + chance_.choose(2))),
        client_(context.world.add_machine("client")),
        old_node_(1 + chance_.choose(cluster_.size())) {}
  ~S3Upgrade() { stop_machines(context_.world); }

  void run() {
    const auto newer = chance_.choose(raft::kVersionOfBucketSettings - raft::kProtocolVersionMin);
    cluster_.set_protocol_version(old_node_,
                                  raft::kProtocolVersionMin + static_cast<std::uint32_t>(newer));
    cluster_.start();
    if (!try_settings("beside an older node", /*is_upgraded=*/false)) return;
    cluster_.machine(old_node_).kill();
    if (!try_settings("while the older node was down", /*is_upgraded=*/false)) return;
    cluster_.set_protocol_version(old_node_, raft::kProtocolVersionMax);
    cluster_.start();
    if (!try_settings("after the upgrade", /*is_upgraded=*/true)) return;
    context_.report.reached("s3 upgrade: refused settings were accepted in the end");
  }

 private:
  bool try_settings(std::string_view when, bool is_upgraded) {
    if (!context_.run_for(std::chrono::seconds(3))) return false;
    bool is_done = false;
    client_.start([&](Env& env) {
      S3Session session{env, client_};
      (void)ask(session, {.method = "PUT", .target = "/bucket"});
      for (const NewSetting& setting : new_settings()) {
        const S3Told told = ask(session, setting.put);
        const bool is_refused =
            told.status == 503 && told.response.body.find("earlier release") != Bytes::npos;
        const S3Told read = ask(session, {.target = setting.read_at});
        const bool is_set = read.response.body.find(setting.sign) != Bytes::npos;
        if (is_set == is_upgraded && is_refused != is_upgraded) continue;
        context_.fail("s3 upgrade", when,
                      fmt::format("{}, PUT {} got {} and is {}in force", when, setting.put.target,
                                  told.status, is_set ? "" : "not "));
      }
      is_done = true;
    });
    const bool is_in_time = context_.demand("s3", "the settings were not answered",
                                            std::chrono::seconds(60), [&] { return is_done; });
    client_.kill();
    return is_in_time;
  }

  // Asks either of the two new nodes.
  S3Told ask(S3Session& session, const HttpRequest& request) {
    session.node = 1 + (old_node_ + chance_.choose(2)) % cluster_.size();
    return ask_s3({context_.world, context_.report, cluster_.size(), std::chrono::seconds(10)},
                  session, request);
  }

  RunContext& context_;
  sim::ChoiceStream& chance_;
  Cluster cluster_;
  ModelCheck model_{context_, cluster_};
  sim::Machine& client_;
  const std::size_t old_node_;
};

}  // namespace

Scenario s3_upgrade() {
  return {.name = "s3_upgrade",
          .promise = "Settings that an older node would violate are refused until it is upgraded.",
          .must_reach = {"s3 upgrade: refused settings were accepted in the end"},
          .run = [](RunContext& context) { S3Upgrade(context).run(); }};
}

}  // namespace keelson::scenarios
