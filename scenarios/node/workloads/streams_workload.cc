#include "scenarios/node/workloads/streams_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "core/base/number.h"
#include "core/dynamodb/store/table_keys.h"

namespace keelson::scenarios {

namespace {

constexpr const char* kStreamedTables[] = {"steady", "switched"};
constexpr const char* kPartitionKeys[] = {"north", "south"};
constexpr std::size_t kStreamedItems = 12;  // Two tables, two partition keys, three sort keys.
constexpr std::size_t kWholePage = 1000;
constexpr Duration kRound = std::chrono::milliseconds(100);
constexpr std::int64_t kLeapMs = 13LL * 3600 * 1000;

const char* table_of_item(std::size_t item) {
  return kStreamedTables[item / 6];
}

std::string key_attributes(std::size_t item) {
  return fmt::format(R"("p":{{"S":"{}"}},"s":{{"S":"{}"}})", kPartitionKeys[item / 3 % 2],
                     item % 3);
}

struct DrawnAction {
  std::string kind;  // "Put", "Update" or "Delete".
  std::string body;
};

// Puts have few values, so some of them change nothing.
DrawnAction draw_change(sim::ChoiceStream& chance, std::size_t item, std::size_t position) {
  const std::size_t kind = chance.choose(6);
  const std::string begin = fmt::format(R"({{"TableName":"{}","{}":{{{})", table_of_item(item),
                                        kind < 3 ? "Item" : "Key", key_attributes(item));
  if (kind < 3) {
    return {"Put", fmt::format(R"({},"v":{{"N":"{}"}},"action":{{"S":"{:02}"}}}}}})", begin, kind,
                               position)};
  }
  if (kind == 3) return {"Delete", begin + "}}"};
  return {"Update",
          fmt::format(R"({}}},"UpdateExpression":"SET #a = :a ADD v :v",)"
                      R"("ExpressionAttributeNames":{{"#a":"action"}},)"
                      R"("ExpressionAttributeValues":{{":a":{{"S":"{:02}"}},":v":{{"N":"1"}}}}}})",
                      begin, position)};
}

std::string stream_specification(std::string_view view) {
  return fmt::format(R"("StreamSpecification":{{"StreamEnabled":true,"StreamViewType":"{}"}})",
                     view);
}

std::uint32_t partition_of_item(std::size_t item) {
  namespace dynamodb = api::dynamodb;
  const dynamodb::Table table{.name = {}, .id = {}, .partitions = dynamodb::kPartitions};
  const dynamodb::RowSpace rows{table};
  return rows.partition_of(
      rows.place_of(dynamodb::AttributeValue::string(kPartitionKeys[item / 3 % 2])));
}

}  // namespace

StreamsWorkload::StreamsWorkload(sim::World& world, Report& report, const ItemLog& log,
                                 std::vector<sim::Machine*> nodes)
    : DynamoDbWorkload(world,
                       {.clients = 5, .interval = std::chrono::milliseconds(10), .may_race = false},
                       report),
      log_(log),
      nodes_(std::move(nodes)),
      clocks_leap_(world.choices().stream("streams/knobs").chance(350'000)) {}

bool StreamsWorkload::set_up(Client& client) {
  for (const char* const table : kStreamedTables) {
    const AwsJsonAnswer created =
        ask(client, "CreateTable",
            fmt::format(R"({{"TableName":"{}","BillingMode":"PAY_PER_REQUEST",{},"KeySchema":[)"
                        R"({{"AttributeName":"p","KeyType":"HASH"}},)"
                        R"({{"AttributeName":"s","KeyType":"RANGE"}}],"AttributeDefinitions":[)"
                        R"({{"AttributeName":"p","AttributeType":"S"}},)"
                        R"({{"AttributeName":"s","AttributeType":"S"}}]}})",
                        table, stream_specification("NEW_AND_OLD_IMAGES")));
    if (!created.is_done() && created.error != "ResourceInUseException") return false;
  }
  const AwsJsonAnswer told = ask(client, "UpdateTimeToLive",
                                 R"({"TableName":"steady","TimeToLiveSpecification":)"
                                 R"({"AttributeName":"ends","Enabled":true}})");
  return told.outcome == Outcome::ok && discover_shards(client);
}

// Numbering has narrow races. So clients act together, in rounds that each have one busy shard, and
// a writer reads that shard through another node as soon as its write is acknowledged.
void StreamsWorkload::work(Client& client) {
  const Duration elapsed = world_.now() - sim::TrueTime();
  const auto round = static_cast<std::size_t>(elapsed / kRound);
  const Duration jitter = std::chrono::microseconds(client.chance.choose(8000));
  client.env.scheduler.sleep_for(kRound - elapsed % kRound + jitter);
  const std::size_t item = (3 * round + client.chance.choose(3)) % kStreamedItems;
  const std::size_t kind = client.chance.choose(100);
  if (kind < 35) {
    write(client, item);
  } else if (kind < 70) {
    transact(client, item);
  } else if (kind < 74) {
    switch_stream(client);
  } else if (kind < 77 && clocks_leap_ && !is_stopping_ && !nodes_.empty()) {
    for (const auto& machine : world_.machines()) machine->clock().step_wall(kLeapMs);
  }
  for (std::size_t moves = 1 + client.chance.choose(2); moves > 0; --moves)
    client.protocol.move_on();
  follow(client, kind < 90 ? newest_shard_of(item) : client.chance.choose(shards_.size()));
}

// --- writers ---

void StreamsWorkload::write(Client& client, std::size_t item) {
  if (!client.chance.chance(150'000)) {
    const DrawnAction action = draw_change(client.chance, item, 0);
    return send_write(client, action.kind + "Item", action.body);
  }
  const std::int64_t yesterday = client.env.clock.wall_ms() / 1000 - 86'400;
  send_write(client, "BatchWriteItem",
             fmt::format(R"({{"RequestItems":{{"steady":[{{"DeleteRequest":{{"Key":{{{}}}}}}},)"
                         R"({{"PutRequest":{{"Item":{{"p":{{"S":"north"}},"s":{{"S":"lease"}},)"
                         R"("ends":{{"N":"{}"}}}}}}}}]}}}})",
                         key_attributes(item), yesterday));
}

void StreamsWorkload::transact(Client& client, std::size_t item) {
  const std::size_t count = 2 + client.chance.choose(2);
  std::string actions;
  for (std::size_t position = 0; position < count; ++position) {
    if (position > 0) item = (item + 1 + client.chance.choose(5)) % kStreamedItems;
    const DrawnAction action = draw_change(client.chance, item, position);
    actions += fmt::format(R"({}{{"{}":{}}})", position == 0 ? "" : ",", action.kind, action.body);
  }
  send_write(client, "TransactWriteItems", fmt::format(R"({{"TransactItems":[{}]}})", actions));
}

void StreamsWorkload::send_write(Client& client, std::string_view operation,
                                 const std::string& body) {
  client.chance.begin_item();
  const AwsJsonAnswer told = ask(client, operation, body);
  if (!told.error.empty()) fail("dynamodb protocol", told.error, told.body);
}

void StreamsWorkload::switch_stream(Client& client) {
  const AwsJsonAnswer told =
      ask(client, "UpdateTable",
          R"({"TableName":"switched","StreamSpecification":{"StreamEnabled":false}})");
  if (told.error != "ValidationException") return;  // This error says that the stream was off.
  const std::string_view view = api::dynamodb::kStreamViews[client.chance.choose(4)];
  const AwsJsonAnswer enabled =
      ask(client, "UpdateTable",
          fmt::format(R"({{"TableName":"switched",{}}})", stream_specification(view)));
  if (enabled.is_done() && discover_shards(client))
    report_.reached("streams: one was enabled again");
}

// --- readers ---

bool StreamsWorkload::discover_shards(Client& client) {
  const auto listed = ask_streams(client, "ListStreams", "{}");
  if (!listed || !listed->error.empty()) return false;
  const boost::json::value list = boost::json::parse(listed->body);
  for (const auto& stream : list.at("Streams").as_array()) {
    // Other clients have streams, too.
    const std::string_view table = stream.at("TableName").as_string();
    if (table != kStreamedTables[0] && table != kStreamedTables[1]) continue;
    const std::string arn(stream.at("StreamArn").as_string());
    const auto is_known = [&] { return std::ranges::count(shards_, arn, &Shard::arn) > 0; };
    if (is_known()) continue;
    const auto told =
        ask_streams(client, "DescribeStream", fmt::format(R"({{"StreamArn":"{}"}})", arn));
    if (!told || !told->error.empty()) return false;
    if (is_known()) continue;  // Another client was faster.
    const auto shards = boost::json::parse(told->body).at_pointer("/StreamDescription/Shards");
    for (std::uint32_t partition = 0; partition < shards.as_array().size(); ++partition) {
      // Readers follow only the shards that can have records.
      if (partition != partition_of_item(0) && partition != partition_of_item(3)) continue;
      shards_.push_back({std::string(stream.at("TableName").as_string()), arn,
                         std::string(shards.at(partition).at("ShardId").as_string()), partition});
    }
  }
  return true;
}

std::size_t StreamsWorkload::newest_shard_of(std::size_t item) const {
  const auto found = std::find_if(shards_.rbegin(), shards_.rend(), [&](const Shard& shard) {
    return shard.table == table_of_item(item) && shard.partition == partition_of_item(item);
  });
  CHECK(found != shards_.rend());
  return static_cast<std::size_t>(shards_.rend() - found) - 1;
}

void StreamsWorkload::follow(Client& client, std::size_t shard) {
  constexpr const char* kTypes[] = {"TRIM_HORIZON", "LATEST", "AT_SEQUENCE_NUMBER",
                                    "AFTER_SEQUENCE_NUMBER"};
  Cursor& cursor = cursors_[{client.number, shard}];
  if (cursor.iterator.empty() || client.chance.chance(300'000)) {
    const char* const type = kTypes[client.chance.choose(cursor.last_number.empty() ? 2 : 4)];
    if (!open(client, shard, cursor, type) || cursor.iterator.empty()) return;
  }
  const bool is_short = client.chance.chance(250'000);
  read(client, shard, cursor, is_short ? 1 + client.chance.choose(3) : kWholePage);
}

bool StreamsWorkload::open(Client& client, std::size_t shard, Cursor& cursor,
                           const std::string& type) {
  const std::string number = type.ends_with("NUMBER") ? cursor.last_number : "";
  boost::json::object request{{"StreamArn", shards_[shard].arn},
                              {"ShardId", shards_[shard].id},
                              {"ShardIteratorType", type}};
  if (!number.empty()) request["SequenceNumber"] = number;
  const auto told = ask_streams(client, "GetShardIterator", boost::json::serialize(request));
  if (!told) return false;
  cursor.reading = shards_[shard].readings.size();
  shards_[shard].readings.push_back({type, number, *told});
  cursor.iterator.clear();
  if (!told->error.empty()) return true;
  cursor.iterator = boost::json::parse(told->body).at("ShardIterator").as_string();
  if (!number.empty()) report_.reached("streams: a reader resumed from its last number");
  return true;
}

bool StreamsWorkload::read(Client& client, std::size_t shard, Cursor& cursor, std::size_t limit) {
  auto told =
      ask_streams(client, "GetRecords",
                  fmt::format(R"({{"ShardIterator":"{}","Limit":{}}})", cursor.iterator, limit));
  if (!told) return false;
  told->limit = limit;
  shards_[shard].readings[cursor.reading].pages.push_back(*told);
  cursor.iterator.clear();
  if (!told->error.empty()) return true;
  const boost::json::value page = boost::json::parse(told->body);
  for (const auto& record : page.at("Records").as_array()) {
    cursor.last_number = record.at_pointer("/dynamodb/SequenceNumber").as_string();
    report_.count("stream records read");
    if (!cursor.last_number.ends_with("00")) report_.reached("streams: a transaction was read");
    if (record.as_object().contains("userIdentity")) report_.reached("streams: an expiry was read");
  }
  if (const auto* const next = page.as_object().if_contains("NextShardIterator")) {
    cursor.iterator = next->as_string();
  } else {
    report_.reached("streams: a closed shard was read to its end");
  }
  return true;
}

std::optional<StreamAnswer> StreamsWorkload::ask_streams(Client& client, std::string_view operation,
                                                         const std::string& body) {
  client.chance.begin_item();
  const std::uint64_t called = log_.moment();
  AwsJsonAnswer told = ask(client, fmt::format("DynamoDBStreams_20120810.{}", operation), body);
  if (told.outcome != Outcome::ok) return std::nullopt;
  if (told.error == "ExpiredIteratorException") report_.reached("streams: an iterator expired");
  if (told.error == "TrimmedDataAccessException") {
    report_.reached("streams: a reader was told of trimmed records");
  }
  return StreamAnswer{.called = called,
                      .returned = log_.moment(),
                      .time = log_.time(),
                      .error = std::move(told.error),
                      .body = std::move(told.body)};
}

bool StreamsWorkload::look_at_all(Client& client) {
  // A transaction can have ended for its record and still lock its item in another group. The logs
  // show that change only once a reader has met the lock.
  for (const char* const table : kStreamedTables) {
    const std::string scan = fmt::format(R"({{"TableName":"{}","ConsistentRead":true}})", table);
    if (!ask(client, "Scan", scan).is_done()) return false;
  }
  if (!discover_shards(client)) return false;
  for (std::size_t shard = 0; shard < shards_.size(); ++shard) {
    if (shards_[shard].is_drained) continue;
    Cursor cursor;
    if (!open(client, shard, cursor, "TRIM_HORIZON")) return false;
    if (!cursor.iterator.empty() && !read(client, shard, cursor, kWholePage)) return false;
    const auto& pages = shards_[shard].readings[cursor.reading].pages;
    if (!pages.empty() && pages[0].error == "ExpiredIteratorException") return false;
    shards_[shard].is_drained = true;
  }
  return true;
}

void StreamsWorkload::check() {
  for (const Shard& shard : shards_) {
    // A shard's id has the time of its stream: "shardId-<20 digits>-…".
    const auto created_ms = parse_number<std::int64_t>(shard.id.substr(8, 20));
    const TrueShard truth = log_.shard(shard.table, created_ms.value_or(0), shard.partition);
    report_.count("stream changes committed", truth.changes.size());
    const auto checked = check_shard(truth, shard.readings);
    if (checked) continue;
    fail("streams", checked.error().kind,
         fmt::format("{}, shard {}: {}", shard.arn, shard.partition, checked.error().message));
  }
}

}  // namespace keelson::scenarios
