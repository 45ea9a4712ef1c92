// Queue's record in the store. Tested by tests/core/sqs/queues_test.cc.
#include <boost/json.hpp>

#include "core/digest/checksums.h"
#include "core/http/json.h"
#include "core/sqs/store/queue.h"
#include "core/sqs/wire/members.h"

namespace keelson::api::sqs {

namespace {

namespace json = boost::json;

constexpr std::int64_t kRecordVersion = 1;

json::object record_of_map(const Attributes& map) {
  json::object record;
  for (const auto& [name, value] : map) record.emplace(name, value);
  return record;
}

Outcome<Attributes> map_of_record(const Members& record, std::string_view name) {
  TRY(const auto map, record.text_map(name));
  return Attributes(map.begin(), map.end());
}

Outcome<Queue> read_record(const json::value& parsed) {
  TRY(const Members record, Members::of(parsed, "The record"));
  TRY(const auto version, record.integer("RecordVersion"));
  if (version != kRecordVersion) return internal_failure("another version");
  Queue queue;
  TRY(queue.name, record.required_text("QueueName"));
  TRY(const std::string id, record.required_text("QueueId"));
  TRY(const std::string content, record.required_text("Content"));
  queue.id = base64_decode(id).value_or("");
  queue.content = base64_decode(content).value_or("");
  if (queue.id.size() != 16 || queue.content.size() != 8) return internal_failure("no ids");
  TRY(const auto created, record.integer("Created"));
  TRY(const auto modified, record.integer("Modified"));
  TRY(const auto purged, record.integer("Purged"));
  queue.created_ms = created.value_or(0);
  queue.modified_ms = modified.value_or(0);
  queue.purged_ms = purged.value_or(0);
  TRY(queue.attributes, map_of_record(record, "Attributes"));
  TRY(queue.tags, map_of_record(record, "Tags"));
  queue.enforces_policy = record.has("EnforcesPolicy");
  return queue;
}

}  // namespace

Bytes Queue::encode() const {
  json::object record{{"RecordVersion", kRecordVersion},
                      {"QueueName", name},
                      {"QueueId", base64_encode(id)},
                      {"Content", base64_encode(content)},
                      {"Created", created_ms},
                      {"Modified", modified_ms},
                      {"Purged", purged_ms},
                      {"Attributes", record_of_map(attributes)},
                      {"Tags", record_of_map(tags)}};
  if (enforces_policy) record["EnforcesPolicy"] = true;
  return json::serialize(record);
}

Result<Queue> Queue::decode(BytesView record, std::uint64_t version) {
  TRY(const json::value parsed, parse_json(record));
  auto queue = read_record(parsed);
  if (!queue) return Error{ErrorCode::corrupt, "a queue's record: " + queue.error().message};
  queue->version = version;
  return *std::move(queue);
}

}  // namespace keelson::api::sqs
