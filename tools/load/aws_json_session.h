// What sessions of AWS's JSON protocols have in common: one request at a time over HTTP/1.1 with
// keep-alive, with the headers that an SDK sends, signed if wanted. An operation may take several.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/http/http.h"
#include "tools/load/session.h"

namespace keelson::load {

struct AwsService {
  std::string_view name;    // As signatures have it: "dynamodb".
  std::string_view target;  // What X-Amz-Target begins with: "DynamoDB_20120810."
};

class AwsJsonSession : public Session {
 public:
  AwsJsonSession(const AwsService& service, const SessionOptions& options)
      : Session(options), service_(service) {}

  void begin(std::size_t client, const Operation& operation) final;

 protected:
  // Writes the body of the operation's first request to request_; returns the action's name.
  virtual std::string_view compose(const Operation& operation) = 0;
  // How the operation ended, by the answer; nothing: go_on() was called.
  virtual std::optional<int> judge(int status, BytesView body) = 0;

  // Sends request_, as the next step of the operation that is under way.
  void go_on(std::string_view action);

  // Appends what stands for the value in a string of JSON.
  void add_value(const Value& value);
  // Whether such a string is the expected value.
  static bool is_value(BytesView json, const Expected& expected);

  // Differs from every other of this process, and from those of runs before.
  std::string next_token();

  std::string request_;  // The body; kept for its room.

 private:
  void sign_fields(api::HttpHeaders& headers);
  std::optional<std::size_t> take(BytesView bytes) final;
  void give_up() final;

  const AwsService service_;
  const std::int64_t began_ = now_ns();
  std::uint64_t requests_ = 0;
  std::optional<std::size_t> client_;  // Whose operation is under way.
  bool is_probe_ = false;
};

}  // namespace keelson::load
