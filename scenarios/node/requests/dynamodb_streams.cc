// Reads streams, also those that are closed, trimmed or gone, and with iterators of any age.
#include "scenarios/node/requests/dynamodb.h"

namespace keelson::scenarios::requests {

namespace {

constexpr std::int64_t kIteratorLife = 900;
constexpr const char* kTrimmed = "400 TrimmedDataAccessException";

Request stream_request(Text action, Members members) {
  return {.service = Service::streams, .action = std::string(action), .body = object(members)};
}

Stream* open_stream(Prediction& must, const std::string& arn) {
  Stream& stream = must.account.streams[arn];
  if (must.refuse_unless_allowed("dynamodb:" + must.request.action, arn)) return nullptr;
  return must.refuse_if(stream.closed <= must.account.now - kDay, kNotFound) ? nullptr : &stream;
}

std::size_t count_trimmed(const Stream& stream, std::int64_t now) {
  std::size_t count = 0;
  while (count < stream.records.size() && stream.records[count].written <= now - kDay) ++count;
  return count;
}

bool describe_stream(Client& client, const std::string& arn) {
  const std::string limit = client.dice().maybe(2, "1|8");
  return client.read(
      stream_request("DescribeStream", {{"StreamArn", quote(arn)}, {"Limit", limit}}),
      [&](Prediction& must) {
        const Stream* const stream = open_stream(must, arn);
        if (stream == nullptr) return;
        const bool is_open = stream->closed == INT64_MAX;
        const std::string range = object({{"StartingSequenceNumber", kAnyJson},
                                          {"EndingSequenceNumber", when(!is_open, kAnyJson)}});
        const Texts shards(limit == "1" ? 1 : stream->shards,
                           object({{"ShardId", kAnyJson}, {"SequenceNumberRange", range}}));
        const Texts steps = entries_of(replaced(arn, "/", "|"));
        const std::string description =
            object({{"StreamArn", quote(arn)},
                    {"TableName", quote(steps[1])},
                    {"StreamLabel", quote(steps.back())},
                    {"StreamStatus", quote(is_open ? "ENABLED" : "DISABLED")},
                    {"StreamViewType", quote(stream->view)},
                    {"CreationRequestDateTime", kAnyJson},
                    {"KeySchema", json_of_schema(stream->keys)},
                    {"Shards", array(shards)},
                    {"LastEvaluatedShardId", when(shards.size() < stream->shards, kAnyJson)}});
        must.body = object({{"StreamDescription", description}});
      });
}

void get_iterator(Client& client) {
  Dice& dice = client.dice();
  Texts arns;
  for (const auto& [arn, stream] : client.account().streams) arns.push_back(arn);
  const std::string arn = dice.among(arns);
  // The part `streams` reads several shards, and knows the order of a batch from the logs.
  if (arn.empty() || !describe_stream(client, arn) || client.account().streams[arn].shards > 1)
    return;
  const std::vector<Record>& records = client.account().streams[arn].records;
  const std::size_t index = dice.below(std::min<std::size_t>(records.size(), 8) + 1);
  const std::string number = index < records.size() ? records[index].number : "";
  const std::string type = dice.one_of(number.empty() ? "TRIM_HORIZON|TRIM_HORIZON|LATEST"
                                                      : "AT_SEQUENCE_NUMBER|AFTER_SEQUENCE_NUMBER");
  const Request request = stream_request(
      "GetShardIterator", {{"StreamArn", quote(arn)},
                           {"ShardId", quote(client.seen("/StreamDescription/Shards/0/ShardId"))},
                           {"ShardIteratorType", quote(type)},
                           {"SequenceNumber", text_if_any(number)}});
  client.read(request, [&](Prediction& must) {
    const Stream* const stream = open_stream(must, arn);
    if (stream == nullptr) return;
    Iterator iterator{must.id("/ShardIterator"), arn, {}, must.account.now};
    if (type == "LATEST") iterator.position = stream->records.size();
    if (!number.empty()) iterator.position = index + (type.starts_with("AFTER") ? 1 : 0);
    if (must.refuse_if(
            iterator.position.value_or(SIZE_MAX) < count_trimmed(*stream, must.account.now),
            kTrimmed))
      return;
    must.account.iterators.push_back(iterator);
    must.body = object({{"ShardIterator", kAnyJson}});
  });
}

void predict_records(Prediction& must, const Iterator& iterator, std::size_t limit) {
  const std::int64_t now = must.account.now;
  Stream* const stream = open_stream(must, iterator.stream);
  if (stream == nullptr ||
      must.refuse_if(now >= iterator.issued + kIteratorLife, "400 ExpiredIteratorException"))
    return;
  std::size_t next = iterator.position.value_or(count_trimmed(*stream, now));
  if (must.refuse_if(next < count_trimmed(*stream, now), kTrimmed)) return;
  Texts records;
  for (; next < stream->records.size() && records.size() < limit; ++next) {
    Record& record = stream->records[next];
    record.number =
        either(record.number, must.chosen(concat({"/Records/", decimal(std::ssize(records)),
                                                  "/dynamodb/SequenceNumber"})));
    must.demand(next == 0 || stream->records[next - 1].number < record.number,
                "the next record should be there, with a greater number");
    records.push_back(record.has_known_place ? replaced(record.json, "@", record.number)
                                             : kAnyJson);
  }
  const bool goes_on = stream->closed == INT64_MAX || !records.empty();
  if (goes_on)
    must.account.iterators.push_back({must.id("/NextShardIterator"), iterator.stream, next, now});
  must.body = object({{"Records", array(records)}, {"NextShardIterator", when(goes_on, kAnyJson)}});
}

void get_records(Client& client) {
  const std::vector<Iterator>& known = client.account().iterators;
  if (known.empty()) return;
  const Iterator iterator =
      client.dice().one_in(4) ? known[client.dice().below(known.size())] : known.back();
  const std::int64_t limit = client.dice().number("1|3|10");
  client.read(stream_request("GetRecords",
                             {{"ShardIterator", quote(iterator.text)}, {"Limit", decimal(limit)}}),
              [&](Prediction& must) { predict_records(must, iterator, limit); });
}

constexpr Operation kStreamOperations[] = {{get_iterator, 6, Operation::kCalm},
                                           {get_records, 12, Operation::kCalm}};

}  // namespace

Operations stream_operations() {
  return kStreamOperations;
}

}  // namespace keelson::scenarios::requests
