// Root, a user, their sessions and strangers read and write one object, while one client changes
// the user's policy and the bucket's. Each answer must fit rights that may have been in force
// during its request: a changed policy and a deleted key bind at once. A session works until its
// end and no longer.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/node/clients/admin_client.h"
#include "scenarios/node/oracles/setting_history.h"
#include "scenarios/node/workloads/s3_calendar_workload.h"
#include "scenarios/protocols/s3/s3_client.h"

namespace keelson::scenarios {

class S3RightsWorkload : public S3CalendarWorkload {
 public:
  S3RightsWorkload(sim::World& world, Report& report, const S3Keys& root, bool days_pass = true,
                   std::string admin_token = {});

 private:
  // A set of actions, as bits.
  using Actions = std::uint64_t;
  static constexpr Actions kRead = 1, kWrite = 2, kBoth = kRead | kWrite;

  struct BucketPolicy {
    Actions allowed;  // To everyone.
    Actions denied;
  };
  struct Caller {
    enum class Kind { root, user, stranger } kind;
    S3Keys keys = {};
    // The rest describes a session.
    std::string token = {};
    Actions limit = kBoth;
    std::int64_t last_day = INT64_MAX;
  };

  bool prepare(Client& client) override;
  void act(Client& client) override;
  bool look_at_all(Client& client) override;

  void set_user_policy(Client& client, Actions actions);
  void set_bucket_policy(Client& client);
  std::optional<S3Keys> add_key(Client& client);
  void use_deleted_key(Client& client);
  bool begin_session(Client& client, const Caller& parent, Actions limit);
  // Sends one request and judges the answer. False if no node decided on it.
  bool attempt(Client& client, const Caller& caller, Actions action);
  bool may_be_decided(const Caller& caller, Actions action, sim::TrueTime since,
                      bool is_allowed) const;

  S3Told ask_as(Client& client, const Caller& caller, HttpRequest request);
  AdminSending ask_admin(Client& client, AdminRequest request);

  const std::string admin_token_;
  std::vector<Caller> callers_;  // Root, the user, a stranger, and then the sessions.
  std::size_t users_begun_ = 0;
  SettingHistory<Actions> user_policy_{0};
  SettingHistory<BucketPolicy> bucket_policy_{{0, 0}};
};

}  // namespace keelson::scenarios
