#include <keelson/storm.h>
using namespace keelson::scenarios;
using namespace std::chrono_literals;

KEELSON_TEST(Lease, LetsOnlyItsHolderCommit, .explore = {.faults = 1}) {
  ClusterStorm storm(context, {.client_faults = ClientFaults::kills});
  int newest = 0;  // A worker has begun this attempt.
  const auto work = [&](ClusterClient& db) {
    for (;; db.sleep_for(1s)) {
      const auto job = db.until_done([&] { return db.get_item("myjobs", "job"); });
      const std::int64_t now = db.clock().wall_ms();
      if (job && job->contains("winner")) return;
      const ItemExpression take{"SET ends = :end ADD attempt :1",
                                {{":end", now + 30'000}, {":1", 1}}};
      const ItemExpression is_free{"attribute_not_exists(winner) AND NOT ends >= :now",
                                   {{":now", now}}};
      auto claim = db.update_item("myjobs", "job", take, is_free);
      if (!claim.is_done()) continue;
      const int mine = std::stoi(claim.value["attempt"]);
      newest = std::max(newest, mine);
      db.sleep_for(500ms);
      const ItemExpression commit{"SET winner = :mine", {{":mine", mine}}};
      if (db.update_item("myjobs", "job", commit, {"attempt = :mine"}).is_done()) {
        EXPECT_EQ(mine, newest) << "a replaced worker has committed";
      }
    }
  };
  storm.before_faults([](auto& db) { db.until_done([&] { return db.create_table("myjobs"); }); });
  storm.add_client("ada", work);
  storm.add_client("bob", work);
  storm.run();
}
