// Creates, changes, lists and deletes queues, and redrives their dead letters.
#include "core/sqs/store/counted_pages.h"
#include "scenarios/node/requests/sqs.h"

namespace keelson::scenarios::requests {

namespace {

constexpr const char* kInvalidAttribute = "400 InvalidAttributeValue";

Fields draw_queue_attributes(Client& client, const std::string& name) {
  Dice& dice = client.dice();
  const std::size_t rarity = is_fifo(name) ? 3 : 40;
  const std::string ending = when(is_fifo(name) != dice.one_in(10), ".fifo");
  Fields attributes;
  set(attributes,
      {{"VisibilityTimeout", dice.maybe(3, "0|600|1000")},
       {"DelaySeconds", dice.maybe(4, "0|0|0|600")},
       {"MaximumMessageSize", dice.maybe(4, "1024|2048")},
       {"ContentBasedDeduplication",
        dice.maybe(rarity, is_fifo(name) ? "true|true|false" : "true")},
       {"DeduplicationScope",
        dice.maybe(rarity, is_fifo(name) ? "queue|messageGroup" : "messageGroup")},
       {"FifoThroughputLimit", when(is_fifo(name), dice.maybe(6, "perQueue|perMessageGroupId"))}});
  // A receive that fails may have moved dead letters.
  if (client.is_calm() && name.starts_with(client.name("a")) && dice.one_in(2)) {
    const std::string target =
        concat({kQueueArn, client.name(dice.one_in(10) ? "a" : "b"), ending});
    attributes["RedrivePolicy"] =
        when(!dice.one_in(8), object({{"deadLetterTargetArn", quote(target)},
                                      {"maxReceiveCount", name.ends_with("a") ? "1" : "2"}}));
  }
  if (const std::string permission = dice.maybe(8, "allowAll|denyAll|byQueue|byQueue");
      !permission.empty()) {
    const std::string source = quote(concat({kQueueArn, client.name(dice.one_of("a|c")), ending}));
    attributes["RedriveAllowPolicy"] =
        object({{"redrivePermission", quote(permission)},
                {"sourceQueueArns", when(permission == "byQueue", array({source}))}});
  }
  return attributes;
}

Fields default_attributes(const std::string& name) {
  Fields attributes;
  set(attributes, {{"DelaySeconds", "0"},
                   {"MaximumMessageSize", "1048576"},
                   {"MessageRetentionPeriod", "345600"},
                   {"ReceiveMessageWaitTimeSeconds", "0"},
                   {"SqsManagedSseEnabled", "false"},
                   {"VisibilityTimeout", "30"},
                   {"QueueArn", kQueueArn + name},
                   {"CreatedTimestamp", kAny},
                   {"LastModifiedTimestamp", kAny}});
  if (is_fifo(name))
    set(attributes, {{"FifoQueue", "true"},
                     {"ContentBasedDeduplication", "false"},
                     {"DeduplicationScope", "queue"},
                     {"FifoThroughputLimit", "perQueue"}});
  return attributes;
}

Fields changed_attributes(Prediction& must, const std::string& name, const Fields& old,
                          const Fields& changes) {
  Fields all = with_changes(old, changes);
  must.refuse_if(!is_fifo(name) && (all.contains("ContentBasedDeduplication") ||
                                    all.contains("DeduplicationScope")),
                 "400 InvalidAttributeName");
  must.refuse_if(get(all, "FifoThroughputLimit") == "perMessageGroupId" &&
                     get(all, "DeduplicationScope") != "messageGroup",
                 kInvalidAttribute);
  return all;
}

bool refuses_redrive(Prediction& must, const std::string& name, const Fields& changes) {
  const std::string target = dead_letter_queue_of(changes);
  if (target.empty()) return must.is_refused();
  const Queue* const queue = find(must.account.queues, target);
  const Fields allowed =
      leaves_of(queue == nullptr ? "" : get(queue->attributes, "RedriveAllowPolicy"));
  const bool is_allowed = is_among(get(allowed, "/redrivePermission"), "|allowAll") ||
                          get(allowed, "/sourceQueueArns/0") == kQueueArn + name;
  return must.refuse_if(
      queue == nullptr || target == name || is_fifo(target) != is_fifo(name) || !is_allowed,
      kInvalidValue);
}

// The host is that of the node which was asked.
std::string url_at(Prediction& must, Text path, Text name) {
  const std::string url = must.has_answer() ? must.chosen(path) : "";
  const std::string pattern = concat({"http://n*/", kAccountId, "/", name});
  return quote(is_like(url, pattern) ? url : pattern);
}

void create_drawn_queue(Client& client, const std::string& name) {
  Fields attributes = draw_queue_attributes(client, name);
  // A longer retention could bring back messages that no sweep has removed yet, so it stays.
  set(attributes, {{"FifoQueue", when(is_fifo(name), "true")},
                   {"MessageRetentionPeriod", client.dice().maybe(3, "1000")}});
  create_queue(client, name, attributes, client.dice().one_in(3) ? client.dice().tags() : Fields());
}

void create_queue_again(Client& client) {
  create_drawn_queue(client, draw_name(client));
}

void set_attributes(Client& client, const std::string& name, const Fields& changes,
                    const Policy& policy) {
  if (changes.empty()) return;
  client.write(
      sqs_request("SetQueueAttributes", name, fields({{"Attributes", texts_if_any(changes)}})),
      [&](Prediction& must) {
        Queue* const queue = open_queue(must, name);
        if (queue == nullptr || must.refuse_if(policy.is_refused, kInvalidAttribute)) return;
        const Fields all = changed_attributes(must, name, queue->attributes, changes);
        if (refuses_redrive(must, name, changes)) return;
        queue->attributes = all;
        if (changes.contains("Policy")) queue->policy = policy;
      });
}

void set_queue_attributes(Client& client) {
  const std::string name = draw_queue(client);
  set_attributes(client, name, draw_queue_attributes(client, name), {});
}

void set_queue_policy(Client& client) {
  const std::string name = draw_queue(client);
  const Policy policy = client.dice().one_in(3)
                            ? Policy()
                            : draw_policy(client.dice(), "sqs", name, true, client.aims());
  set_attributes(client, name, {{"Policy", policy.text}}, policy);
}

void count_messages(Client& client) {
  get_queue_attributes(client, draw_queue(client));
}

void delete_queue(Client& client) {
  const std::string name = draw_queue(client);
  client.write(sqs_request("DeleteQueue", name), [&](Prediction& must) {
    if (open_queue(must, name) != nullptr) must.account.queues.erase(name);
  });
}

void purge_queue(Client& client) {
  const std::string name = draw_queue(client);
  // The clocks of a storm may be wrong by more than the minute between two purges.
  const Queue* const known = find(client.account().queues, name);
  if (!client.is_calm() && known != nullptr && known->purged != 0) return;
  client.write(sqs_request("PurgeQueue", name), [&](Prediction& must) {
    Queue* const queue = open_queue(must, name);
    if (queue == nullptr ||
        must.refuse_if(queue->purged == must.account.now, "403 PurgeQueueInProgress"))
      return;
    queue->purged = must.account.now;
    queue->messages.clear();
    queue->recent.clear();
  });
}

void tag_queue(Client& client) {
  const std::string name = draw_queue(client);
  const Fields tags = client.dice().tags();
  const Fields members =
      fields({{"Tags", texts_if_any(tags)}, {"TagKeys", when(tags.empty(), R"(["pet"])")}});
  client.write(sqs_request(tags.empty() ? "UntagQueue" : "TagQueue", name, members),
               [&](Prediction& must) {
                 if (Queue* const queue = open_queue(must, name)) change_tags(queue->tags, tags);
               });
  client.read(sqs_request("ListQueueTags", name), [&](Prediction& must) {
    if (const Queue* const queue = open_queue(must, name))
      must.body = object({{"Tags", texts_if_any(queue->tags)}});
  });
}

void get_queue_url(Client& client) {
  const std::string name = draw_name(client);
  client.read(sqs_request("GetQueueUrl", "", fields({{"QueueName", quote(name)}})),
              [&](Prediction& must) {
                if (open_queue(must, name) != nullptr)
                  must.body = object({{"QueueUrl", url_at(must, "/QueueUrl", name)}});
              });
}

void list_queues(Client& client) {
  const std::string target = client.dice().one_in(3) ? draw_queue(client) : "";
  const std::string prefix = when(target.empty(), client.name(client.dice().maybe(3, "a|b")));
  const std::string limit = client.dice().maybe(2, "1|2");
  const std::string member = target.empty() ? "QueueUrls" : "queueUrls";
  std::string token;
  std::size_t listed = 0;
  do {
    const std::size_t end = listed + std::stoul(either(limit, "9"));
    const Request request =
        sqs_request(target.empty() ? "ListQueues" : "ListDeadLetterSourceQueues", target,
                    fields({{"QueueNamePrefix", text_if_any(prefix)},
                            {"MaxResults", limit},
                            {"NextToken", text_if_any(token)}}));
    const bool is_listed = client.read(request, [&](Prediction& must) {
      if (target.empty() ? must.refuse_unless_allowed("sqs:ListQueues", kQueueArn)
                         : open_queue(must, target) == nullptr)
        return;
      Texts urls;
      std::size_t count = 0;
      for (const auto& [name, queue] : must.account.queues) {
        const bool matches = target.empty() ? name.starts_with(prefix)
                                            : dead_letter_queue_of(queue.attributes) == target;
        if (matches && ++count > listed && count <= end)
          urls.push_back(url_at(must, concat({"/", member, "/", decimal(std::ssize(urls))}), name));
      }
      must.body =
          object({{member, array_if_any(urls)}, {"NextToken", when(count > end, kAnyJson)}});
    });
    listed = end;
    token = when(is_listed, client.seen("/NextToken"));
  } while (!token.empty());
}

// Returns the queue that gets the messages.
std::string predict_redrive(Prediction& must, const std::string& source,
                            const std::string& destination) {
  constexpr Text kMissing = "404 ResourceNotFoundException";
  Account& account = must.account;
  if (must.refuse_if(must.caller.kind == Caller::Kind::anonymous,
                     "403 MissingAuthenticationTokenException"))
    return "";
  Queue* const queue = open_queue(must, source, "", kMissing);
  if (queue == nullptr) return "";
  std::string origin;
  for (const auto& [name, other] : account.queues)
    origin += when(dead_letter_queue_of(other.attributes) == source, name);
  if (must.refuse_if(origin.empty(), kInvalidValue)) return "";
  std::string target = either(destination, origin);
  open_queue(must, target, "SendMessage", kMissing);
  open_queue(must, source, "ReceiveMessage");
  open_queue(must, source, "DeleteMessage");
  if (must.refuse_if(target == source || is_fifo(target) != is_fifo(source), kInvalidValue))
    return "";
  must.body = object({{"TaskHandle", kAnyJson}});
  return target;
}

std::int64_t move_visible(Account& account, const std::string& source, const std::string& target) {
  Queue* const queue = find(account.queues, source);
  std::int64_t moved = 0;
  for (Message& message : std::exchange(queue->messages, {})) {
    if (message.visible > account.now) {
      queue->messages.push_back(message);
      continue;
    }
    message.receives = 0;
    message.sent = account.now;
    message.system.erase("DeadLetterQueueSourceArn");
    move_message(account, target, message);
    ++moved;
  }
  return moved;
}

// It is open whether a redrive takes a message that becomes visible after its start.
void overtake_redrive(Client& client, const std::string& source) {
  client.overtake_job("requests: a write overtook a redrive", 2, [&](const Request& request) {
    const Fields members = leaves_of(request.body);
    const bool hides = request.action == "ReceiveMessage" &&
                       either(get(members, "/VisibilityTimeout"), "0") != "0";
    return (hides || is_among(request.action, "DeleteMessage|DeleteMessageBatch|PurgeQueue")) &&
           request.body.find(source + '"') != Bytes::npos;
  });
}

void redrive(Client& client) {
  Dice& dice = client.dice();
  const std::string ending = dice.maybe(2, ".fifo");
  const std::string source = client.name("b" + ending);
  std::string destination = dice.one_in(5) ? draw_name(client) : "";
  if (const Queue* const known = find(client.account().queues, source)) {
    for (const Message& each : known->messages) {
      if (!each.system.contains("DeadLetterQueueSourceArn"))
        destination = either(destination, client.name("a" + ending));
    }
  }
  const Fields task =
      fields({{"SourceArn", quote(kQueueArn + source)},
              {"DestinationArn", when(!destination.empty(), quote(kQueueArn + destination))},
              {"MaxNumberOfMessagesPerSecond", dice.maybe(2, "500")}});
  std::string target;
  client.hold_jobs();
  if (!client.write(sqs_request("StartMessageMoveTask", "", task),
                    [&](Prediction& must) { target = predict_redrive(must, source, destination); }))
    return;
  Account& account = client.account();
  const auto is_visible = [&](const Message& each) { return each.visible <= account.now; };
  const std::int64_t visible = std::ranges::count_if(account.queues[source].messages, is_visible);
  if (visible > 0) overtake_redrive(client, source);
  const std::int64_t moved = move_visible(account, source, target);
  client.wait_for_jobs();
  client.read(
      sqs_request("ListMessageMoveTasks", "", fields({{"SourceArn", get(task, "SourceArn")}})),
      [&](Prediction& must) {
        Fields result = task;
        set(result, {{"Status", quote("COMPLETED")},
                     {"ApproximateNumberOfMessagesMoved", decimal(moved)},
                     {"ApproximateNumberOfMessagesToMove", decimal(visible)},
                     {"StartedTimestamp", kAnyJson}});
        if (open_queue(must, source) != nullptr)
          must.body = object({{"Results", array({object_of(result)})}});
      });
}

constexpr Operation kQueueOperations[] = {
    {create_queue_again, 3},
    {set_queue_attributes, 12},
    {set_queue_policy, 7, Operation::kKeys | Operation::kSetsPolicy},
    {count_messages, 14},
    {delete_queue, 2},
    {purge_queue, 2},
    {tag_queue, 1},
    {get_queue_url, 1},
    {list_queues, 2},
    {redrive, 3, Operation::kStartsJob}};

}  // namespace

std::string draw_name(Client& client) {
  return client.name(client.dice().one_of("a|a|a.fifo|a.fifo|b|b.fifo"));
}

std::string draw_queue(Client& client) {
  std::string name = draw_name(client);
  if (!client.account().queues.contains(name) && !client.dice().one_in(4))
    create_drawn_queue(client, name);
  return name;
}

void create_queue(Client& client, const std::string& name, const Fields& attributes,
                  const Fields& tags) {
  const Fields members = fields({{"QueueName", quote(name)},
                                 {"Attributes", texts_if_any(attributes)},
                                 {"tags", texts_if_any(tags)}});
  client.write(sqs_request("CreateQueue", "", members), [&](Prediction& must) {
    if (must.refuse_if(must.caller.kind == Caller::Kind::anonymous,
                       "403 MissingAuthenticationTokenException"))
      return;
    Queue queue;
    queue.attributes = changed_attributes(must, name, default_attributes(name), attributes);
    if (must.account.queues.contains(name)) {
      const Queue* const old = open_queue(must, name);
      if (old == nullptr || must.refuse_if(changed_attributes(must, name, old->attributes,
                                                              attributes) != old->attributes,
                                           "400 QueueNameExists"))
        return;
    } else {
      if (!tags.empty()) must.refuse_unless_allowed("sqs:TagQueue", kQueueArn + name);
      if (must.refuse_unless_allowed("sqs:CreateQueue", kQueueArn + name) ||
          refuses_redrive(must, name, attributes))
        return;
      queue.serial = ++must.account.last_serial;
      queue.tags = tags;
      must.account.queues[name] = queue;
    }
    must.body = object({{"QueueUrl", url_at(must, "/QueueUrl", name)}});
  });
}

void get_queue_attributes(Client& client, const std::string& name) {
  const std::string asked =
      client.dice().one_of("All|All|All|All|ApproximateNumberOfMessagesNotVisible|RedrivePolicy");
  const Request request =
      sqs_request("GetQueueAttributes", name, fields({{"AttributeNames", array({quote(asked)})}}));
  const auto predict = [&](Prediction& must, bool knows_counts) {
    const Queue* const queue = open_queue(must, name);
    if (queue == nullptr) return;
    std::map<std::string, std::int64_t> counts;
    for (const Message& each : queue->messages) {
      if (!has_expired(*queue, each, must.account.now))
        ++counts[each.visible <= must.account.now ? ""
                 : each.receives > 0              ? "NotVisible"
                                                  : "Delayed"];
    }
    Fields all = queue->attributes;
    for (const std::string& state : entries_of("|NotVisible|Delayed")) {
      all["ApproximateNumberOfMessages" + state] =
          knows_counts ? decimal(counts[state]) : std::string(kAny);
    }
    must.body = object(
        {{"Attributes", texts_if_any(asked == "All" ? all : fields({{asked, get(all, asked)}}))}});
  };
  // The middle of a long queue is counted from a cache. All other attributes must be right at once.
  const Queue* const known = find(client.account().queues, name);
  const bool is_long = known != nullptr && known->messages.size() > api::sqs::kCountedAtOnce();
  if (!client.read(request, [&](Prediction& must) { predict(must, !is_long); }) || !is_long) return;
  client.read_lagging(
      request, [&](Prediction& must) { predict(must, true); }, std::chrono::seconds(11));
}

Operations queue_operations() {
  return kQueueOperations;
}

}  // namespace keelson::scenarios::requests
