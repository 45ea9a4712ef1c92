#include <keelson/storm.h>
using namespace keelson::scenarios;

KEELSON_PROPERTY(Counter, CountsEachVisitOnce, ()) {
  ClusterStorm storm(context);
  int visits = 0;
  storm.before_faults([](auto& db) { db.until_done([&] { return db.create_table("mypages"); }); });
  storm.add_workload(rc::gen::inRange(1, 10), [&](ClusterClient& db, int n) {
    visits += n;
    const ItemExpression add{"ADD visits :n", {{":n", n}}};
    auto page = db.until_done([&] { return db.update_item("mypages", "home", add); });  // Retries.
    EXPECT_LE(std::stoi(page["visits"]), visits);
  });
  storm.run();
}
