// Tested by tests/core/dynamodb/streams_test.cc.
#include "core/dynamodb/operations/streams.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <utility>

#include "core/base/number.h"
#include "core/dynamodb/operations/tables.h"
#include "core/dynamodb/store/stream_shard.h"
#include "core/dynamodb/store/table_definition.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/http/json.h"

namespace keelson::api::dynamodb {

namespace {

namespace json = boost::json;

constexpr std::int64_t kStreamsListedMax = 100;
constexpr std::int64_t kRecordsMax = 1000;
constexpr Duration kIteratorLife = std::chrono::minutes(15);

struct ShardIterator {
  StreamName stream;
  std::string shard;
  std::optional<SequenceNumber> after = {};
  kv::Timestamp issued = {};
};

std::string issue_iterator(const Context& context, const ShardIterator& iterator) {
  return json_quote(fmt::format("{}|{}|{}|{}", arn_of(iterator.stream, context.options.region),
                                iterator.shard, iterator.after ? iterator.after->to_string() : "",
                                context.store.now().value));
}

Outcome<ShardIterator> parse_iterator(const Members& request) {
  TRY(const std::string text, request.required_text("ShardIterator"));
  std::array<std::string_view, 3> parts;
  std::string_view rest = text;
  for (std::string_view& part : parts) {
    part = rest.substr(0, rest.find('|'));
    rest.remove_prefix(std::min(rest.size(), part.size() + 1));
  }
  const auto stream = parse_stream_arn(parts[0]);
  const auto after = SequenceNumber::parse(parts[2]);
  const auto issued = parse_number(rest);
  if (!stream || !issued || (!after && !parts[2].empty())) {
    return validation("Invalid ShardIterator: use one from GetShardIterator or GetRecords");
  }
  return ShardIterator{*stream, std::string(parts[1]), after, kv::Timestamp(*issued)};
}

// A restored cluster has another id. Its readers may have seen changes that the backup lacks, so
// their shard ids must stop working.
std::string shard_id(const Context& context, const Table& stream, std::uint32_t partition) {
  const std::uint64_t digest = hash64(context.cluster.id, hash64(stream.id));
  return fmt::format("shardId-{:020}-{:06x}{:02x}", stream.stream->created_ms, digest >> 40,
                     partition);
}

Outcome<StreamShard> find_shard(const Context& context, const Table& stream,
                                const std::string& id) {
  for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
    if (shard_id(context, stream, partition) != id) continue;
    return StreamShard(context.store, stream, partition);
  }
  return resource_not_found("Shard: " + id);
}

Outcome<std::size_t> page_limit(const Members& request, std::int64_t most) {
  TRY(const auto limit, request.integer("Limit"));
  if (!limit || (*limit >= 1 && *limit <= most)) {
    return static_cast<std::size_t>(limit.value_or(most));
  }
  return broken_constraint(std::to_string(*limit), "Limit",
                           fmt::format("Member must have value between 1 and {}", most));
}

json::object summary_of(const Context& context, const StreamName& name) {
  return {{"StreamArn", arn_of(name, context.options.region)},
          {"TableName", name.table},
          {"StreamLabel", name.label}};
}

// Shards never split, so the only filter, CHILD_SHARDS, matches no shard.
Outcome<bool> has_shard_filter(const Members& request) {
  TRY(const auto filter, request.object("ShardFilter"));
  if (!filter) return false;
  TRY(filter->required_text("Type"));
  TRY(filter->choice("Type", {"CHILD_SHARDS"}, ""));
  TRY(filter->required_text("ShardId"));
  return true;
}

// Returns the number after which an iterator AT or AFTER `number` reads.
Outcome<std::optional<SequenceNumber>> position_at(const Table& stream,
                                                   const StreamShard::Bounds& bounds,
                                                   const std::string& text, bool is_inclusive) {
  constexpr std::uint32_t kLastPosition = 9999;
  const SequenceNumber first{stream.stream->begin};
  const SequenceNumber last = stream.has_stream() ? bounds.last : SequenceNumber{stream.version};
  std::optional<SequenceNumber> number = SequenceNumber::parse(text);
  if (!number || *number < first || *number > last) {
    return validation("Invalid SequenceNumber: " + text + " is not in the range of this shard");
  }
  if (is_inclusive && *number == first) return std::optional<SequenceNumber>();
  if (is_inclusive) {
    number = number->position > 0 ? SequenceNumber{number->version, number->position - 1}
                                  : SequenceNumber{number->version - 1, kLastPosition};
  }
  if (*number < bounds.trimmed) return trimmed_data();
  return number;
}

}  // namespace

Outcome<StreamName> stream_of_arn(const Members& request) {
  TRY(const std::string arn, request.required_text("StreamArn"));
  return parse_stream_arn(arn);
}

Outcome<StreamName> stream_of_iterator(const Members& request) {
  TRY(ShardIterator iterator, parse_iterator(request));
  return std::move(iterator.stream);
}

