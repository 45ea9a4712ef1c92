// Clients of a message queue and its dead letters: they send, receive, extend or end visibility,
// delete (late too, when somebody else may have the message), and sometimes forget what they hold.
// In the end one of them takes out all that is left. The rules of message_rules.h judge what they
// were told.
//
// What was not answered is sent again through other nodes, and must make one message. Messages of a
// FIFO queue are in groups; some are sent again after they were acknowledged, and receives are
// repeated under their attempt's id. Messages of a standard queue may be delayed. In the end, when
// nothing disturbs the cluster, a receive that waits is answered in time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "scenarios/base/checker/messages/message_history.h"
#include "scenarios/node/clients/json_clients.h"
#include "scenarios/node/oracles/log_clock.h"
#include "scenarios/node/workloads/staged_workload.h"

namespace keelson::scenarios {

enum class SqsKind { standard, fifo };

class SqsWorkload : public StagedWorkload<SqsClient> {
 public:
  // Adds client machines q1, q2, ... to the world. References outlive it.
  SqsWorkload(sim::World& world, SqsKind kind, LogClock& clock, Report& report);

  // Messages may then expire. None is sent twice, because a leap would end its deduplication.
  void expect_passing_days();
  // No empty receive may then have missed a message, which AWS does not promise. The function
  // returns how far apart the nodes' times can have been, unless a clock has stepped or frozen.
  void demand_no_misses(std::function<Duration()> widest_gap) {
    widest_gap_ = std::move(widest_gap);
  }

  void check() override;

 private:
  struct Held {
    std::string queue;
    std::string receipt;
  };
  struct Sent {
    std::string value;
    std::string group;
    std::int64_t delay_seconds = 0;
  };

  bool set_up(Client& client) override;
  void work(Client& client) override;
  bool look_at_all(Client& client) override;

  bool create(Client& client, const std::string& queue, const std::string& attributes);
  bool find_group_of(Client& client, const std::string& queue);

  void send(Client& client);
  void send_with_invalid_entry(Client& client);
  // Returns true if all were acknowledged. `invalid_entry` is one more, in JSON; empty: there is
  // none.
  bool send_to(Client& client, const std::string& queue, const std::vector<Sent>& messages,
               const std::string& invalid_entry = {});
  void send_again(Client& client);
  void send_to_emptied_groups(Client& client, bool does_rival_wait);
  void receive(Client& client, const std::string& queue, std::size_t most, std::int64_t seconds,
               std::int64_t wait_seconds);
  void check_wait(const AwsJsonAnswer& told, std::int64_t wait_seconds);
  void take_messages(Client& client, std::size_t op, const Bytes& body);
  void remove(Client& client, std::size_t count);
  void hide(Client& client);
  void hide(Client& client, const Held& held, std::size_t seconds);
  // True when the queue has been found empty.
  bool drain(Client& client, const std::string& queue);
  bool is_empty(Client& client, const std::string& queue);

  bool may_times_differ() const;
  void check_misses();

  AwsJsonAnswer ask(Client& client, const AwsJsonRequest& request);
  // The history: an operation is called, and has ended.
  std::size_t call(const Client& client, const std::string& queue, checker::MessageOperation what);
  void end(std::size_t op, checker::Outcome outcome);
  void refuse(const std::string& why);

  const bool is_fifo_;
  const std::string queue_;
  const std::string dead_letters_;
  LogClock& clock_;
  std::function<Duration()> widest_gap_;  // It is empty if receives may miss messages.
  bool repeats_messages_ = is_fifo_;
  std::map<std::uint32_t, std::vector<Held>> held_;  // By client.
  std::size_t drained_ = 0;                          // Queues, in the order in which messages move.

  checker::MessageHistory history_;
  std::int64_t began_ms_ = 0;  // By the queue's log.
  std::uint64_t events_ = 0;
  std::uint64_t next_name_ = 1;  // Of messages and of attempts.
  std::vector<Sent> sent_;       // That were acknowledged.
};

}  // namespace keelson::scenarios
