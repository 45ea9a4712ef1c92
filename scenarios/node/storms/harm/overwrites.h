// Overwrites: for each kind of row that a client can read, a way to write it twice, and to see
// whether its first value is back.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "scenarios/node/clients/cluster_client.h"

namespace keelson::scenarios {

// Its functions repeat a request until it succeeds, or a few times, and then return false.
class Overwrite {
 public:
  // `action` is a method and a target of S3, or "dynamodb", "sqs" or "sns" and an operation. In
  // both texts, $N stands for the name, $V for the value, $L for many of it, and $U for the upload.
  struct Request {
    std::string action;
    std::string body = {};
  };
  struct Kind {
    const char* name;  // Each has its own bucket, table, queue or topic of this name.
    std::vector<Request> preparation;
    Request write;
    Request read;
    const char* trace = "$V";  // An answer with the first value has this.
    const char* first = "outdated";
    const char* second = "thelatestone";
  };
  static const std::vector<Kind>& kinds();

  explicit Overwrite(const Kind& kind) : kind_(kind) {}

  const char* name() const { return kind_.name; }
  bool write_first(ClusterClient& client);
  bool write_second(ClusterClient& client) { return insist(client, kind_.write, kind_.second); }
  // It asks once. A request that fails shows nothing.
  bool shows_first(ClusterClient& client);

 private:
  bool insist(ClusterClient& client, const Request& request, const std::string& value);
  std::optional<Bytes> send(ClusterClient& client, const Request& request,
                            const std::string& value);
  std::string filled(std::string text, const std::string& value) const;

  const Kind& kind_;
  std::string upload_;
};

}  // namespace keelson::scenarios
