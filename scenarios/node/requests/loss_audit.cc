// Tested by tests/scenarios/node/requests/requests_test.cc.
#include "scenarios/node/requests/loss_audit.h"

#include <algorithm>
#include <set>

#include "scenarios/node/clients/json_text.h"
#include "scenarios/node/requests/dynamodb.h"
#include "scenarios/node/requests/sqs.h"

namespace keelson::scenarios::requests {

namespace {

// Returns the paths of the XML elements with this name, each of which has `child`.
Texts paths_in(const Fields& leaves, const std::string& path, Text child) {
  Texts paths;
  while (leaves.contains(concat({nth(path, std::ssize(paths)), "/", child})))
    paths.push_back(nth(path, std::ssize(paths)));
  return paths;
}

class LossAudit {
 public:
  LossAudit(tours::TourClient& sender, const Account& earlier, const Account& later)
      : sender_(sender), earlier_(earlier), later_(later) {}

  std::string run() {
    const Fields buckets = leaves_of(s3("GET", ""));
    for (const std::string& path : paths_in(buckets, "/Buckets/Bucket", "Name"))
      check_bucket(get(buckets, path + "/Name"));
    check_kept_objects();

    check_kept_items();
    const JsonText tables = dynamodb("ListTables", {});
    for (const std::string& name : tables.elements("/TableNames")) check_table(tables.json(name));
    const JsonText all = streams("ListStreams", {});
    for (const std::string& each : all.elements("/Streams"))
      read_stream(all.json(each + "/StreamArn"));

    const Texts queues = open_queues();
    check_kept_messages();
    for (const std::string& name : queues) check_queue(name);
    return objection_;
  }

 private:
  void demand(bool holds, const std::string& what) {
    if (!holds && objection_.empty()) objection_ = concat({what, ": ", sender_.last_exchange()});
  }
  // After an objection all bodies are empty, which ends every loop.
  std::string ask(const Request& request) {
    if (!objection_.empty()) return "";
    const tours::Answer answer = sender_.send(request);
    demand(answer.kind == tours::Answer::Kind::final && answer.status < 300, "it should succeed");
    return answer.body;
  }
  std::string s3(Text method, Text path, Members parameters = {}, Text body = "") {
    Request request{
        .method = std::string(method), .path = concat({"/", path}), .body = Bytes(body)};
    add(request.parameters, parameters);
    return ask(request);
  }
  JsonText dynamodb(Text action, Members members) {
    return JsonText(ask(dynamodb_request(action, object(members))));
  }
  JsonText streams(Text action, Members members) {
    return JsonText(
        ask({.service = Service::streams, .action = std::string(action), .body = object(members)}));
  }
  JsonText sqs(Text action, const std::string& queue, Members members) {
    return JsonText(ask(sqs_request(action, queue, fields(members))));
  }

  // --- S3 ---

  static const std::vector<Version>* versions_in(const Account& account, const std::string& bucket,
                                                 const std::string& key) {
    const Bucket* const found = find(account.buckets, bucket);
    return found == nullptr ? nullptr : find(found->objects, key);
  }

  // The rule of one moment may expire an object by its tags of the other.
  void check_kept_objects() {
    for (const auto& [name, bucket] : later_.buckets) {
      const Bucket* const before = find(earlier_.buckets, name);
      if (before == nullptr || !before->rules.empty() || !bucket.rules.empty()) continue;
      for (const auto& [key, versions] : bucket.objects) {
        const auto* const old = find(before->objects, key);
        if (old != nullptr &&
            std::ranges::equal(*old, versions, {}, &Version::serial, &Version::serial))
          check_kept_versions(name, key, versions);
      }
    }
  }

  void check_kept_versions(const std::string& bucket, const std::string& key,
                           const std::vector<Version>& versions) {
    const bool exists = !versions.empty() && !versions[0].is_marker;
    demand(get(latest_[bucket], key) == (exists ? versions[0].etag : ""),
           concat({"the unchanged key ", key, " should keep its latest version"}));
    for (const Version& each : versions) {
      if (each.is_marker) continue;
      demand(s3("GET", concat({bucket, "/", key}), {{"versionId", each.id}}) == each.body,
             "an object that did not change should keep its bytes");
    }
  }

  void check_version(const std::string& bucket, const Fields& page, const std::string& path) {
    const std::string key = get(page, path + "/Key");
    const std::string body =
        s3("GET", concat({bucket, "/", key}), {{"versionId", get(page, path + "/VersionId")}});
    const auto is_in = [&](const Account& account) {
      const auto* const versions = versions_in(account, bucket, key);
      return versions != nullptr && std::ranges::any_of(*versions, [&](const Version& each) {
               return each.body == body && each.etag == get(page, path + "/ETag");
             });
    };
    demand(is_in(earlier_) || is_in(later_), "a listed version should be one that was written");
  }

