// Tested by tests/core/dynamodb/streams_test.cc.
#include "core/dynamodb/store/stream_catalogue.h"

#include <algorithm>
#include <utility>

#include "core/aws/characters.h"
#include "core/date/dates.h"
#include "core/dynamodb/store/stream_shard.h"
#include "core/dynamodb/store/table_definition.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/http/date.h"

namespace keelson::api::dynamodb {

namespace {

constexpr Duration kStreamRetention = std::chrono::hours(24);
constexpr std::string_view kStreamInArn = "/stream/";

Bytes catalogue_key(const Table& table) {
  return stream_key(table.name, stream_name_of(table).label);
}

Outcome<void> open_stream(const Context& context, Stream::View view, Table& table,
                          std::vector<kv::Mutation>& mutations, Deadline deadline) {
  const std::int64_t previous_ms = table.stream ? table.stream->created_ms : 0;
  table.stream = {.view = view,
                  .created_ms = std::max(date::to_show(context.clock), previous_ms + 1)};
  // A deleted table of the same name may have left a stream with this label.
  for (;; ++table.stream->created_ms) {
    TRY(const auto found, context.store.get({catalogue_key(table)}, deadline));
    if (!found[0]) break;
  }
  table.stream->begin = context.store.now().value;
  mutations.push_back(catalogue_row(table));
  for (std::uint32_t partition = 0; partition < table.partitions; ++partition) {
    mutations.push_back(StreamShard(context.store, table, partition).creation());
  }
  return {};
}

}  // namespace

Outcome<StreamName> parse_stream_arn(std::string_view arn) {
  const std::size_t at = arn.find(kStreamInArn, arn.find('/') + 1);
  if (arn.starts_with("arn:") && at != std::string_view::npos) {
    const auto table = parse_table_name(arn.substr(0, at));
    const std::string_view label = arn.substr(at + kStreamInArn.size());
    if (table && !label.empty() && has_only_letters_digits_and("-:.", label)) {
      return StreamName{*table, std::string(label)};
    }
  }
  return validation("Invalid StreamArn: " + std::string(arn) +
                    ". Expected arn:aws:dynamodb:REGION:ACCOUNT:table/NAME/stream/LABEL");
}

std::string arn_of(const StreamName& stream, std::string_view region) {
  return table_arn(stream.table, region) + std::string(kStreamInArn) + stream.label;
}

StreamName stream_name_of(const Table& table) {
  std::string label = iso_date(table.stream->created_ms);
  label.pop_back();  // Labels have no "Z".
  return {table.name, std::move(label)};
}

Outcome<void> apply_stream_specification(const Context& context, const Call& call, Table& table,
                                         std::vector<kv::Mutation>& mutations) {
  TRY(const auto specification, call.request.object("StreamSpecification"));
  if (!specification) return {};
  TRY(const std::optional<Stream::View> view, parse_stream_view(*specification));
  if (!specification->has("StreamEnabled")) {
    if (!view) return {};
    return broken_constraint("null", "streamSpecification.streamEnabled",
                             "Member must not be null");
  }
  TRY(const bool is_enabled, specification->flag("StreamEnabled"));
  if (is_enabled) {
    if (!view) return invalid_values("StreamViewType is required when StreamEnabled is true");
    if (!table.has_stream()) return open_stream(context, *view, table, mutations, call.deadline);
    return validation("Table already has an enabled stream: TableName: " + table.name);
  }
  const bool is_new_table = table.version == 0;
  if (is_new_table) return {};
  if (!table.has_stream()) {
    return validation("Table has no stream to disable: TableName: " + table.name);
  }
  mutations.push_back(close_stream(table));
  return {};
}

kv::Mutation catalogue_row(Table table) {
  table.tags.clear();  // Every GetRecords reads this row.
  return {catalogue_key(table), table.encode()};
}

kv::Mutation close_stream(Table& table) {
  CHECK(table.has_stream());
  table.stream->is_enabled = false;
  return catalogue_row(table);
}

Outcome<Table> read_stream(const Context& context, const StreamName& name, Deadline deadline) {
  TRY(const auto found, context.store.get({stream_key(name.table, name.label)}, deadline));
  if (!found[0]) return resource_not_found("Stream: " + arn_of(name, context.options.region));
  return decode_stream(*found[0]);
}

Outcome<Table> decode_stream(const kv::VersionedValue& row) {
  auto table = Table::decode(row.value, row.version);
  if (!table) return internal_error(table.error().message);
  if (!table->stream) return internal_error("The catalogue row of a stream is damaged");
  return *std::move(table);
}

namespace {

// Returns the time before which records have expired. Without the ages, none has.
kv::Timestamp horizon_of(const Context& context, const Table& stream, Deadline deadline) {
  const kv::Timestamp now = context.store.now();
  if ((now - kStreamRetention).value <= stream.stream->begin) return now - kStreamRetention;
  const auto ages = context.store.ages(kv::ms_of(now), deadline);
  return ages ? ages->horizon(kStreamRetention) : kv::Timestamp();
}

}  // namespace

Outcome<void> tend_stream(const Context& context, const Table& stream, Duration step_time) {
  const kv::Timestamp horizon = horizon_of(context, stream, Deadline::in(context.clock, step_time));
  kv::Batch removal{.conditions = {version_is(catalogue_key(stream), stream.version)},
                    .mutations = {{catalogue_key(stream), std::nullopt}}};
  Outcome<void> result;
  for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
    StreamShard shard(context.store, stream, partition);
    const Deadline deadline = Deadline::in(context.clock, step_time);
    Outcome<void> tended = shard.number_changes(deadline);
    if (tended) tended = shard.trim(horizon, deadline);
    // The other shards may be in groups that work.
    if (!tended) result = std::move(tended);
    removal.mutations.push_back(shard.removal());
  }
  if (!result || stream.has_stream() || stream.version >= horizon.value) return result;
  TRY(context.store.execute(std::move(removal), Deadline::in(context.clock, step_time)));
  return {};
}

}  // namespace keelson::api::dynamodb
