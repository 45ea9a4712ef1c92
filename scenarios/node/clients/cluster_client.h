// ClusterClient: one client of all services of a simulated cluster, for a fiber of a client
// machine. It stays with a node until that gives a bad answer, signs if the cluster has keys, and
// shows each call in the run's diagram. Every call suspends.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "scenarios/node/clients/dynamodb_client.h"
#include "scenarios/node/clients/json_text.h"
#include "scenarios/node/clients/s3_session.h"
#include "scenarios/node/clients/sqs_client.h"
#include "scenarios/node/clients/time_span.h"

namespace keelson::scenarios {

template <typename Value = std::monostate>
struct Reply {
  // After Outcome::fail nothing has changed. After Outcome::unknown a write may still take effect.
  Outcome outcome = Outcome::unknown;
  std::string error = {};  // AWS's name of a refusal, such as "NoSuchBucket".
  TimeSpan span = {};
  Value value = {};  // It is valid if is_done().

  bool is_done() const { return outcome == Outcome::ok; }
};

struct JsonReply : JsonText, Reply<> {};

class ClusterClient {
 public:
  // An item's attributes are all strings. Its key is the attribute "id".
  using Item = std::map<std::string, std::string>;
  struct Message {
    std::string id;
    std::string body;
    std::string receipt;
  };

  // `env` is that of `machine`. The references outlive this object.
  ClusterClient(Env& env, sim::Machine& machine, Report& report, std::size_t nodes);

  std::size_t nodes() const { return nodes_; }
  // The next calls go to this node. Nodes count from 1, and higher numbers wrap around.
  void use_node(std::size_t node);
  void sleep_for(Duration span) const { env_.scheduler.sleep_for(span); }
  // Says what the last call was, and what it got.
  const std::string& last_answer() const { return last_answer_; }

  // Sends a leader probe to this node. The value is true for 200, and false for 503.
  Reply<bool> probe(std::size_t node);

  // To create what exists already is no error, and neither is to read or delete what does not.
  Reply<> create_bucket(const std::string& bucket);
  Reply<> put_object(const std::string& bucket, const std::string& key, const Bytes& body);
  Reply<std::optional<Bytes>> get_object(const std::string& bucket, const std::string& key);
  Reply<> delete_object(const std::string& bucket, const std::string& key);
  // Returns the first 1,000 keys.
  Reply<std::vector<std::string>> list_objects(const std::string& bucket,
                                               const std::string& prefix = {});

  Reply<> create_table(const std::string& table);
  Reply<> put_item(const std::string& table, const Item& item);
  Reply<std::optional<Item>> get_item(const std::string& table, const std::string& id);
  Reply<> delete_item(const std::string& table, const std::string& id);

  // The attributes have SQS's names, such as "VisibilityTimeout".
  Reply<> create_queue(const std::string& queue, const Item& attributes = {});
  Reply<> send_message(const std::string& queue, const std::string& body);
  // Returns at most ten messages, and does not wait for any.
  Reply<std::vector<Message>> receive_messages(const std::string& queue);
  Reply<> delete_message(const std::string& queue, const std::string& receipt);

  // These send any other request. `form` begins with the action's name.
  S3Told s3(const HttpRequest& request);
  JsonReply dynamodb(std::string_view operation, const std::string& json);
  JsonReply sqs(std::string_view operation, const std::string& json);
  Outcome sns(const std::string& form);

 private:
  sim::TrueTime now() const { return machine_.world().now(); }
  std::size_t wrapped(std::size_t node) const { return 1 + (node + nodes_ - 1) % nodes_; }
  Reply<Bytes> ask_s3_for_body(const HttpRequest& request);
  JsonReply ask_json(AwsJsonClient& client, const AwsJsonRequest& request);

  Env& env_;
  sim::Machine& machine_;
  Report& report_;
  const std::size_t nodes_;
  sim::ChoiceStream& chance_;
  S3Session s3_{env_, machine_};
  DynamoDbClient dynamodb_{env_, machine_, chance_, nodes_};
  SqsClient sqs_{env_, machine_, chance_, nodes_};
  std::string last_answer_;
};

}  // namespace keelson::scenarios
