// ClusterClient: one client of all services of a simulated cluster, for a fiber of a client
// machine. It stays with a node until that gives a bad answer, signs if the cluster has keys, and
// shows each call in the run's diagram. Every call suspends.
#pragma once

#include <boost/json/fwd.hpp>
#include <concepts>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/node/clients/aws_json_client.h"
#include "scenarios/node/clients/json_text.h"
#include "scenarios/node/clients/long_polls.h"
#include "scenarios/node/clients/s3_session.h"
#include "scenarios/node/clients/time_span.h"

namespace keelson::scenarios {

// A string, a number or a boolean. The type in C++ decides.
struct ItemValue {
  // NOLINTBEGIN(google-explicit-constructor): callers write plain literals.
  ItemValue(std::string string = {}) : text(std::move(string)) {}
  ItemValue(const char* string) : text(string) {}
  ItemValue(std::integral auto number) : type("N"), text(std::to_string(number)) {}
  ItemValue(bool truth) : type("BOOL"), text(truth ? "true" : "false") {}
  // NOLINTEND(google-explicit-constructor)
  // A fraction or a long number is given by its digits, so that it is not rounded.
  ItemValue(std::floating_point auto) = delete;
  static ItemValue of_digits(std::string digits);

  std::string type = "S";
  std::string text;
};

struct ItemValues : std::map<std::string, ItemValue> {
  using map::map;
  // NOLINTNEXTLINE(google-explicit-constructor)
  ItemValues(const std::map<std::string, std::string>& strings)
      : map(strings.begin(), strings.end()) {}
};

// The attribute "id", and the attribute "sort" if the table has a sort key.
struct ItemKey {
  // NOLINTBEGIN(google-explicit-constructor)
  ItemKey(const std::string& id) : values{{"id", id}} {}
  ItemKey(const char* id) : values{{"id", id}} {}
  // NOLINTEND(google-explicit-constructor)
  ItemKey(const std::string& id, const ItemValue& sort) : values{{"id", id}, {"sort", sort}} {}

  ItemValues values;
};

// An expression in DynamoDB's grammar: {"#owner = :me", {{":me", "ada"}}}. "#owner" stands for the
// attribute "owner", so that reserved words need no table of names.
struct ItemExpression {
  std::string text = {};
  ItemValues values = {};
};

// One request about items, alone or in a transaction.
struct ItemRequest {
  static ItemRequest put(const std::string& table, const ItemValues& item,
                         const ItemExpression& condition = {});
  static ItemRequest update(const std::string& table, const ItemKey& key,
                            const ItemExpression& change, const ItemExpression& condition = {});
  static ItemRequest erase(const std::string& table, const ItemKey& key,
                           const ItemExpression& condition = {});
  static ItemRequest check(const std::string& table, const ItemKey& key,
                           const ItemExpression& condition);

  boost::json::object to_json() const;
  // Returns the arguments as a report shows them.
  std::string to_text() const;

  std::string action;  // "Put".
  std::string table;
  ItemValues values = {};                                  // The item of a put, or else a key.
  std::map<std::string, ItemExpression> expressions = {};  // By member: "ConditionExpression".
};

template <typename Value = std::monostate>
struct Reply {
  // After Outcome::fail nothing has changed. After Outcome::unknown a write may still take effect.
  Outcome outcome = Outcome::unknown;
  std::string error = {};  // AWS's name of a refusal, such as "NoSuchBucket".
  TimeSpan span = {};
  Value value = {};       // It is valid if is_done().
  std::string etag = {};  // An object that was put or read has one.

