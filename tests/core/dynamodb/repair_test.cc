// Tables after a part of the store has gone back in time.
#include <boost/json.hpp>

#include "core/dynamodb/jobs/table_repair.h"
#include "core/dynamodb/store/stream_shard.h"
#include "core/dynamodb/store/table_keys.h"
#include "tests/core/aws/repair_fixture.h"
#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

namespace json = boost::json;
using Findings = Recoveries::Findings;

constexpr int kItems = 16;

class TableRepairTest : public DynamoDbFixture {
 protected:
  TableRepairTest() {
    create("orders", "",
           ",{'AttributeName':'state','AttributeType':'S'}],'GlobalSecondaryIndexes':[{'IndexName':"
           "'states','KeySchema':[{'AttributeName':'state','KeyType':'HASH'}],'Projection':{"
           "'ProjectionType':'ALL'}}]");
    write_all("open");
    first_ = recoveries_.note_moment();
    // A request that waits for marks which never agree does not end on this store.
    store_.before_call = [this] { CHECK(++calls_ < 10'000'000); };
  }

  Findings repair() {
    for (const char* const name : {"orders", "orders-recovered-1"}) {
      adapter_.context().store.forget(name);
    }
    return recoveries_.repair([this](RepairPass& pass) -> Result<void> {
      TRY(repair_tables(pass));
      TRY(repair_streams(pass, scheduler_));
      return repair_indexes(pass);
    });
  }

  json::object must(const std::string& operation, const std::string& request) {
    const HttpResponse response = send(operation, request);
    EXPECT_EQ(response.status, 200) << operation << ": " << response.body;
    return json::parse(response.body).as_object();
  }
  static std::string key(int number) { return "'p':{'S':'k" + std::to_string(number) + "'}"; }
  void write_all(const std::string& state) {
    for (int i = 0; i < kItems; ++i) {
      must("PutItem", "{'TableName':'orders','Item':{" + key(i) + ",'state':{'S':'" + state +
                          std::to_string(i) + "'}}}");
    }
  }
  std::multiset<std::string> scan(const std::string& table, const std::string& more = "") {
    std::multiset<std::string> items;
    json::object answer = must("Scan", "{'TableName':'" + table + "'" + more + "}");
    if (!answer.contains("Items")) return items;
    for (const json::value& item : answer["Items"].as_array()) items.insert(json::serialize(item));
    return items;
  }
  void expire_by(const std::string& attribute) {
    must("UpdateTimeToLive",
         "{'TableName':'orders','TimeToLiveSpecification':{'Enabled':true,'AttributeName':'" +
             attribute + "'}}");
  }
  void enable_stream() {
    must("UpdateTable",
         "{'TableName':'orders','StreamSpecification':{'StreamEnabled':true,'StreamViewType':"
         "'KEYS_ONLY'}}");
  }
  Table table() {
    const kv::VersionedValue& row = store_.values.at(table_record_key("orders"));
    return *Table::decode(row.value, row.version);
  }

  // Counts the records in all shards of the table's stream.
  std::size_t read_stream() {
    const Table now = table();
    EXPECT_EQ(must("ListStreams", "{}")["Streams"].as_array().size(), 1u);
    std::size_t records = 0;
    for (std::uint32_t partition = 0; partition < now.partitions; ++partition) {
      StreamShard shard(adapter_.context().store, now, partition);
      EXPECT_TRUE(shard.number_changes(Deadline::never()).has_value());
      const auto page = shard.read({}, 1000, Deadline::never());
      EXPECT_TRUE(page.has_value());
      if (page) records += page->records.size();
    }
    return records;
  }

  Recoveries recoveries_{store_, chance_};
  std::size_t first_ = 0;
  std::size_t calls_ = 0;
};

TEST_F(TableRepairTest, WhateverIsLostTheTableWorksAndItsIndexAgrees) {
  expire_by("until");
  enable_stream();
  write_all("paid");
  must("DeleteItem", "{'TableName':'orders','Key':{" + key(0) + "}}");
  recoveries_.note_moment();
  const PartitionKeys torn = PartitionKeys::of(table(), 2);
  const std::set<Bytes> cuts{Recoveries::everything().from,
                             Recoveries::everything().to,
                             stream_keys().from,
                             table_records().from,
                             table_records().to,
                             torn.mark(),
                             stream_prefix(table(), 2) + kBoundsRow,
                             PartitionKeys::of(table(), 5).prefix};
  Findings all;
  recoveries_.for_each_loss(cuts, [&] {
    all.merge(repair());
    EXPECT_EQ(repair(), Findings());
    if (!store_.values.contains(table_record_key("orders"))) return;
    EXPECT_EQ(scan("orders", ",'IndexName':'states'"), scan("orders"));
    const std::size_t records = table().has_stream() ? read_stream() : 0;
    write_all("sent");
    EXPECT_EQ(scan("orders").size(), std::size_t{kItems});
    EXPECT_EQ(scan("orders", ",'IndexName':'states'"), scan("orders"));
    if (table().has_stream()) {
      EXPECT_EQ(read_stream(), records + kItems);
    }
  });
  for (const char* const finding :
       {"index_corrected orders states", "partition_lost orders", "record_restored orders",
        "settings_restored orders", "stream_restored orders"}) {
    EXPECT_TRUE(all.contains(finding)) << finding;
  }
}

