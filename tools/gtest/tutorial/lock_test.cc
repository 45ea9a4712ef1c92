#include <keelson/storm.h>
using namespace keelson::scenarios;

KEELSON_TEST(Lock, SellsEachTicketOnce) {
  ClusterStorm storm(context, {.client_clocks = {.skew_most = std::chrono::seconds(1)}});
  std::set<int> sold;
  storm.before_faults([](auto& db) { db.until_done([&] { return db.create_table("myshop"); }); });
  storm.add_workload(rc::gen::just(0), [&](ClusterClient& db, int) {
    const std::int64_t now = db.clock().wall_ms();
    auto lock = db.update_item(
        "myshop", "lock", {"SET ends = :end ADD fence :1", {{":end", now + 30'000}, {":1", 1}}},
        {"attribute_not_exists(ends) OR ends < :now", {{":now", now}}});
    if (!lock.is_done()) return;
    const ItemExpression is_mine{"fence = :mine", {{":mine", std::stoi(lock.value["fence"])}}};
    const auto last = db.until_done([&] { return db.get_item("myshop", "last"); });
    const int ticket = last ? std::stoi(last->at("ticket")) + 1 : 1;
    const auto sale = db.transact_write({
        ItemRequest::put("myshop", {{"id", "last"}, {"ticket", ticket}}),
        ItemRequest::update("myshop", "lock", {"REMOVE ends"}, is_mine),
    });
    EXPECT_TRUE(!sale.is_done() || sold.insert(ticket).second) << "sold twice: " << ticket;
  });
  storm.run();
}