  bool is_done() const { return outcome == Outcome::ok; }
};

struct JsonReply : JsonText, Reply<> {};

struct S3Reply : S3Told {
  bool is_done() const { return outcome == Outcome::ok; }
};

// Its value is the body of the answer.
struct SnsReply : Reply<Bytes> {
  operator Outcome() const { return outcome; }  // NOLINT(google-explicit-constructor)
};

struct ObjectCondition {
  std::optional<std::string> if_match = {};  // An ETag.
  bool if_absent = false;
};

// A FIFO queue needs both, unless it deduplicates by content.
struct MessageOrder {
  std::string group = {};
  std::string deduplication_id = {};
};

// A node has a listener for each of these, and each answers leader probes.
enum class ProbedListener : std::uint8_t { s3, dynamodb, sqs, admin };

// Both numbers are 0 if the probe got no answer.
struct ProbeAnswer {
  int status = 0;          // The leader answers 200, and any other node 503.
  std::uint64_t term = 0;  // It is the node's Raft term, from the header X-Keelson-Term.
};

// It hears each call of a client on that client's fiber, and may suspend or kill it.
class CallWatcher {
 public:
  virtual ~CallWatcher() = default;
  virtual void before_call(std::string_view operation, const std::string& arguments) = 0;
  // The call is a request to SQS. Returns how long the node may keep it, as LongPolls does.
  virtual Duration wait_of(std::string_view /*operation*/, const std::string& /*json*/) {
    return {};
  }
  // A node has answered with this value, or has refused with this message.
  virtual void on_answer(const std::string& /*said*/) {}
  // If this returns true, the client does not learn of that answer.
  virtual bool loses_answer() = 0;
  virtual void after_call(Outcome outcome, const std::string& refusal,
                          const std::string& value) = 0;
  virtual void before_sleep(Duration /*span*/) {}
  // The call is a leader probe, which leaves now. Its status is 0 without an answer.
  virtual void before_probe(std::size_t /*node*/, const std::string& /*target*/, int /*port*/) {}
  virtual void after_probe(int /*status*/) {}
  // until_done() will repeat the last call.
  virtual void before_repeat(const std::string& /*last_answer*/) {}
};

// Sends one request, as send_request() does, and tells the watcher of it. `watcher` may be null.
struct Endpoint;
struct Exchange;
Exchange send_watched(CallWatcher* watcher, Env& env, const Endpoint& to,
                      const HttpRequest& request, Deadline deadline);

class ClusterClient {
 public:
  // An item as it is read. A number has its digits, and a list, a map or a set has its JSON.
  using Item = std::map<std::string, std::string>;
  struct Message {
    std::string id;
    std::string body;
    std::string receipt;
    std::string group = {};
  };
  enum class SortKey : std::uint8_t { none, string, number };
  // A call waits this long for its answer. A long poll gets its own time, too.
  static constexpr Duration kPatience = std::chrono::milliseconds(1500);

  // `env` is that of `machine`. The references outlive this object.
  ClusterClient(Env& env, sim::Machine& machine, Report& report, std::size_t nodes,
                CallWatcher* watcher = nullptr);

  std::size_t nodes() const { return nodes_; }
  // The next calls go to this node. Nodes count from 1, and higher numbers wrap around.
  void use_node(std::size_t node);
  void sleep_for(Duration span) const;
  // Returns the clock of the client's own machine. It goes on while the client is paused.
  const Clock& clock() const { return env_.clock; }
  // Says what the last call was, and what it got.
  const std::string& last_answer() const { return last_answer_; }
  // Repeats a call, such as [&] { return client.get_item(...); }, and returns its value.
  template <typename Call>
  auto until_done(Call call) const {
    for (;; wait_to_repeat()) {
      if (auto reply = call(); reply.is_done()) return reply.value;
    }
  }

  // Sends a leader probe to this node. The value is true for 200, and false for 503.
  Reply<bool> probe(std::size_t node);
  // Asks this listener for /healthz/leader, or the admin listener for /admin/healthz/leader.
  Reply<ProbeAnswer> probe(std::size_t node, ProbedListener listener);

