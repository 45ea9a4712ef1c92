// Reads and writes of objects in one bucket.
// Tested by tests/scenarios/programs/stores_test.py.
#include <fmt/format.h>

#include "scenarios/clients/s3_client.h"
#include "scenarios/programs/protocols/s3/s3.h"

namespace keelson::programs {

namespace {

using checker::Kind;

class S3Store : public TypedStore {
 public:
  S3Store(Env& env, const StoreRequests& requests, const std::string& server)
      : server_(server),
        client_(env, server, requests.path, requests.keys,
                scenarios::HttpClient::Replies::any_valid) {}

  Trouble attempt(checker::Operation& operation, Deadline deadline) override {
    operation.outcome = checker::Outcome::fail;
    if (!has_bucket_) {
      const scenarios::S3Answer made = client_.create_bucket(deadline);
      // Servers refuse an existing bucket in many ways, and a user may lack the permission to
      // create one. The operation itself shows whether the bucket can be used.
      const bool is_refused = made.outcome == scenarios::Outcome::fail && made.status != 0;
      if (made.outcome != scenarios::Outcome::ok && !is_refused) return server_ + ": " + made.why;
      refusal_ = is_refused ? fmt::format(" (creating the bucket: {})", made.why) : "";
      has_bucket_ = true;
    }
    using Call = scenarios::Call;
    Call call;
    if (operation.kind == Kind::remove) call.kind = Call::Kind::remove;
    if (operation.kind == Kind::write) {
      call.kind = Call::Kind::put;
      call.value = *operation.value;
    }
    const scenarios::S3Answer answer = client_.perform(operation.key, call, deadline);
    if (operation.kind == Kind::read) operation.value = answer.answer.value;
    if (answer.outcome == scenarios::Outcome::ok) operation.outcome = checker::Outcome::ok;
    if (answer.outcome == scenarios::Outcome::unknown) operation.outcome = unanswered(operation);
    if (!answer.violation.empty()) return server_ + ": " + answer.violation;
    if (answer.error_code == "NoSuchBucket" && !refusal_.empty()) {
      has_bucket_ = false;
      return server_ + ": " + answer.why + refusal_;
    }
    return operation.outcome == checker::Outcome::ok ? "" : server_ + ": " + answer.why;
  }

 private:
  const std::string server_;
  scenarios::S3Client client_;
  bool has_bucket_ = false;
  std::string refusal_;  // It says why the bucket was not created, or is empty.
};

}  // namespace

std::unique_ptr<Store> make_s3(Env& env, const StoreRequests& requests, const std::string& server) {
  return std::make_unique<S3Store>(env, requests, server);
}

}  // namespace keelson::programs