TEST_F(TableRepairTest, BeforeTheRepairAReadIsRefusedAtOnce) {
  expire_by("until");
  recoveries_.note_moment();
  recoveries_.lose(catalogue_keys(), first_);
  const std::string item = "{" + key(0) + "}";
  const std::pair<std::string, std::string> requests[] = {
      {"GetItem", "{'TableName':'orders','Key':" + item + "}"},
      {"Scan", "{'TableName':'orders'}"},
      {"BatchWriteItem", "{'RequestItems':{'orders':[{'PutRequest':{'Item':" + item + "}}]}}"}};
  for (const auto& [operation, request] : requests) {
    EXPECT_NE(ask(operation, request).find("waits for the repair"), std::string::npos) << operation;
  }
}

TEST_F(TableRepairTest, ALostCatalogueCostsNoItemAndNoSetting) {
  expire_by("until");
  recoveries_.note_moment();
  const auto items = scan("orders");
  for (const std::size_t moment : {std::size_t{0}, first_}) {
    recoveries_.lose(catalogue_keys(), moment);
    EXPECT_EQ(repair(),
              Findings{moment == 0 ? "record_restored orders" : "settings_restored orders"});
    EXPECT_EQ(scan("orders"), items);
    EXPECT_EQ(table().ttl_attribute, "until");
  }
}

TEST_F(TableRepairTest, ATableWhoseNameWasTakenMeanwhileGetsAnother) {
  const auto items = scan("orders");
  recoveries_.lose(catalogue_keys(), 0);
  create_simple("orders");
  EXPECT_EQ(repair(), Findings{"renamed orders orders-recovered-1"});
  EXPECT_EQ(scan("orders").size(), 0u);
  EXPECT_EQ(scan("orders-recovered-1"), items);
}

TEST_F(TableRepairTest, ATableThatWasCreatedAgainKeepsItsName) {
  must("DeleteTable", "{'TableName':'orders'}");
  create_simple("orders");
  write_all("new");
  recoveries_.note_moment();
  const auto items = scan("orders");
  recoveries_.lose(catalogue_keys(), first_);
  EXPECT_EQ(repair(), Findings{"record_restored orders"});
  EXPECT_EQ(scan("orders"), items);
}

TEST_F(TableRepairTest, ADeletionThatTheCatalogueKnowsOfStands) {
  const kv::KeyRange partition = PartitionKeys::of(table(), 0).all_but_streams();
  store_.values.clear();  // The table was deleted and collected.
  recoveries_.note_moment();
  recoveries_.lose(partition, first_);
  EXPECT_EQ(repair(), Findings{"deleted_again orders"});
  EXPECT_TRUE(store_.values.empty());
}

TEST_F(TableRepairTest, ATableOfAnEarlierReleaseIsNamedAndKeptOrGetsItsCopies) {
  const Table old = table();
  for (std::uint32_t i = 0; i < old.partitions; ++i) store_.values.erase(record_copy_key(old, i));
  const std::size_t without_copies = recoveries_.note_moment();
  recoveries_.lose(catalogue_keys(), 0);
  const std::size_t rows = store_.values.size();
  EXPECT_EQ(repair(), Findings{"record_lost " + to_hex(old.id.substr(0, kTableIdOctets))});
  EXPECT_EQ(store_.values.size(), rows);

  recoveries_.lose(Recoveries::everything(), without_copies);
  EXPECT_EQ(repair(), Findings());
  recoveries_.note_moment();
  recoveries_.lose(catalogue_keys(), 0);
  EXPECT_EQ(repair(), Findings{"record_restored orders"});
}

TEST_F(TableRepairTest, AnItemThatChangesDuringTheRepairKeepsItsEntry) {
  write_all("paid");
  recoveries_.note_moment();
  recoveries_.lose(PartitionKeys::of(table(), 3).entries(), first_);
  bool has_written = false;
  store_.before_execute = [&] {
    if (!std::exchange(has_written, true)) write_all("open");
  };
  repair();
  EXPECT_TRUE(has_written);
  EXPECT_EQ(scan("orders", ",'IndexName':'states'"), scan("orders"));
}

}  // namespace
}  // namespace keelson::api::dynamodb