  // To create what exists already is no error, and neither is to read or delete what does not.
  Reply<> create_bucket(const std::string& bucket);
  Reply<> put_object(const std::string& bucket, const std::string& key, const Bytes& body,
                     const ObjectCondition& condition = {});
  Reply<std::optional<Bytes>> get_object(const std::string& bucket, const std::string& key);
  Reply<> delete_object(const std::string& bucket, const std::string& key,
                        const ObjectCondition& condition = {});
  // Returns the first 1,000 keys.
  Reply<std::vector<std::string>> list_objects(const std::string& bucket,
                                               const std::string& prefix = {});

  // A table's key is the string "id". Its sort key is named "sort".
  Reply<> create_table(const std::string& table, SortKey sort_key = SortKey::none);
  Reply<> put_item(const std::string& table, const ItemValues& item,
                   const ItemExpression& condition = {});
  Reply<std::optional<Item>> get_item(const std::string& table, const ItemKey& key);
  // Returns the item after the change.
  Reply<Item> update_item(const std::string& table, const ItemKey& key,
                          const ItemExpression& change, const ItemExpression& condition = {});
  Reply<> delete_item(const std::string& table, const ItemKey& key,
                      const ItemExpression& condition = {});
  // These two read all pages.
  Reply<std::vector<Item>> query(const std::string& table, const ItemExpression& keys,
                                 const ItemExpression& filter = {});
  Reply<std::vector<Item>> scan(const std::string& table, const ItemExpression& filter = {});
  Reply<> transact_write(const std::vector<ItemRequest>& writes);
  Reply<std::vector<std::optional<Item>>> transact_get(const std::string& table,
                                                       const std::vector<ItemKey>& keys);

  // The attributes have SQS's names, such as "VisibilityTimeout". A name that ends with ".fifo"
  // makes a FIFO queue.
  Reply<> create_queue(const std::string& queue, const Item& attributes = {});
  Reply<> send_message(const std::string& queue, const std::string& body,
                       const MessageOrder& order = {});
  // Returns at most ten messages. It waits for one only if the queue has the attribute
  // "ReceiveMessageWaitTimeSeconds".
  Reply<std::vector<Message>> receive_messages(const std::string& queue);
  Reply<> delete_message(const std::string& queue, const std::string& receipt);

  // These send any other request. `form` begins with the action's name.
  S3Reply s3(const HttpRequest& request);
  JsonReply dynamodb(std::string_view operation, const std::string& json);
  JsonReply sqs(std::string_view operation, const std::string& json);
  SnsReply sns(const std::string& form);

 private:
  sim::TrueTime now() const { return machine_.world().now(); }
  std::size_t wrapped(std::size_t node) const { return 1 + (node + nodes_ - 1) % nodes_; }
  void wait_to_repeat() const;
  // Each public call goes through this once. The functions below it tell no watcher.
  template <typename Call>
  auto watched(std::string_view operation, const std::string& arguments, Call call);
  Reply<ProbeAnswer> ask_probe(std::size_t node, ProbedListener listener);
  S3Reply ask_object_store(const HttpRequest& request);
  Reply<Bytes> ask_s3_for_body(const HttpRequest& request);
  JsonReply ask_dynamodb(std::string_view operation, const boost::json::object& json);
  Reply<std::vector<Item>> ask_for_pages(const ItemRequest& request);
  JsonReply ask_sqs(std::string_view operation, const std::string& json);
  JsonReply ask_json(AwsJsonClient& client, const AwsJsonRequest& request);
  SnsReply ask_sns(const std::string& form);

  Env& env_;
  sim::Machine& machine_;
  Report& report_;
  const std::size_t nodes_;
  CallWatcher* const watcher_;
  sim::ChoiceStream& chance_;
  S3Session s3_{env_, machine_};
  AwsJsonClient dynamodb_;
  AwsJsonClient sqs_;
  LongPolls long_polls_;  // A watcher takes its place, and knows the queues of other clients, too.
  std::string last_answer_;
  std::string last_refusal_;  // It is empty unless the last request itself was at fault.
  std::string last_message_;  // The node has explained that refusal with it.
};

}  // namespace keelson::scenarios
