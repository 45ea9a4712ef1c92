#include <keelson/storm.h>
using namespace keelson::scenarios;

KEELSON_PROPERTY(FixedCounter, CountsEachVisitOnce, ()) {
  ClusterStorm storm(context);
  int visits = 0;
  int last_id = 0;
  storm.before_faults([](auto& db) { db.until_done([&] { return db.create_table("mypages"); }); });
  storm.add_workload(rc::gen::inRange(1, 10), [&](ClusterClient& db, int n) {
    visits += n;
    const std::string id = "visit" + std::to_string(++last_id);
    const ItemExpression add{"ADD visits :n SET " + id + " = :n", {{":n", n}}};
    while (true) {
      auto reply = db.update_item("mypages", "home", add, {"attribute_not_exists(" + id + ")"});
      if (reply.is_done() || reply.error == "ConditionalCheckFailedException") break;
    }
  });
  storm.after_faults([&](ClusterClient& db) {
    auto page = db.until_done([&] { return db.get_item("mypages", "home"); });
    EXPECT_EQ(page ? std::stoi(page->at("visits")) : 0, visits);
  });
  storm.run();
}
