#include <keelson/storm.h>
using namespace keelson::scenarios;

KEELSON_TEST(Client, CallsThreeServices) {
  ClusterStorm storm(context);
  storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.create_bucket("mine"); });
    client.until_done([&] { return client.create_table("mine"); });
    client.until_done([&] { return client.create_queue("mine.fifo"); });
  });
  storm.add_client([](ClusterClient& client) {
    const auto put = client.put_object("mine", "count", "1", {.if_absent = true});
    if (put.is_done()) client.put_object("mine", "count", "2", {.if_match = put.etag});
    client.update_item("mine", "ada", {"ADD #count :n", {{":n", 1}}}, {"attribute_not_exists(id)"});
    client.send_message("mine.fifo", "cat", {.group = "ada", .deduplication_id = "7"});
  });
  storm.after_faults([](ClusterClient& client) {
    const auto ada = client.until_done([&] { return client.get_item("mine", "ada"); });
    EXPECT_TRUE(!ada || ada->at("count") == "1");
  });
  storm.run();
}
