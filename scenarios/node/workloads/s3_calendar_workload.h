// The base of the S3 workloads in which days pass and one clock goes wrong: locks, expiry, rights.
#pragma once

#include <string>

#include "scenarios/faults/calendar.h"
#include "scenarios/node/workloads/s3_versions_workload.h"

namespace keelson::scenarios {

class S3CalendarWorkload : public StagedWorkload<S3VersionsClient> {
 public:
  // Adds client machines v1, v2, ... to the world. The references outlive this object.
  S3CalendarWorkload(sim::World& world, Report& report, bool days_pass = true)
      : StagedWorkload(world,
                       {.interval = std::chrono::milliseconds(40),
                        .patience = std::chrono::milliseconds(2500),
                        .draws_only_at_work = true},
                       report, "versions", "v"),
        calendar_(world, report, options_.nodes, days_pass) {}

  void check() override {}  // Every answer was judged when it came.

 protected:
  // Creates the buckets and makes the nodes report their clocks. False: try again.
  virtual bool prepare(Client& client) = 0;
  // Carries out one operation.
  virtual void act(Client& client) = 0;

  S3Told ask(Client& client, const HttpRequest& request) {
    return ask_s3({world_, report_, options_.nodes, options_.patience}, client.protocol, request);
  }
  S3Told put(Client& client, const std::string& target, const Bytes& body) {
    return ask(client, {.method = "PUT", .target = target, .body = body});
  }

  Calendar calendar_;

 private:
  bool set_up(Client& client) final {
    const bool is_prepared = prepare(client);
    // Every clock has reported before one goes wrong.
    client.env.scheduler.sleep_for(std::chrono::milliseconds(is_prepared ? 1500 : 50));
    return is_prepared;
  }
  void work(Client& client) final {
    if (client.chance.chance(300'000)) {
      client.protocol.node = 1 + client.chance.choose(options_.nodes);
    }
    if (client.number == 1) calendar_.disturb(client.chance);
    act(client);
  }
};

}  // namespace keelson::scenarios
