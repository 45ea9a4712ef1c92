// A session: one connection to a server, over which requests of one or more clients go.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "core/aws/sigv4.h"
#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/http/http.h"
#include "tools/load/event_loop.h"
#include "tools/load/value.h"

namespace keelson::load {

enum class Act {
  prepare,  // Whatever must be there before keys can be: a bucket, tables.
  put,
  get,
  probe,  // Is this server the leader? 200 or 503.

  // What DynamoDB offers, and the nearest that etcd has:
  get_eventual,  // Without ConsistentRead.
  update,        // Of a key that is there, on a condition that holds.
  transact,      // Puts the key in each of four tables at once.
  query,         // The hundred keys that differ from this one in their last two digits.

  pass,  // Of SQS: sends a message, receives one, and deletes it.
};

inline constexpr std::size_t kQueryItems = 100;
inline constexpr std::size_t kTransactItems = 4;

inline bool is_read(Act act) {
  return act == Act::get || act == Act::get_eventual || act == Act::query;
}

struct Operation {
  Act act;
  std::string_view key = {};
  Value value = {};        // Of a write.
  Expected expected = {};  // Of a read, and of what passes a queue.
};

// What came back: a status of HTTP, or one of these. Other protocols are told in HTTP's words (200,
// 503), their own errors in gRPC's.
inline constexpr int kConnectionLost = -1;
inline constexpr int kNoAnswer = -2;     // Until the run ended.
inline constexpr int kWrongAnswer = -3;  // Well-formed, but not what was asked for.
inline constexpr int kGrpcErrors = 1000;  // This much more than gRPC's code.

// "503", "grpc 14", "connection lost".
std::string name_of_status(int status);

class SessionOwner {
 public:
  virtual void on_answer(std::size_t client, int status) = 0;
  // Every request that was under way has been answered with kConnectionLost.
  virtual void on_lost(std::size_t session, const std::string& why) = 0;
  // A message came out of a queue so long after it was sent.
  virtual void on_way(std::int64_t nanoseconds) = 0;

 protected:
  ~SessionOwner() = default;
};

struct SessionKind {
  enum class Protocol { s3, dynamodb, sqs, etcd, floor } protocol = Protocol::s3;
  std::string bucket = "bench";  // Or queue, or first table; those of others begin with it.
  std::optional<api::SigV4Signer> signing;     // Each session fills in its own service.
  std::string probe_path = "/healthz/leader";  // Over HTTP.
};

struct SessionOptions {
  const SessionKind& kind;  // Outlives the session, and so do the next two.
  EventLoop& loop;
  SessionOwner& owner;
  std::size_t number;
  std::string address;
};

class Session : private EventLoop::Watcher, private SocketBatch::Caller {
 public:
  explicit Session(SessionOptions options) : options_(std::move(options)) {}
  virtual ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Begins to connect; again after on_lost(). Errors: not an address, no descriptors left.
  Result<void> open();
  // Whether it takes requests.
  bool is_connected() const { return is_connected_ && !has_heard_last_; }
  const std::string& address() const { return options_.address; }

  // Queues a request of a client that has none under way; flush() sends what is queued.
  virtual void begin(std::size_t client, const Operation& operation) = 0;
  void flush();

 protected:
  // A connection has been made: forget the last one.
  virtual void on_connected() {}
  // Takes what it can use of the octets that came and says how many; nothing on nonsense.
  virtual std::optional<std::size_t> take(BytesView bytes) = 0;
  // Answers everything under way with kConnectionLost.
  virtual void give_up() = 0;
  // Adds to out() what is to be said by now; called again whenever all of it has been sent, until
  // it adds nothing.
  virtual void gather() {}

  // Signs by the present time. REQUIRES: the kind has keys, and the service never changes.
  void sign(api::HttpRequest& request, std::string_view service);

  // What was taken is the last answer on this connection: it is given up before more is asked.
  void hear_last() { has_heard_last_ = true; }

  const SessionKind& kind() const { return options_.kind; }
  std::size_t number() const { return options_.number; }
  std::string& out() { return out_; }
  void answer(std::size_t client, int status) { options_.owner.on_answer(client, status); }
  void on_way(std::int64_t nanoseconds) { options_.owner.on_way(nanoseconds); }

 private:
  void on_events(std::uint32_t events) override;
  BytesView unsent() override { return BytesView(out_).substr(sent_); }
  void on_sent(std::size_t count, int error) override;
  void on_received(BytesView bytes, int error) override;
  // Takes the result of one recv(). Returns false if the connection is lost.
  bool take_received(BytesView bytes, int error);
  void send_all();
  void lose_by_send(int error);
  // is_over: the server says no more than what is there.
  void receive(bool is_over);
  // Whether all of out() is sent.
  bool send();
  void lose(const std::string& why);

  const SessionOptions options_;
  std::optional<api::SigV4Signer> signer_;
  api::SigningKey signing_key_;
  int descriptor_ = -1;
  bool is_connected_ = false;
  bool has_heard_last_ = false;
  bool reads_little_ = true;  // The last read would have fitted into a batch.
  bool send_is_queued_ = false;
  std::string in_;
  std::string out_;
  std::size_t sent_ = 0;  // So much of out_ is sent already.
};

// Of the protocol that the kind names.
std::unique_ptr<Session> make_session(const SessionOptions& options);

// Those of one protocol each.
using MakeSession = std::unique_ptr<Session>(const SessionOptions&);
MakeSession make_s3_session, make_dynamodb_session, make_sqs_session, make_etcd_session,
    make_floor_session;

}  // namespace keelson::load
