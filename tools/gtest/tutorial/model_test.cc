#include <keelson/storm.h>
using namespace keelson::scenarios;

struct Highest {
  int value = 0;
  // Offers a bid, and returns the highest one so far.
  int apply(int bid) { return value = std::max(value, bid); }
  auto operator<=>(const Highest&) const = default;
};

KEELSON_PROPERTY(Auction, KeepsTheHighestBid, ()) {
  ClusterStorm storm(context);
  auto& history = storm.check_linearizable(Highest());
  storm.before_faults([](auto& db) { db.until_done([&] { return db.create_table("mybids"); }); });
  storm.add_workload("bidder", rc::gen::inRange(1, 1000), [&](ClusterClient& db, int bid) {
    history.record(bid, [&]() -> std::optional<int> {
      const ItemExpression raise{"SET best = :bid", {{":bid", bid}}};
      const auto raised = db.update_item("mybids", "lot", raise, {"NOT best > :bid"});
      if (raised.is_done()) return bid;
      if (raised.error != "ConditionalCheckFailedException") return std::nullopt;
      return std::stoi(db.until_done([&] { return db.get_item("mybids", "lot"); })->at("best"));
    });
  });
  storm.run();
}
