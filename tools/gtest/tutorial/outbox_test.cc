// An outbox: a service stores each order as a row, and a relay moves the rows to a queue.
#include <keelson/storm.h>

using namespace keelson::scenarios;

// Swap the two calls, and a client that is killed between them loses an order.
void relay(ClusterClient& client) {
  for (auto& row : client.until_done([&] { return client.scan("myoutbox"); })) {
    client.until_done([&] { return client.send_message("myorders", row["id"]); });
    client.until_done([&] { return client.delete_item("myoutbox", row["id"]); });
  }
}

KEELSON_TEST(Outbox, SendsEveryOrder) {
  ClusterStorm storm(context, {.client_faults = ClientFaults::kills});
  std::set<std::string> unsent;
  storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.create_table("myoutbox"); });
    client.until_done([&] {
      return client.create_queue("myorders", {{"VisibilityTimeout", "0"}});
    });
  });
  storm.add_workload(rc::gen::inRange(1, 1000), [&](ClusterClient& client, int number) {
    const std::string order = std::to_string(number);
    if (client.put_item("myoutbox", {{"id", order}}).is_done()) unsent.insert(order);
    relay(client);
  });
  storm.after_faults([&](ClusterClient& client) {
    relay(client);
    for (int poll = 0; poll < 50 && !unsent.empty(); ++poll) {
      for (const auto& message : client.receive_messages("myorders").value) {
        unsent.erase(message.body);
        client.delete_message("myorders", message.receipt);
      }
    }
    EXPECT_EQ(unsent, std::set<std::string>());
  });
  storm.run();
}
