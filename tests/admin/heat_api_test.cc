// What all nodes have counted, added up and under its names.
#include "admin/operations/heat_api.h"

#include <boost/json.hpp>

#include "admin/requests/base64url.h"
#include "core/s3/store/records.h"
#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/queue_store.h"
#include "tests/admin/listener_under_test.h"

namespace keelson::admin {
namespace {

using namespace std::chrono_literals;

class HeatApiTest : public ListenerTest {
 protected:
  HeatApiTest() {
    keys.operators.clear();
    control.call_result = [this](BytesView) -> Result<Bytes> {
      return boost::json::serialize(boost::json::object{{"status", 200}, {"body", said_by_other}});
    };
  }
  const KeyHeat* heat() override { return &counted; }

  void write(const Bytes& key, std::size_t size) {
    kv::Batch batch;
    batch.mutations.push_back({key, Bytes(size, 'x')});
    EXPECT_TRUE(counted.execute(std::move(batch), Deadline::never()).has_value());
  }
  void read(const Bytes& key, int times = 1) {
    for (int i = 0; i < times; ++i) {
      EXPECT_TRUE(counted.get({key}, Deadline::never()).has_value());
    }
  }
  // The first item of the table that the API has made, as the store has it.
  Bytes key_of_item() {
    for (const auto& [key, value] : store.values) {
      if (owner_of(key).kind == KeyOwner::Kind::table && !known_part(key).empty()) return key;
    }
    ADD_FAILURE() << "there is no item";
    return {};
  }
  static std::uint64_t sum_of(const Json& counts) {
    std::uint64_t sum = 0;
    for (const Json& count : counts.as_array()) sum += count.to_number<std::uint64_t>();
    return sum;
  }
  // "table people 5, bucket photos 2": with all that was read and written.
  std::string ranges() {
    const Json matrix = json_of(ask("GET", "keyviz/matrix"));
    std::string all;
    for (const Json& range : matrix.at("ranges").as_array()) {
      const Json& name = range.at("name");
      all += (all.empty() ? "" : ", ") + boost::json::value_to<std::string>(range.at("kind")) +
             " " + (name.is_null() ? "?" : boost::json::value_to<std::string>(name)) + " " +
             std::to_string(sum_of(range.at("reads")) + sum_of(range.at("writes")));
    }
    return all;
  }

  KeyHeat counted{clock, store};
  std::string said_by_other = R"({"owners":[],"keys":[]})";
};

TEST_F(HeatApiTest, BucketsTablesAndQueuesHaveTheirNames) {
  EXPECT_EQ(ask("POST", "dynamo/tables",
                R"({"table_name":"people","partition_key":{"name":"id","type":"S"},)"
                R"("sort_key":{"name":"year","type":"N"}})")
                .status,
            201);
  const std::string item = R"({"id":{"S":"ann"},"year":{"N":"2003"}})";
  EXPECT_EQ(
      ask("PUT", "dynamo/tables/people/items/" + base64url_encode(item), R"({"item":)" + item + "}")
          .status,
      204);
  const api::sqs::Queue queue{.name = "jobs", .id = Bytes(16, 'i'), .content = Bytes(8, 'c')};
  for (const kv::Mutation& row : api::sqs::write_queue(queue)) {
    store.values[row.key] = {*row.value, 1};
  }
  read(key_of_item(), 100);
  write(api::s3::object_record_key("photos", "a/cat"), 50);
  read(api::s3::object_record_key("photos", "a/cat"), 40);
  write(api::sqs::mark_key(queue), 1);
  EXPECT_EQ(ranges(), "table people 100, bucket photos 41, queue jobs 1");

  const Json hot = json_of(ask("GET", "keyviz/hotkeys")).at("keys");
  ASSERT_EQ(hot.as_array().size(), 2u);
  EXPECT_EQ(hot.at(0).at("name"), "people");
  EXPECT_EQ(hot.at(0).at("key"), "ann, 2003");
  EXPECT_EQ(hot.at(1).at("name"), "photos");
  EXPECT_EQ(hot.at(1).at("key"), "a/cat");
}

TEST_F(HeatApiTest, AMinuteIsAColumn) {
  write(api::s3::object_record_key("photos", "cat"), 10);
  clock.advance_to(clock.now() + 1min);
  write(api::s3::object_record_key("photos", "cat"), 20);
  const Json matrix = json_of(ask("GET", "keyviz/matrix"));
  ASSERT_EQ(matrix.at("minutes").as_array().size(), 60u);
  EXPECT_EQ(matrix.at("minutes").at(59), "2023-11-14T22:14:00.000Z");
  const Json& bytes = matrix.at("ranges").at(0).at("bytes");
  EXPECT_EQ(bytes.at(58), 10);
  EXPECT_EQ(bytes.at(59), 20);
}

TEST_F(HeatApiTest, TheCountsOfAllNodesAreAdded) {
  write(api::s3::object_record_key("photos", "cat"), 10);
  HeatSum its_heat;
  its_heat.add_owners(counted, clock.wall_ms() / 60'000);
  its_heat.add_keys(counted);
  said_by_other = its_heat.encode();
  EXPECT_EQ(ranges(), "bucket photos 2");
  EXPECT_EQ(json_of(ask("GET", "keyviz/matrix")).at("silent"), boost::json::array());
  control.call_result = nullptr;
  EXPECT_EQ(ranges(), "bucket photos 1");
  EXPECT_EQ(json_of(ask("GET", "keyviz/matrix")).at("silent"), boost::json::array{"n1"});
}

TEST_F(HeatApiTest, WhatWasDeletedHasNoNameAndNonsenseIsNotAdded) {
  said_by_other = R"({"owners":[[2,"abcdefgh",[[28333333,5,0,0]]],[3,"abcdefgh",[[28333333,7]]],)"
                  R"([9,"x",[]],7],"keys":[["nonsense",3],5]})";
  EXPECT_EQ(ranges(), "table ? 5");
  EXPECT_EQ(json_of(ask("GET", "keyviz/hotkeys")).at("keys"), boost::json::array());
  said_by_other = "[]";
  EXPECT_EQ(json_of(ask("GET", "keyviz/matrix")).at("silent"), boost::json::array{"n1"});
}

TEST_F(HeatApiTest, WhoeverIsFoundLaterHasANameThen) {
  write(Bytes("\1\2q/ccccccccm"), 1);
  store.failure = Error{ErrorCode::unavailable, "no leader"};
  EXPECT_EQ(ranges(), "queue ? 1");
  store.failure.reset();
  const api::sqs::Queue queue{.name = "jobs", .id = Bytes(16, 'i'), .content = Bytes(8, 'c')};
  for (const kv::Mutation& row : api::sqs::write_queue(queue)) {
    store.values[row.key] = {*row.value, 1};
  }
  EXPECT_EQ(ranges(), "queue ? 1");  // It has just asked.
  clock.advance_to(clock.now() + 1min);
  EXPECT_EQ(ranges(), "queue jobs 1");
}

TEST_F(HeatApiTest, HotKeysAreForWhoMaySeeEverything) {
  keys.operators["bob"] = {"bob's secret", AdminRole::read_only};
  EXPECT_EQ(log_in("bob", "bob's secret").status, 200);
  EXPECT_EQ(ask("GET", "keyviz/matrix").status, 200);
  EXPECT_EQ(outcome(ask("GET", "keyviz/hotkeys")), "403 forbidden");
  EXPECT_EQ(outcome(ask("POST", "keyviz/matrix", "{}")), "405 method_not_allowed");
}

}  // namespace
}  // namespace keelson::admin
