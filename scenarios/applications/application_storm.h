// ApplicationStorm: a UserStorm for the code that a team ships. Its clients may use the standard
// library and an SDK, meet AWS's faults, and be checked against a model.
#pragma once

#include <memory>
#include <vector>

#include "scenarios/applications/model_history.h"
#include "scenarios/clients/signing_keys.h"
#include "scenarios/node/storms/user/user_storm.h"

namespace keelson::scenarios {

class ApplicationStorm : public UserStorm {
 public:
  ApplicationStorm(RunContext& context, const ClusterOptions& options, MakePlan make_plan);
  ~ApplicationStorm() override;

  // These two connect an HTTP client of the test's own. Call the first before run(), and sign with
  // the keys that it returns.
  S3Keys aws_keys();
  // Sends the request from the calling client, once, and suspends. Its header Host names a service
  // of the test, a machine, or one of AWS's hosts, which leads to the cluster.
  HttpReply send_http(HttpRequest request, Duration patience = ClusterClient::kPatience);

 protected:
  // The storm checks the history after its last script.
  void add_history(std::unique_ptr<AnyModelHistory> history);
  RunContext& context() const { return context_; }

 private:
  struct Parts;

  void prepare(StormDraft& draft) override;
  Address open_gateway(Storm& storm) override;
  void before_final_scripts() override;
  void after_run() override;

  RunContext& context_;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace keelson::scenarios