  // Returns the ETags of the latest versions, by their keys.
  Fields check_versions(const std::string& bucket) {
    Fields latest;
    Fields page;
    do {
      page = leaves_of(s3("GET", bucket,
                          {{"versions", "1"},
                           {"key-marker", get(page, "/NextKeyMarker")},
                           {"version-id-marker", get(page, "/NextVersionIdMarker")}}));
      for (const std::string& path : paths_in(page, "/Version", "Key")) {
        check_version(bucket, page, path);
        if (get(page, path + "/IsLatest") != "true") continue;
        demand(latest.emplace(get(page, path + "/Key"), get(page, path + "/ETag")).second,
               "a key should have one latest version");
      }
    } while (get(page, "/IsTruncated") == "true");
    return latest;
  }

  void check_bucket(const std::string& name) {
    s3("DELETE", name, {{"policy", "1"}});  // It may deny root.
    latest_[name] = check_versions(name);
    Fields listed;
    Fields page;
    do {
      page = leaves_of(
          s3("GET", name,
             {{"list-type", "2"}, {"continuation-token", get(page, "/NextContinuationToken")}}));
      for (const std::string& path : paths_in(page, "/Contents", "Key"))
        listed[get(page, path + "/Key")] = get(page, path + "/ETag");
    } while (get(page, "/IsTruncated") == "true");
    demand(listed == latest_[name], "the listing should have the latest versions");
    // A body like XML gets the checksum that a bucket with locks demands.
    s3("PUT", name + "/new", {}, "<new/>");
    demand(s3("GET", name + "/new") == "<new/>", "a new object should be read back");
  }

  // --- DynamoDB ---

  void check_kept_items() {
    for (const auto& [name, table] : later_.tables) {
      const Table* const before = find(earlier_.tables, name);
      if (before == nullptr || before->serial != table.serial) continue;
      for (const auto& [key, item] : table.items) {
        const Value* const old = find(before->items, key);
        if (old == nullptr) continue;
        const bool has_end = item[kEnds].exists() || (*old)[kEnds].exists();
        if (has_end && (table.expires_items || before->expires_items)) continue;
        const JsonText answer = dynamodb(
            "GetItem",
            {{"TableName", quote(name)}, {"Key", json_of_item(project(item, {{"k"}, {"r"}}))}});
        const Fields seen = leaves_of(answer.json("/Item"));
        demand(seen == leaves_of(json_of_item(item)) || seen == leaves_of(json_of_item(*old)),
               "an item should have its earlier value or its later one");
      }
    }
  }

  // Returns the items by their keys. All texts are JSON.
  Fields scan(const JsonText& table, Text index = "") {
    const bool has_sort_key = table.elements("/KeySchema").size() == 2;
    Fields items;
    std::string start;
    do {
      const JsonText page = dynamodb("Scan", {{"TableName", table.json("/TableName")},
                                              {"IndexName", index},
                                              {"ExclusiveStartKey", start}});
      for (const std::string& item : page.elements("/Items")) {
        const std::string key = object(
            {{"k", page.json(item + "/k")}, {"r", when(has_sort_key, page.json(item + "/r"))}});
        demand(items.emplace(key, page.json(item)).second, "a scan should give an item once");
      }
      start = page.json("/LastEvaluatedKey");
    } while (!start.empty());
    return items;
  }

  void check_index(const JsonText& table, const std::string& index, const Fields& items) {
    Fields types;
    for (const std::string& each : table.elements("/AttributeDefinitions"))
      types[table.text(each + "/AttributeName")] = table.text(each + "/AttributeType");
    Fields entries = scan(table, table.json(index + "/IndexName"));
    for (const auto& [key, item] : items) {
      const Fields whole = leaves_of(item);
      const bool belongs =
          std::ranges::all_of(table.elements(index + "/KeySchema"), [&](const std::string& each) {
            const std::string name = table.text(each + "/AttributeName");
            return !get(whole, concat({"/", name, "/", types[name]})).empty();
          });
      if (!belongs) continue;
      const auto entry = entries.extract(key);
      demand(entry && std::ranges::includes(whole, leaves_of(entry.mapped())),
             "the index should have the item " + item);
    }
    demand(entries.empty(), "each entry of the index should have its item");
  }

  void check_table(const std::string& name) {
    const JsonText table(dynamodb("DescribeTable", {{"TableName", name}}).json("/Table"));
    const auto check_indexes = [&](const Fields& items) {
      for (const char* const kind : {"/LocalSecondaryIndexes", "/GlobalSecondaryIndexes"}) {
        for (const std::string& index : table.elements(kind)) check_index(table, index, items);
      }
    };
    const Fields items = scan(table);
    check_indexes(items);
    for (const auto& [key, item] : items)
      dynamodb("DeleteItem", {{"TableName", name}, {"Key", key}});
    demand(scan(table).empty(), "the deleted items should be gone");
    check_indexes({});
  }

