// Clients publish to a standard and a FIFO topic, each with two queues. After the storm, each queue
// must have every acknowledged message once, and a message of unknown outcome must be in both of a
// topic's queues or in neither. The FIFO queues must have the order in which publishes happened.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/base/history.h"
#include "scenarios/node/oracles/message_ages.h"
#include "scenarios/node/workloads/staged_workload.h"
#include "scenarios/programs/protocols/http/http_client.h"

namespace keelson::scenarios {

struct TopicClients {
  TopicClients(Env& /*env*/, sim::Machine& /*machine*/, sim::ChoiceStream& /*chance*/,
               std::size_t /*nodes*/) {}

  std::size_t node =
      1;  // A client stays with a node that answers, because one may be down for good.
};

class TopicsWorkload : public StagedWorkload<TopicClients> {
 public:
  // Adds client machines t1, t2, ... to the world. The references outlive this object.
  TopicsWorkload(sim::World& world, Report& report);

  // Messages may then expire. `ages` outlives this object.
  void expect_passing_days(const MessageAges& ages) { ages_ = &ages; }

  void check() override;

 private:
  struct Publication {
    bool is_fifo = false;
    sim::TrueTime begun;
    sim::TrueTime acknowledged = sim::TrueTime::end();
    std::size_t copies_max = 0;  // In each queue. It stays 0 if every attempt was refused.
    bool may_have_expired = false;
  };

  bool set_up(Client& client) override;
  void work(Client& client) override;
  bool look_at_all(Client& client) override;

  Outcome ask_sns(Client& client, const std::string& form);
  std::optional<std::string> ask_sqs(Client& client, const std::string& action,
                                     const std::string& body);
  void publish(Client& client, std::size_t number);
  void drain(Client& client, const std::string& queue);
  void check_copies(std::size_t number);
  void check_order(const std::string& queue);

  const MessageAges* ages_ = nullptr;      // It is null unless days pass.
  std::vector<Publication> publications_;  // A message's body is its position here.
  // By queue: the bodies in the order of their first receive, and the ids of the messages.
  std::map<std::string, std::vector<std::size_t>> received_;
  std::map<std::string, std::set<std::string>> ids_;
};

}  // namespace keelson::scenarios
