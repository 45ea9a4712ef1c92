// One recovery has lost the record of a table, and a later one the marks that kept its items.
#include "core/dynamodb/jobs/table_repair.h"
#include "core/dynamodb/store/table_keys.h"
#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

class LostMarksTest : public DynamoDbFixture {};

TEST_F(LostMarksTest, ItemsStayIfAGapHasTakenTheirMark) {
  create_simple("orders");
  ASSERT_EQ(ask("PutItem", "{'TableName':'orders','Item':{'p':{'S':'a kept item'}}}"), "{}");
  const kv::VersionedValue record = store_.values.at(table_record_key("orders"));
  const Table table = *Table::decode(record.value, record.version);
  store_.values.erase(table_record_key("orders"));
  std::vector<Bytes> marks;
  for (std::uint32_t number = 0; number < table.partitions; ++number) {
    marks.push_back(PartitionKeys::of(table, number).mark());
    store_.values.erase(marks.back());
    store_.values.erase(record_copy_key(table, number));
  }
  const auto kept = store_.values;

  std::vector<std::string> findings;
  const auto report = [&](const Damage& damage, std::string_view, std::string_view) {
    findings.emplace_back(damage.code);
    return Result<void>();
  };
  const auto has_mark = [&](const kv::KeyRange& range) {
    return std::ranges::any_of(marks, [&](const Bytes& mark) { return range.contains(mark); });
  };
  RepairPass pass({.store = store_,
                   .random = chance_,
                   .shards = {{{"\1", ""}, /*is_in_doubt=*/true}},
                   .next_step = [] { return Result<Deadline>(Deadline::never()); },
                   .report = report,
                   .has_gaps = has_mark});
  ASSERT_TRUE(repair_tables(pass));
  EXPECT_EQ(findings, std::vector<std::string>{"record_lost"});
  for (const auto& [key, value] : kept) EXPECT_TRUE(store_.values.contains(key));
}

}  // namespace
}  // namespace keelson::api::dynamodb