  void read_stream(const std::string& arn) {
    const JsonText stream = streams("DescribeStream", {{"StreamArn", arn}});
    for (const std::string& shard : stream.elements("/StreamDescription/Shards")) {
      std::string iterator =
          streams("GetShardIterator", {{"StreamArn", arn},
                                       {"ShardId", stream.json(shard + "/ShardId")},
                                       {"ShardIteratorType", quote("TRIM_HORIZON")}})
              .text("/ShardIterator");
      std::string last;
      while (!iterator.empty()) {
        const JsonText page = streams("GetRecords", {{"ShardIterator", quote(iterator)}});
        const Texts records = page.elements("/Records");
        for (const std::string& record : records) {
          const std::string number = page.text(record + "/dynamodb/SequenceNumber");
          demand(std::exchange(last, number) < number, "the numbers of a shard should grow");
        }
        iterator = when(!records.empty(), page.text("/NextShardIterator"));
      }
    }
  }

  // --- SQS ---

  // Returns the queues, and removes the settings that would keep a message from root.
  Texts open_queues() {
    Texts names;
    const JsonText listed = sqs("ListQueues", "", {});
    for (const std::string& each : listed.elements("/QueueUrls")) {
      const std::string url = listed.text(each);
      sqs("SetQueueAttributes", names.emplace_back(url.substr(url.rfind('/') + 1)),
          {{"Attributes", R"({"Policy":"","RedrivePolicy":"","DelaySeconds":"0"})"}});
    }
    return names;
  }

  std::int64_t count_messages(const std::string& queue, Text kinds) {
    const JsonText answer = sqs("GetQueueAttributes", queue, {{"AttributeNames", R"(["All"])"}});
    std::int64_t count = 0;
    for (const std::string& kind : entries_of(kinds))
      count += std::stoll(either(answer.text("/Attributes/ApproximateNumberOf" + kind), "0"));
    return count;
  }

  void check_kept_messages() {
    for (const auto& [name, queue] : later_.queues) {
      const Queue* const before = find(earlier_.queues, name);
      if (before == nullptr || before->serial != queue.serial) continue;
      std::int64_t kept = 0;
      for (const Message& each : queue.messages) {
        const auto old = std::ranges::find(before->messages, each.serial, &Message::serial);
        if (old == before->messages.end() || has_expired(queue, each, later_.now) ||
            has_expired(*before, each, later_.now))
          continue;
        ++kept;
        if (!is_fifo(name) && !each.id.empty() &&
            std::max(each.visible, old->visible) <= later_.now)
          due_[name].insert(each.id);
      }
      demand(count_messages(name, "Messages|MessagesNotVisible|MessagesDelayed") >= kept,
             concat({"the queue should keep ", decimal(kept), " messages"}));
    }
  }

  void check_queue(const std::string& name) {
    const std::string word = quote("after-the-loss");
    sqs("SendMessage", name,
        {{"MessageBody", word},
         {"MessageGroupId", word},
         {"MessageDeduplicationId", when(is_fifo(name), word)}});
    bool has_arrived = false;
    std::set<std::string> ids;
    while (true) {
      const JsonText answer =
          sqs("ReceiveMessage", name, {{"VisibilityTimeout", "600"}, {"WaitTimeSeconds", "0"}});
      if (answer.elements("/Messages").empty()) break;
      has_arrived |= answer.json("/Messages/0/Body") == word;
      demand(ids.insert(answer.text("/Messages/0/MessageId")).second,
             "a deleted message should not come again");
      sqs("DeleteMessage", name, {{"ReceiptHandle", answer.json("/Messages/0/ReceiptHandle")}});
    }
    demand(has_arrived, "a new message should arrive");
    demand(std::ranges::includes(ids, due_[name]), "a message of both moments should arrive");
    if (depends_on_sweep(earlier_, name) || depends_on_sweep(later_, name)) return;
    // A hidden message holds back those of its FIFO group.
    if (!is_fifo(name) || count_messages(name, "MessagesNotVisible|MessagesDelayed") == 0)
      demand(count_messages(name, "Messages") == 0, "every visible message should arrive");
  }

  tours::TourClient& sender_;
  const Account& earlier_;
  const Account& later_;
  std::map<std::string, Fields> latest_;  // check_versions() has given these, by bucket.
  std::map<std::string, std::set<std::string>> due_;  // Each queue must hand out these ids.
  std::string objection_;
};

}  // namespace

std::string audit_loss(tours::TourClient& sender, const Account& earlier, const Account& later) {
  return LossAudit(sender, earlier, later).run();
}

}  // namespace keelson::scenarios::requests
