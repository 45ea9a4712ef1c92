#include <keelson/storm.h>
using namespace keelson::scenarios;

KEELSON_PROPERTY(Orders, AreKeptOnceAccepted, ()) {
  ClusterStorm storm(context);
  std::set<std::string> accepted;
  storm.before_faults(
      [](auto& s3) { s3.until_done([&] { return s3.create_bucket("myorders"); }); });
  storm.add_service("api", 2, [](keelson::Env&, ClusterClient& s3) {
    s3.serve(80, [&](const HttpRequest& request) {
      const bool is_stored = s3.put_object("myorders", request.body, "open").is_done();
      return HttpResponse{.status = is_stored ? 201 : 503};
    });
  });
  storm.add_workload("shopper", rc::gen::inRange(1, 1000), [&](ClusterClient& client, int number) {
    const std::string order = std::to_string(number);
    if (client.http("api:80", {"POST", "/orders", {}, order}).is_done()) accepted.insert(order);
  });
  storm.after_faults([&](ClusterClient& s3) {
    const auto keys = s3.until_done([&] { return s3.list_objects("myorders"); });
    EXPECT_TRUE(std::ranges::includes(keys, accepted));
  });
  storm.run();
}
