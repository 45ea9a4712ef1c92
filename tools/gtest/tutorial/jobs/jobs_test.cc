#include "jobs.h"

#include <keelson/aws.h>
using namespace keelson::scenarios;

KEELSON_PROPERTY(Jobs, AreBilledOnce, ()) {
  ClusterStorm storm(context, {.with = {"aws_faults"}, .operations_most = 60});
  connect_aws_sdk(storm);
  std::set<std::string> submitted;
  std::set<std::string> settled;  // These jobs were billed, or their cancel was confirmed.
  std::set<std::string> cancelled;
  storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.create_bucket(jobs::kBucket); });
    client.until_done([&] { return client.create_queue(jobs::kQueue); });
  });
  storm.add_service("worker", 2, [&](keelson::Env&, ClusterClient&) {
    for (jobs::Queue queue;;) {
      if (const auto id = queue.work()) EXPECT_TRUE(settled.insert(*id).second) << "billed " << *id;
    }
  });
  const auto orders =
      rc::gen::pair(rc::gen::element<std::string>("submit", "cancel"), rc::gen::inRange(0, 8));
  storm.add_workload("customer", orders, [&](ClusterClient&, const auto& order) {
    const std::string id = "job" + std::to_string(order.second);
    if (order.first == "submit") {
      jobs::Queue().submit(id);
      submitted.insert(id);
    } else if (jobs::Queue().cancel(id) && cancelled.insert(id).second) {
      EXPECT_TRUE(settled.insert(id).second) << "cancelled the billed " << id;
    }
  });
  storm.after_faults([&](ClusterClient& client) {
    jobs::Queue queue;
    for (const std::string& id : submitted) {
      for (int wait = 0; wait < 20 && !queue.read(id).value().is_over(); ++wait)
        client.sleep_for(std::chrono::seconds(5));
      EXPECT_EQ(queue.result(id).has_value(), !cancelled.contains(id)) << id;
    }
  });
  storm.run();
}
