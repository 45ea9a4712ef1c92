// Clients that put, tag, delete and read a few objects in two buckets, one of them with versions,
// and consume the buckets' events. scenarios/node/oracles/event_history.h judges what they saw.
//
// One rule sends all events to a first queue. A second rule sends new images to another queue, and
// gets a new id from time to time: each event must name a rule that was in force.
#pragma once

#include <map>
#include <string>

#include "scenarios/node/clients/json_clients.h"
#include "scenarios/node/clients/s3_session.h"
#include "scenarios/node/oracles/event_history.h"
#include "scenarios/node/oracles/message_ages.h"
#include "scenarios/node/workloads/staged_workload.h"

namespace keelson::scenarios {

struct EventClients {
  EventClients(Env& env, sim::Machine& machine, sim::ChoiceStream& chance, std::size_t nodes)
      : s3{env, machine}, sqs(env, machine, chance, nodes) {}

  std::string last_failure() const { return sqs.last_failure(); }

  S3Session s3;
  SqsClient sqs;
};

class S3EventsWorkload : public StagedWorkload<EventClients> {
 public:
  static constexpr const char* kBuckets[] = {"plain", "versioned"};
  static constexpr const char* kKeys[] = {"in/a.jpg", "in/b.txt", "out/c.jpg"};
  static constexpr const char* kQueues[] = {"changes", "images"};

  // Adds client machines e1, e2, ... to the world. The references outlive this object.
  S3EventsWorkload(sim::World& world, Report& report);

  // Messages may then expire. `ages` outlives this object.
  void expect_passing_days(const MessageAges& ages) { ages_ = &ages; }

  void check() override;

 private:
  struct ImageEvent {
    std::string path;
    std::string etag;
    std::string rule;
  };

  bool set_up(Client& client) override;
  void work(Client& client) override;
  bool look_at_all(Client& client) override;

  S3Told ask(Client& client, const HttpRequest& request);
  AwsJsonAnswer ask(Client& client, std::string_view action, const std::string& queue,
                    const std::string& members);
  bool put_rules(Client& client, const std::string& bucket);
  void change(Client& client, const std::string& path, const std::string& name,
              const HttpRequest& request);
  bool read(Client& client, const std::string& path);
  // Returns true if it received any message.
  bool consume(Client& client, const std::string& queue);
  void note_message(const std::string& queue, const std::string& body);
  bool drain(Client& client);
  void note_expiry(std::int64_t today_ms);
  std::optional<EventHistory::Complaint> complaint() const;
  std::optional<EventHistory::Complaint> complaint_about_images() const;

  const MessageAges* ages_ = nullptr;  // It is null unless days pass.
  std::uint64_t moments_ = 0;
  std::map<std::uint64_t, sim::TrueTime> changes_begun_;  // By moment.
  std::map<std::string, EventHistory> histories_;         // By "/bucket/key".
  std::map<std::string, std::string> bodies_;             // By message id.
  std::vector<ImageEvent> images_;
  std::map<std::string, std::string> acknowledged_rule_;  // By bucket.
  std::map<std::string, std::uint64_t> replaced_at_;      // By rule.
  std::optional<sim::TrueTime> drained_at_;
};

}  // namespace keelson::scenarios
