// Tested by tests/core/s3/deletes_test.cc.
#include "core/s3/objects/deletes.h"

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "core/runtime/task_group.h"
#include "core/s3/access/judge.h"
#include "core/s3/objects/locks.h"
#include "core/s3/store/versions.h"
#include "core/s3/wire/checksum.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::s3 {

namespace {

constexpr std::size_t kKeysMax = 1000;
constexpr std::size_t kKeysAtOnce = 16;

struct Item {
  std::string key;
  std::string version;             // As it was asked for; "" if it was not.
  std::optional<VersionId> id;     // The same.
  std::optional<Refusal> refusal;  // Why it is not deleted.
  Removed removed = {};
};

struct Deletion {
  bool is_quiet = false;
  std::vector<Item> objects;
};

// So much is at stake that a damaged list is not believed.
Outcome<void> check_has_digest(const HttpHeaders& headers) {
  bool has_digest = headers.find("Content-MD5") != nullptr ||
                    checksum_of_header(headers.get("x-amz-trailer")).has_value();
  for (const auto& field : headers) {
    has_digest = has_digest || checksum_of_header(field.name).has_value();
  }
  if (has_digest) return {};
  return Refusal{error::invalid_request, "Missing required header for this request: Content-MD5"};
}

Outcome<Item> parse_object(const XmlElement& object) {
  Item asked{std::string(object.get("Key")), std::string(object.get("VersionId")), {}, {}};
  if (asked.key.empty()) return Refusal{error::malformed_xml};
  // Any other element, such as ETag, is a condition. To ignore it would delete too much.
  TRY(check_children(object, {"Key", "VersionId"}));
  if (const auto valid = check_key(asked.key); !valid) asked.refusal = valid.error();
  if (!asked.version.empty()) {
    asked.id = VersionId::parse(asked.version);
    if (!asked.id) asked.refusal = {error::no_such_version};
  }
  return asked;
}

Outcome<Deletion> parse_deletion(const Call& call) {
  TRY(const XmlElement root, parse_body(call, "Delete"));
  Deletion deletion;
  for (const XmlElement& element : root.children) {
    if (element.name == "Quiet") {
      deletion.is_quiet = equal_without_case(trim(element.text), "true");
    } else if (element.name == "Object") {
      TRY(Item asked, parse_object(element));
      deletion.objects.push_back(std::move(asked));
    }
  }
  if (deletion.objects.empty() || deletion.objects.size() > kKeysMax) {
    return Refusal{error::malformed_xml};
  }
  return deletion;
}

// Each key needs a right of its own.
Outcome<void> refuse_without_right(const Context& context, const Call& call, Deletion& deletion) {
  if (call.who == nullptr) return {};
  const std::string& bucket = call.request.bucket;
  TRY(const BucketRules rules, call.rules != nullptr
                                   ? Outcome<BucketRules>(*call.rules)
                                   : BucketRules::read(context, call.deadline(), {bucket, {}}));
  const bool depends_on_tags = rules.ask_for_tags(*call.who);
  for (Item& asked : deletion.objects) {
    if (asked.refusal) continue;
    BucketRules with_tags;
    if (depends_on_tags) {
      TRY(with_tags, BucketRules::read(context, call.deadline(), {bucket, asked.key, asked.id}));
    }
    const bool names_version = asked.id.has_value();
    for (Right& right : rights_to_delete(call.http, bucket, asked.key, names_version)) {
      if (names_version) right.version = asked.id->text();
      const auto allowed = (depends_on_tags ? with_tags : rules).check(*call.who, call, right);
      if (!allowed) asked.refusal = allowed.error();
    }
  }
  return {};
}

HttpResponse result_of(const Deletion& deletion) {
  XmlWriter xml("DeleteResult", kS3Namespace);
  for (const Item& asked : deletion.objects) {
    if (!asked.refusal && deletion.is_quiet) continue;
    xml.begin(asked.refusal ? "Error" : "Deleted");
    xml.add("Key", asked.key);
    if (!asked.version.empty()) xml.add("VersionId", asked.version);
    if (asked.removed.is_marker) {
      xml.add("DeleteMarker", "true");
      xml.add("DeleteMarkerVersionId", asked.removed.version->text());
    }
    if (asked.refusal) {
      const Refusal& refusal = *asked.refusal;
      xml.add("Code", refusal.error.code);
      xml.add("Message", refusal.message.empty() ? refusal.error.message : refusal.message);
    }
    xml.end();
  }
  return xml_answer(xml);
}

// Deletes all in one step. False, and nothing is deleted, if the bucket has versions or rules.
Outcome<bool> delete_at_once(const Context& context, const Call& call, const Deletion& deletion) {
  const std::string& bucket = call.request.bucket;
  std::set<Bytes> rows;  // A key may have been asked for twice.
  for (const Item& asked : deletion.objects) {
    const bool is_there = !asked.id || asked.id->write.empty();
    if (!asked.refusal && is_there) rows.insert(object_record_key(bucket, asked.key));
  }
  if (rows.empty()) {
    TRY(const FoundBucket found, context.store.find_bucket(bucket, call.deadline()));
    return !found.record.has_versions;
  }
  kv::Batch batch;
  batch.conditions.push_back(bucket_exists(bucket));
  batch.conditions.push_back(is_absent(versioning_record_key(bucket)));
  for (const Bytes& row : rows) batch.mutations.push_back({row, std::nullopt});
  TRY(const kv::BatchOutcome outcome, context.store.execute(std::move(batch), call.deadline()));
  if (!outcome.applied && outcome.failed_condition == 0) return Refusal{error::no_such_bucket};
  return outcome.applied;
}

// Each version is a step of its own. Some keys at a time; those of one key in the order that was
// asked for.
void delete_each(const Context& context, const Call& call, Deletion& deletion) {
  std::map<std::string_view, std::vector<Item*>> keys;
  for (Item& asked : deletion.objects) {
    if (!asked.refusal) keys[asked.key].push_back(&asked);
  }
  const RemovalOptions options{.bypasses_governance = bypasses_governance(call.http.headers),
                               .call = &call};
  const auto delete_next = [&] {
    while (!keys.empty()) {
      const auto next = keys.extract(keys.begin());
      for (Item* const asked : next.mapped()) {
        auto removed = remove_object(context, call.deadline(), call.request.bucket, asked->key,
                                     asked->id, options);
        if (removed) {
          asked->removed = *std::move(removed);
        } else {
          asked->refusal = removed.error();
        }
      }
    }
  };
  TaskGroup fibers(context.scheduler);
  for (std::size_t i = 0; i < kKeysAtOnce && i < keys.size(); ++i) {
    fibers.spawn("delete objects", delete_next);
  }
  (void)fibers.join(Deadline::never());  // Each step has a deadline of its own.
}

}  // namespace

Answer delete_objects(const Context& context, const Call& call) {
  const std::string& bucket = call.request.bucket;
  if (!is_valid_bucket_name(bucket)) return Refusal{error::invalid_bucket_name};
  TRY(check_has_digest(call.http.headers));
  TRY(Deletion deletion, parse_deletion(call));
  TRY(refuse_without_right(context, call, deletion));
  TRY(const bool is_done, delete_at_once(context, call, deletion));
  if (!is_done) delete_each(context, call, deletion);
  return result_of(deletion);
}

}  // namespace keelson::api::s3
