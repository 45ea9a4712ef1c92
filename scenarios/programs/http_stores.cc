// Stores that speak HTTP: plain GET, PUT and DELETE, etcd's JSON gateway, and S3.
// Tested by tests/scenarios/programs/stores_test.py.
#include <fmt/format.h>

#include "core/aws/digest.h"
#include "core/base/check.h"
#include "scenarios/clients/http_client.h"
#include "scenarios/clients/s3_client.h"
#include "scenarios/programs/store.h"
#include "scenarios/programs/wire.h"

namespace keelson::programs {

namespace {

using checker::Kind;
using scenarios::CallResult;

// One that makes an HTTP request of each operation.
class HttpStore : public Store {
 public:
  HttpStore(Env& env, const StoreRequests& requests, const std::string& server)
      : path_(requests.path), http_(env.network, env.scheduler, server) {}

  std::string perform(checker::Operation& operation, Deadline deadline) override {
    const CallResult result = http_.call(request_of(operation), deadline);
    operation.outcome =
        result.end == CallResult::End::never_sent ? checker::Outcome::fail : unanswered(operation);
    if (result.end != CallResult::End::answered) return http_.server() + ": " + result.why;
    if (!take(result.response, operation)) {
      return fmt::format("{} answered with status {}: {}", http_.server(), result.response.status,
                         printable(result.response.body));
    }
    operation.outcome = checker::Outcome::ok;
    return "";
  }

 protected:
  virtual scenarios::HttpRequest request_of(const checker::Operation& operation) const {
    const std::string target = path_ + operation.key;
    if (operation.kind == Kind::read) return {.target = target};
    if (operation.kind == Kind::remove) return {.method = "DELETE", .target = target};
    return {.method = "PUT", .target = target, .body = *operation.value};
  }
  // Takes what was read. False: the response says that it failed.
  virtual bool take(const scenarios::HttpResponse& response, checker::Operation& operation) const {
    constexpr int kNotFound = 404;
    if (response.status == kNotFound) return operation.kind != Kind::write;
    const bool is_good = response.status >= 200 && response.status < 300;
    if (is_good && operation.kind == Kind::read) operation.value = response.body;
    return is_good;
  }

 private:
  const std::string path_;
  scenarios::HttpClient http_;
};

class EtcdStore : public HttpStore {
 public:
  using HttpStore::HttpStore;

 protected:
  scenarios::HttpRequest request_of(const checker::Operation& operation) const override {
    const std::string key = fmt::format(R"("key": "{}")", api::base64_encode(operation.key));
    scenarios::HttpRequest request{.method = "POST"};
    if (operation.kind == Kind::write) {
      request.target = "/v3/kv/put";
      request.body =
          fmt::format(R"({{{}, "value": "{}"}})", key, api::base64_encode(*operation.value));
    } else {
      request.target = operation.kind == Kind::read ? "/v3/kv/range" : "/v3/kv/deleterange";
      request.body = "{" + key + "}";
    }
    return request;
  }
  bool take(const scenarios::HttpResponse& response, checker::Operation& operation) const override {
    constexpr int kOk = 200;
    if (response.status != kOk) return false;
    constexpr std::string_view kValue = R"("value":")";
    const std::size_t begin = response.body.find(kValue);
    if (operation.kind != Kind::read || begin == Bytes::npos) return true;
    const std::size_t from = begin + kValue.size();
    operation.value =
        api::base64_decode(response.body.substr(from, response.body.find('"', from) - from));
    return operation.value.has_value();
  }
};

class S3Store : public Store {
 public:
  S3Store(Env& env, const StoreRequests& requests, const std::string& server)
      : server_(server), client_(env, server, requests.path, requests.keys) {}

  std::string perform(checker::Operation& operation, Deadline deadline) override {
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

std::unique_ptr<Store> make_http(Env& env, const StoreRequests& requests,
                                 const std::string& server) {
  return std::make_unique<HttpStore>(env, requests, server);
}

std::unique_ptr<Store> make_etcd(Env& env, const StoreRequests& requests,
                                 const std::string& server) {
  return std::make_unique<EtcdStore>(env, requests, server);
}

std::unique_ptr<Store> make_s3(Env& env, const StoreRequests& requests, const std::string& server) {
  return std::make_unique<S3Store>(env, requests, server);
}

}  // namespace keelson::programs