Answer list_streams(const Context& context, const Call& call) {
  TRY(const std::size_t limit, page_limit(call.request, kStreamsListedMax));
  TRY(const auto start, call.request.text("ExclusiveStartStreamArn"));
  std::string table;
  if (call.request.has("TableName")) {
    TRY(table, table_name_of(call.request));
  }
  kv::KeyRange range = stream_keys(table);
  if (start) {
    TRY(const StreamName name, parse_stream_arn(*start));
    range.from = std::max(range.from, stream_key(name.table, name.label) + '\0');
  }
  kv::ScanReply reply;
  if (range.from < range.to) {
    TRY(reply, context.store.scan({.from = range.from, .to = range.to, .rows_limit = limit + 1},
                                  call.deadline));
  }
  if (reply.rows.empty() && !table.empty() && !start) TRY(context.store.read(table, call.deadline));
  json::array streams;
  for (std::size_t i = 0; i < std::min(limit, reply.rows.size()); ++i) {
    TRY(const Table stream, decode_stream(reply.rows[i].value));
    streams.push_back(summary_of(context, stream_name_of(stream)));
  }
  json::object answer;
  if (reply.rows.size() > limit) answer["LastEvaluatedStreamArn"] = streams.back().at("StreamArn");
  answer["Streams"] = std::move(streams);
  return json::serialize(answer);
}

Answer describe_stream(const Context& context, const Call& call) {
  TRY(const StreamName name, stream_of_arn(call.request));
  TRY(const std::size_t limit, page_limit(call.request, kStreamsListedMax));
  TRY(const auto start, call.request.text("ExclusiveStartShardId"));
  TRY(const bool is_filtered, has_shard_filter(call.request));
  TRY(const Table stream, read_stream(context, name, call.deadline));
  json::object description = summary_of(context, name);
  description["StreamStatus"] = stream.has_stream() ? "ENABLED" : "DISABLED";
  description["StreamViewType"] = name_of(stream.stream->view);
  description["CreationRequestDateTime"] = stream.stream->created_ms / 1000;
  description["KeySchema"] = to_json(stream.key);
  json::object range{{"StartingSequenceNumber", SequenceNumber{stream.stream->begin}.to_string()}};
  if (!stream.has_stream()) {
    range["EndingSequenceNumber"] = SequenceNumber{stream.version}.to_string();
  }
  json::array shards;
  for (std::uint32_t partition = 0; partition < stream.partitions && !is_filtered; ++partition) {
    const std::string id = shard_id(context, stream, partition);
    if (start && id <= *start) continue;
    if (shards.size() == limit) {
      description["LastEvaluatedShardId"] = shards.back().at("ShardId");
      break;
    }
    shards.push_back(json::object{{"ShardId", id}, {"SequenceNumberRange", range}});
  }
  description["Shards"] = std::move(shards);
  return json::serialize(json::object{{"StreamDescription", std::move(description)}});
}

Answer get_shard_iterator(const Context& context, const Call& call) {
  ShardIterator iterator;
  TRY(iterator.stream, stream_of_arn(call.request));
  TRY(iterator.shard, call.request.required_text("ShardId"));
  TRY(const std::string type, call.request.required_text("ShardIteratorType"));
  TRY(call.request.choice("ShardIteratorType",
                          {"TRIM_HORIZON", "LATEST", "AT_SEQUENCE_NUMBER", "AFTER_SEQUENCE_NUMBER"},
                          ""));
  TRY(const auto number, call.request.text("SequenceNumber"));
  if (number.has_value() != type.ends_with("_NUMBER")) {
    return validation(fmt::format("A SequenceNumber {} with ShardIteratorType {}",
                                  number ? "must not be given" : "is required", type));
  }
  TRY(const Table stream, read_stream(context, iterator.stream, call.deadline));
  TRY(StreamShard shard, find_shard(context, stream, iterator.shard));
  if (type == "LATEST") TRY(shard.number_changes(call.deadline));
  TRY(const StreamShard::Bounds bounds, shard.read_bounds(call.deadline));
  if (type == "LATEST") iterator.after = bounds.last;
  if (number) {
    TRY(iterator.after, position_at(stream, bounds, *number, type == "AT_SEQUENCE_NUMBER"));
  }
  return R"({"ShardIterator":)" + issue_iterator(context, iterator) + "}";
}

Answer get_records(const Context& context, const Call& call) {
  TRY(ShardIterator iterator, parse_iterator(call.request));
  TRY(const std::size_t limit, page_limit(call.request, kRecordsMax));
  // The stream is read before its records: if it is closed now, no record can follow them.
  TRY(const Table stream, read_stream(context, iterator.stream, call.deadline));
  TRY(StreamShard shard, find_shard(context, stream, iterator.shard));
  if (iterator.issued < context.store.now() - kIteratorLife) {
    return Refusal{ErrorType::expired_iterator,
                   "The shard iterator has expired: it is valid for 15 minutes. Ask "
                   "GetShardIterator for one AFTER_SEQUENCE_NUMBER of the last record."};
  }
  TRY(shard.number_changes(call.deadline));
  TRY(const StreamShard::Page page, shard.read(iterator.after, limit, call.deadline));
  std::string answer = R"({"Records":[)";
  for (const StreamRecord& record : page.records) {
    if (&record != &page.records.front()) answer += ',';
    const auto appended = append_json(answer, record, stream.stream->view, context.options.region);
    if (!appended) return internal_error(appended.error().message);
  }
  for (const SequenceNumber& number : page.lost) {
    answer += &number == &page.lost.front() ? R"(],"LostKeys":[)" : ",";
    answer += R"({"SequenceNumber":)" + json_quote(number.to_string()) + "}";
  }
  // Some clients drop records that come with the end of a shard, so the end comes alone.
  if (!stream.has_stream() && page.records.empty() && page.lost.empty()) return answer + "]}";
  iterator.after = page.end;
  return answer + R"(],"NextShardIterator":)" + issue_iterator(context, iterator) + "}";
}

}  // namespace keelson::api::dynamodb
