// Routine: a workload of one client that can go on after a loss of data. It sets up what it
// needs, works in rounds, and audits everything once the faults are over.
//
// A routine is plain blocking code. It waits for a background job with await(), which has no limit
// while faults go on, and a bound afterwards. After a loss of data it abandons its round, and sets
// up again once the repair is done.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "scenarios/node/clients/cluster_client.h"
#include "scenarios/node/clients/json_clients.h"
#include "scenarios/node/oracles/message_ages.h"
#include "scenarios/node/oracles/register_history.h"
#include "scenarios/node/workloads/workload.h"
#include "sim/choices.h"

namespace keelson::scenarios {

// The references outlive every routine.
struct RoutineGround {
  sim::World& world;
  Report& report;
  const DataLoss& loss;
  std::size_t nodes;
  bool leaves_messages_to_expire;
  bool do_days_pass = false;
  const MessageAges* ages = nullptr;  // If it is null, no message may expire.
};

class Routine : public Workload {
 public:
  Routine(const RoutineGround& ground, const std::string& name, Duration pause);

  void start() override;
  bool has_stopped() const override { return is_settled_; }
  // REQUIRES: any loss is repaired.
  void settle() override { healed_at_ = now(); }
  void check() override {}  // The audit has checked everything.

 protected:
  static constexpr Duration kJobBound = std::chrono::seconds(15);

  // These return false when an await() has.
  virtual bool set_up() = 0;
  virtual void round() = 0;
  virtual bool audit() = 0;

  // Repeats `is_done` until it is true. Returns false if data was lost since the round began, or if
  // a healed cluster has let the bound pass; then the run fails with `what` and the last answer.
  bool await(std::string_view what, const std::function<bool()>& is_done,
             Duration bound = kJobBound);
  // True unless data was lost since the round began, or is not repaired yet.
  bool is_undisturbed() const;
  // Adds to the message of an await() that fails.
  void note_detail(std::string detail) { detail_ = std::move(detail); }
  void fail(std::string_view kind, const std::string& message);

  ClusterClient& client() const { return *client_; }
  S3Told s3(const HttpRequest& request) { return client_->s3(request); }
  JsonReply dynamodb(std::string_view operation, const std::string& body) {
    return client_->dynamodb(operation, body);
  }
  // `members` follow the queue's URL in the request.
  JsonReply sqs(std::string_view operation, const std::string& queue,
                const std::string& members = {});
  Outcome sns(const std::string& form) { return client_->sns(form); }

  bool create_bucket(const std::string& bucket);
  bool create_queue(const std::string& queue, const std::string& attributes = {});
  // Receives and deletes some messages. `name_of` gives a body's name in the ledger; "" skips it.
  void consume(const std::string& queue, DeliveryLedger& ledger,
               const std::function<std::string(const std::string&)>& name_of = std::identity());
  // Consumes until the queue is empty and the ledger lacks nothing.
  bool drain(const std::string& queue, DeliveryLedger& ledger, std::string_view what,
             const std::function<std::string(const std::string&)>& name_of = std::identity(),
             Duration bound = kJobBound);
  bool may_have_expired(sim::TrueTime sent) const;
  // Returns the number of messages in the queue, hidden ones included.
  std::optional<std::size_t> count_messages(const std::string& queue);

  sim::TrueTime now() const { return ground_.world.now(); }
  std::int64_t wall_s() const { return machine_.clock().wall_ms() / 1000; }
  void sleep_for(Duration span) const { client_->sleep_for(span); }
  std::size_t choose(std::size_t bound);
  std::size_t next_number() { return ++numbers_; }

  const RoutineGround ground_;

 private:
  void run(Env& env);

  sim::Machine& machine_;
  sim::ChoiceStream& chance_;
  const Duration pause_;
  ClusterClient* client_ = nullptr;  // It lives on the routine's fiber.
  DataLoss::Phase round_began_in_ = DataLoss::Phase::none;
  std::optional<DataLoss::Phase> set_up_in_;
  std::optional<sim::TrueTime> healed_at_;
  std::size_t numbers_ = 0;
  std::string detail_;
};

// Returns the keys of the store that belong to a bucket or a queue.
kv::KeyRange keys_of(std::string_view name);
std::string queue_arn(std::string_view queue);

// Each protocol has one routine that keeps data and checks every copy of it, and one
// that starts background jobs and waits for them.
inline constexpr const char* kRoutineBuckets[] = {"album-a", "album-b", "album-c", "album-d"};
inline constexpr const char* kRoutineQueues[] = {"events", "east", "west", "kept"};

// s3_routines.cc: objects with copies and events; lifecycle rules.
std::unique_ptr<Routine> object_routine(const RoutineGround& ground);
std::unique_ptr<Routine> expiry_routine(const RoutineGround& ground);

// dynamodb_routines.cc: items with an index, a stream and transactions; short-lived tables.
std::unique_ptr<Routine> item_routine(const RoutineGround& ground);
std::unique_ptr<Routine> table_routine(const RoutineGround& ground);

// queue_routines.cc: a topic with its queues; dead letters and their redrive.
std::unique_ptr<Routine> topic_routine(const RoutineGround& ground);
std::unique_ptr<Routine> redrive_routine(const RoutineGround& ground);

}  // namespace keelson::scenarios
