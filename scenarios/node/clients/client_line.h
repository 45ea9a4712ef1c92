// The private parts of ClusterClient that its two sources share.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "scenarios/node/clients/aws_json_client.h"
#include "scenarios/node/clients/cluster_client.h"

namespace keelson::scenarios {

// A line has the connections of one call at a time. A client has as many as its fibers need.
struct ClusterClient::Line {
  void move_to(std::size_t node) {
    s3.node = node;
    dynamodb.move_to(node);
    sqs.move_to(node);
  }

  S3Session s3;
  AwsJsonClient dynamodb;
  AwsJsonClient sqs;
  std::map<Address, std::unique_ptr<HttpClient>> connections = {};  // For http() and aws().
  bool is_taken = false;
};

// A call that is under way. It takes a free line, and tells the watcher if there is one.
class ClusterClient::OpenCall {
 public:
  OpenCall(ClusterClient& client, std::string_view operation, const std::string& arguments,
           Duration patience = kPatience);
  ~OpenCall() { line.is_taken = false; }
  OpenCall(const OpenCall&) = delete;
  OpenCall& operator=(const OpenCall&) = delete;

  // Returns how much longer than usual this request to SQS may take.
  Duration wait_of(std::string_view operation, const std::string& json);
  // Ends the call, whose answer `value` describes. Returns false if a fault has lost that answer.
  bool end(Outcome outcome, const std::string& value);

  const std::unique_ptr<WatchedCall> watched;  // It may be null.
  Line& line;
  const sim::TrueTime begun;
  std::string refusal;  // It is empty unless the request itself was at fault.
  std::string message;  // The server has explained that refusal with it.

 private:
  ClusterClient& client_;
  const std::string_view operation_;
  const std::string& arguments_;
};

// Returns a text in quotes, or its beginning.
std::string say_bytes(const std::string& text);
// Returns the body and the headers, as a report shows them.
std::string say_content(const HttpRequest& request);
// Returns the name and the message of a refusal by any listener. Without a name it has the status.
std::pair<std::string, std::string> refusal_in(const HttpResponse& response);

}  // namespace keelson::scenarios
