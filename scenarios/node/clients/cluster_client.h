// ClusterClient: one client of all services of a simulated cluster, for a fiber of a client
// machine. It stays with a node until that gives a bad answer, signs if the cluster has keys, and
// shows each call in the run's diagram. Every call suspends, and several fibers may call at once.
#pragma once

#include <boost/json/fwd.hpp>
#include <concepts>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/node/clients/aws_json_client.h"
#include "scenarios/node/clients/call_watcher.h"
#include "scenarios/node/clients/client_fiber.h"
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
  std::string text;  // A list, a map, a set or a null has its JSON.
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
  // The items in `value` are here again with their types, so that they can be written back.
  std::vector<ItemValues> items = {};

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

// Its value is the body of the answer, also of a refusal. A status below 400 is done.
struct HttpReply : Reply<Bytes> {
  // Returns an empty text if the answer has no such header.
  std::string header(std::string_view name) const;

  int status = 0;  // It is 0 without a whole answer.
  std::vector<HttpField> headers = {};
  std::string why = {};  // It says why there was no answer.
};

// A request that an SDK has made and signed.
struct AwsRequest {
  HttpRequest http;
  int port = 0;  // The nodes have its service there.
  bool is_write = false;
  std::string operation = {};  // A report shows these two.
  std::string arguments = {};
  std::string json = {};  // It has the parameters of a request to SQS.
};

// The two differ only under AWS's faults.
enum class ReadMode : std::uint8_t { eventual, consistent };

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
  ~ClusterClient();
  ClusterClient(const ClusterClient&) = delete;
  ClusterClient& operator=(const ClusterClient&) = delete;

  // These two belong to the client's machine.
  const std::string& name() const { return machine_.name(); }
  Env& env() const { return env_; }
  // Runs the function beside its caller. It may take a std::stop_token.
  ClientFiber spawn(std::function<void()> function);
  ClientFiber spawn(std::function<void(std::stop_token)> function);
  // Suspends until all such fibers have ended.
  void await_fibers() { (void)fibers_.join(Deadline::never()); }

  std::size_t nodes() const { return nodes_; }
  // The next calls go to this node. Nodes count from 1, and higher numbers wrap around.
  void use_node(std::size_t node);
  void sleep_for(Duration span) const;
  // The caller will wait this long by other means.
  void announce_sleep(Duration span) const;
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
  // It reads all pages.
  Reply<std::vector<std::string>> list_objects(const std::string& bucket,
                                               const std::string& prefix = {});

  // A table's key is the string "id". Its sort key is named "sort".
  Reply<> create_table(const std::string& table, SortKey sort_key = SortKey::none);
  Reply<> put_item(const std::string& table, const ItemValues& item,
                   const ItemExpression& condition = {});
  Reply<std::optional<Item>> get_item(const std::string& table, const ItemKey& key,
                                      ReadMode mode = ReadMode::eventual);
  // Returns the item after the change.
  Reply<Item> update_item(const std::string& table, const ItemKey& key,
                          const ItemExpression& change, const ItemExpression& condition = {});
  Reply<> delete_item(const std::string& table, const ItemKey& key,
                      const ItemExpression& condition = {});
  // These two read all pages.
  Reply<std::vector<Item>> query(const std::string& table, const ItemExpression& keys,
                                 const ItemExpression& filter = {},
                                 ReadMode mode = ReadMode::eventual);
  Reply<std::vector<Item>> scan(const std::string& table, const ItemExpression& filter = {},
                                ReadMode mode = ReadMode::eventual);
  Reply<> transact_write(const std::vector<ItemRequest>& writes);
  Reply<std::vector<std::optional<Item>>> transact_get(const std::string& table,
                                                       const std::vector<ItemKey>& keys);

  // The attributes have SQS's names, such as "VisibilityTimeout". A name that ends with ".fifo"
  // makes a FIFO queue.
  Reply<> create_queue(const std::string& queue, const Item& attributes = {});
  Reply<> send_message(const std::string& queue, const std::string& body,
                       const MessageOrder& order = {});
  // It waits for a message only if the queue has the attribute "ReceiveMessageWaitTimeSeconds".
  Reply<std::vector<Message>> receive_messages(const std::string& queue, int most = 10);
  // The message stays hidden for this long from now.
  Reply<> change_visibility(const std::string& queue, const std::string& receipt,
                            std::chrono::seconds timeout);
  Reply<> delete_message(const std::string& queue, const std::string& receipt);

  // These send any other request. `form` begins with the action's name.
  S3Reply s3(const HttpRequest& request);
  JsonReply dynamodb(std::string_view operation, const std::string& json);
  JsonReply sqs(std::string_view operation, const std::string& json);
  SnsReply sns(const std::string& form);

  // Sends a request to a service of the test, or to any machine. `address` is like "api:80".
  HttpReply http(const std::string& address, const HttpRequest& request,
                 Duration patience = kPatience);
  // Returns the machines of the service or the machine that has this name, if any.
  std::vector<std::string> machines_of(const std::string& host) const;
  // Sends the request once, and as it is. send_http() prepares it.
  HttpReply aws(const AwsRequest& request, Duration patience);
  // Answers HTTP at this port of the client's machine. Each request gets a fiber.
  using Handler = std::function<HttpResponse(const HttpRequest& request)>;
  [[noreturn]] void serve(std::uint16_t port, const Handler& handler);

 private:
  struct Line;
  class OpenCall;
  class Detour;

  sim::TrueTime now() const { return machine_.world().now(); }
  std::size_t wrapped(std::size_t node) const { return 1 + (node + nodes_ - 1) % nodes_; }
  void wait_to_repeat() const;
  Line& take_line();
  // Each public call goes through this once, or through finished().
  template <typename Ask>
  auto watched(std::string_view operation, const std::string& arguments, Ask ask);
  HttpReply finished(OpenCall& call, HttpReply reply, const std::string& arguments);
  Reply<ProbeAnswer> ask_probe(OpenCall& call, std::size_t node, ProbedListener listener);
  S3Reply ask_object_store(OpenCall& call, const HttpRequest& request);
  Reply<Bytes> ask_s3_for_body(OpenCall& call, const HttpRequest& request);
  JsonReply ask_dynamodb(OpenCall& call, std::string_view operation, const std::string& json);
  Reply<std::vector<Item>> ask_for_pages(OpenCall& call, const ItemRequest& request, ReadMode mode);
  JsonReply ask_sqs(OpenCall& call, std::string_view operation, const std::string& json);
  JsonReply ask_json(OpenCall& call, AwsJsonClient& client, const AwsJsonRequest& request);
  SnsReply ask_sns(OpenCall& call, const std::string& form);

  Env& env_;
  sim::Machine& machine_;
  Report& report_;
  const std::size_t nodes_;
  CallWatcher* const watcher_;
  sim::ChoiceStream& chance_;
  const std::unique_ptr<Detour> detour_;  // It is null without a gateway.
  Env routed_env_;                        // Its network leads to the four services.
  std::vector<std::unique_ptr<Line>> lines_;
  std::map<std::string, std::size_t> turns_;  // It picks the machine of each service.
  LongPolls long_polls_;  // A watcher takes its place, and knows the queues of other clients, too.
  std::string last_answer_;
  TaskGroup fibers_{env_.scheduler};
};

}  // namespace keelson::scenarios
