// Topics, their subscriptions, and what a publication delivers. The rules are those of
// docs/node/sns.md, docs/node/access.md and core/sns/README.md.
#include "core/digest/checksums.h"
#include "scenarios/node/requests/account.h"
#include "scenarios/node/requests/sqs.h"

namespace keelson::scenarios::requests {

// Draws the filter policies of SNS, and the values that they look at. A table says which values
// pass each rule, so no code here repeats the matching of the node.

// Each key has a list of JSON values. The keys are "x", "y" and, only in a body, "in.z".
using Content = Fields;

Content draw_content(Dice& dice, bool is_body);
std::string json_of_content(const Content& content, Text id);
std::map<std::string, Attribute> attributes_of(const Content& content);

Filter draw_filter(Dice& dice, bool may_nest);
bool passes(const Filter& filter, const Content& content);

namespace {

// Strings have single quotes here.
constexpr Text kContents =
    "'cat'|'cat'|'CAT'|'coat'|'c*t'|'dog'|'Äß'|'3'|'192.0.2.127'|"
    "'192.0.2.128'|'2001:db8::1'|3|3|1.5|-3e2|0|1.500004|1.500005";

// Each rule has the values that pass it. A "!" turns that list around, and "-" is a missing key.
constexpr Member kFilterRules[] = {{"'cat'", "'cat'"},
                                   {"'3'", "'3'"},
                                   {"3.0", "3"},
                                   {"-300", "-3e2"},
                                   {"true", "true"},
                                   {"null", "null"},
                                   {"{'prefix':'c'}", "'cat'|'coat'|'c*t'"},
                                   {"{'suffix':'at'}", "'cat'|'coat'"},
                                   {"{'equals-ignore-case':'Cat'}", "'cat'|'CAT'"},
                                   {"{'equals-ignore-case':'äß'}", "'Äß'"},
                                   {"{'wildcard':'c*t'}", "'cat'|'coat'|'c*t'"},
                                   {"{'wildcard':'*o*t'}", "'coat'"},
                                   {"{'wildcard':'ca*at'}", ""},
                                   {"{'wildcard':'d*'}", "'dog'"},
                                   {"{'wildcard':'c\\\\*t'}", "'c*t'"},
                                   {"{'anything-but':'cat'}", "!|-|'cat'"},
                                   {"{'anything-but':['cat','dog']}", "!|-|'cat'|'dog'"},
                                   {"{'anything-but':[3,0]}", "!|-|3|0"},
                                   {"{'anything-but':{'prefix':'c'}}", "!|-|'cat'|'coat'|'c*t'"},
                                   {"{'anything-but':{'suffix':'g'}}", "!|-|'dog'"},
                                   {"{'numeric':['=',1.5]}", "1.5|1.500004"},
                                   {"{'numeric':['>',0,'<=',1.5]}", "1.5|1.500004"},
                                   {"{'numeric':['<',0]}", "-3e2"},
                                   {"{'numeric':['>=',0,'<',3]}", "0|1.5|1.500004|1.500005"},
                                   {"{'numeric':['>',15e-1]}", "3|1.500005"},
                                   {"{'cidr':'192.0.2.0/25'}", "'192.0.2.127'"},
                                   {"{'cidr':'192.0.0.0/16'}", "'192.0.2.127'|'192.0.2.128'"},
                                   {"{'cidr':'2001:db8::/33'}", "'2001:db8::1'"},
                                   {"{'exists':true}", "!|-"},
                                   {"{'exists':false}", "-"}};

std::string json_of_values(const std::string& list) {
  const Texts values = entries_of(replaced(list, "'", "\""));
  return values.size() == 1 ? values[0] : array(values);
}

void set_key(Fields& members, Text key, Text json) {
  set(members, {{key.substr(0, 2), key == "in.z" ? object({{"z", json}}) : std::string(json)}});
}

void draw_key(Dice& dice, const std::string& key, Fields& members, Fields& passing) {
  Texts rules;
  for (std::size_t left = 1 + dice.below(3); left > 0; --left) {
    const auto& [rule, values] = kFilterRules[dice.below(std::size(kFilterRules))];
    rules.push_back(replaced(std::string(rule), "'", "\""));
    for (const std::string& value : entries_of(concat({kContents, "|true|null|-"})))
      passing[key] += when(is_among(value, values) != values.starts_with('!'), value + "|");
  }
  set_key(members, key, array(rules));
}

}  // namespace

Content draw_content(Dice& dice, bool is_body) {
  Content content;
  for (const std::string& key : entries_of(is_body ? "x|y|in.z" : "x|y")) {
    if (dice.one_in(4)) continue;
    content[key] = dice.one_of(kContents);
    while (dice.one_in(3)) content[key] += "|" + dice.one_of(concat({kContents, "|true|null"}));
  }
  return content;
}

std::string json_of_content(const Content& content, Text id) {
  Fields members = fields({{"id", quote(id)}});
  for (const auto& [key, values] : content) set_key(members, key, json_of_values(values));
  return object_of(members);
}

std::map<std::string, Attribute> attributes_of(const Content& content) {
  std::map<std::string, Attribute> attributes;
  for (const auto& [key, values] : content) {
    const std::string json = json_of_values(values);
    attributes[key] =
        json[0] == '[' ? Attribute{"String.Array", json}
                       : Attribute{json[0] == '"' ? "String" : "Number", replaced(values, "'", "")};
  }
  return attributes;
}

Filter draw_filter(Dice& dice, bool may_nest) {
  const Text keys = may_nest ? "y|in.z" : "y";
  Filter filter;
  Fields members;
  if (dice.one_in(4)) {
    Texts branches;
    for (const std::string& key : Texts{"x", dice.one_of(keys)}) {
      Fields branch;
      draw_key(dice, key, branch, filter.alternatives.emplace_back());
      branches.push_back(object_of(branch));
    }
    members["$or"] = array(branches);
  } else {
    draw_key(dice, dice.one_of(keys), members, filter.alternatives.emplace_back());
    if (dice.one_in(4)) draw_key(dice, "x", members, filter.alternatives[0]);
  }
  filter.text = object_of(members);
  return filter;
}

bool passes(const Filter& filter, const Content& content) {
  for (const Fields& alternative : filter.alternatives) {
    bool all_pass = true;
    for (const auto& [key, passing] : alternative) {
      bool one_passes = false;
      for (const std::string& value : entries_of(either(get(content, key), "-")))
        one_passes |= is_among(value, passing);
      all_pass &= one_passes;
    }
    if (all_pass) return true;
  }
  return filter.alternatives.empty();
}

namespace {

constexpr const char* kInvalidParameter = "400 InvalidParameter";

Request sns_request(Text action, Members parameters, const Fields& attributes = {}) {
  Request request{.service = Service::sns, .action = std::string(action)};
  add(request.parameters, parameters);
  std::int64_t count = 0;
  for (const auto& [name, value] : attributes) {
    const std::string entry = "Attributes.entry." + decimal(++count);
    add(request.parameters, {{entry + ".key", name}, {entry + ".value", value}});
  }
  return request;
}

void predict_result(Prediction& must, Text result = "") {
  const std::string& action = must.request.action;
  must.body = element(action + "Response",
                      elements({{action + "Result", result}, {"ResponseMetadata", kAny}}));
}

// The node chooses the order of the entries.
void predict_attributes(Prediction& must, Fields attributes) {
  std::string xml;
  for (std::int64_t i = 0; !attributes.empty(); ++i) {
    auto next = attributes.find(must.chosen(
        nth(concat({"/", must.request.action, "Result/Attributes/entry"}), i) + "/key"));
    if (next == attributes.end()) next = attributes.begin();
    xml += element("entry", element("key", next->first) +
                                element("value", replaced(next->second, "<", "&lt;")));
    attributes.erase(next);
  }
  predict_result(must, element("Attributes", xml));
}

// Returns null if the topic is missing, or the request must be refused.
Topic* open_topic(Prediction& must, const std::string& name, bool must_exist = true) {
  Topic* const topic = find(must.account.topics, name);
  const std::string action = "sns:" + replaced(must.request.action, "Batch", "");
  if (must.refuse_unless_allowed(action, kTopicArn + name,
                                 topic == nullptr ? Policy() : topic->policy))
    return nullptr;
  must.refuse_if(topic == nullptr && must_exist, "404 NotFound");
  return topic;
}

// --- topics ---

Fields draw_topic_attributes(Dice& dice, Text name) {
  return fields(
      {{"DisplayName", dice.maybe(3, "one|two")},
       {"SignatureVersion", dice.maybe(3, "1|2")},
       {"ContentBasedDeduplication", when(is_fifo(name), dice.maybe(2, "true|false"))},
       {"FifoThroughputScope", when(is_fifo(name), dice.maybe(2, "Topic|MessageGroup"))}});
}

void create_topic(Client& client, const std::string& name) {
  Fields attributes = draw_topic_attributes(client.dice(), name);
  set(attributes, {{"FifoTopic", when(is_fifo(name), "true")}});
  const std::string pet = client.dice().maybe(3, "cat|dog");
  const Request request = sns_request("CreateTopic",
                                      {{"Name", name},
                                       {"Tags.member.1.Key", when(!pet.empty(), "pet")},
                                       {"Tags.member.1.Value", pet}},
                                      attributes);
  client.write(request, [&](Prediction& must) {
    if (const Topic* const old = open_topic(must, name, false)) {
      const Fields all = with_changes(fields({{"SignatureVersion", "1"},
                                              {"ContentBasedDeduplication", "false"},
                                              {"FifoThroughputScope", "Topic"}}),
                                      old->attributes);
      must.refuse_if(
          with_changes(all, attributes) != all || (!pet.empty() && pet != get(old->tags, "pet")),
          kInvalidParameter);
    } else if (!pet.empty()) {
      must.refuse_unless_allowed("sns:TagResource", kTopicArn + name);
    }
    if (must.is_refused()) return;
    must.account.topics.emplace(name, Topic{attributes, fields({{"pet", pet}}), {}, {}, {}});
    predict_result(must, element("TopicArn", kTopicArn + name));
  });
}

std::string draw_topic(Client& client) {
  std::string name = client.name(client.dice().one_of("a|a.fifo"));
  if (client.dice().one_in(client.account().topics.contains(name) ? 30 : 2))
    create_topic(client, name);
  return name;
}

void delete_topic(Client& client) {
  const std::string name = draw_topic(client);
  client.write(sns_request("DeleteTopic", {{"TopicArn", kTopicArn + name}}), [&](Prediction& must) {
    if (open_topic(must, name, false) != nullptr) must.account.topics.erase(name);
    if (!must.is_refused()) predict_result(must);
  });
}

void set_topic_attribute(Client& client) {
  Dice& dice = client.dice();
  const std::string name = draw_topic(client);
  Fields changes = draw_topic_attributes(dice, name);
  const Policy policy =
      client.has_keys() && dice.one_in(3) ? draw_policy(dice, "sns", name, true) : Policy();
  if (changes.empty() || !policy.text.empty()) changes = {{"Policy", policy.text}};
  const auto change = *changes.begin();
  client.write(sns_request("SetTopicAttributes", {{"TopicArn", kTopicArn + name},
                                                  {"AttributeName", change.first},
                                                  {"AttributeValue", change.second}}),
               [&](Prediction& must) {
                 Topic* const topic = open_topic(must, name);
                 if (topic == nullptr || must.refuse_if(policy.is_refused, kInvalidParameter))
                   return;
                 topic->attributes = with_changes(topic->attributes, {change});
                 if (change.first == "Policy") topic->policy = policy;
                 predict_result(must);
               });
  client.read(
      sns_request("GetTopicAttributes", {{"TopicArn", kTopicArn + name}}), [&](Prediction& must) {
        const Topic* const topic = open_topic(must, name);
        if (topic == nullptr) return;
        Fields all = fields({{"TopicArn", kTopicArn + name},
                             {"Owner", kAccountId},
                             {"Policy", kAny},
                             {"EffectiveDeliveryPolicy", kAny},
                             {"ContentBasedDeduplication", when(is_fifo(name), "false")},
                             {"SubscriptionsConfirmed", decimal(std::ssize(topic->subscriptions))},
                             {"SubscriptionsPending", "0"},
                             {"SubscriptionsDeleted", "0"}});
        all["DisplayName"];
        predict_attributes(must, with_changes(all, topic->attributes));
      });
}

// --- the permission to deliver ---

// The rows of the manual's table, for one topic, queue and owner.
struct Feed {
  bool is_denied;
  bool is_granted;
  bool names_other_senders;
  Decision of_owner;

  bool may_be_set() const { return !is_denied && of_owner != Decision::denied; }
  bool delivers(bool may_owner_send) const {
    return !is_denied && (is_granted || (!names_other_senders && may_owner_send));
  }
};

Feed feed_of(const Account& account, const std::string& topic, const std::string& name,
             const Caller& owner) {
  const Queue* const queue = find(account.queues, name);
  const Policy policy = queue == nullptr ? Policy() : queue->policy;
  Question question{"sqs:SendMessage", kQueueArn + name, facts_of(account)};
  set(question.facts, {{"aws:SecureTransport", "true"},
                       {"aws:SourceArn", kTopicArn + topic},
                       {"aws:SourceAccount", kAccountId}});
  const Decision of_owner = decide(account, owner, question, policy);
  set(question.facts, {{"aws:PrincipalServiceName", "sns.amazonaws.com"},
                       {"aws:PrincipalIsAWSService", "true"},
                       {"aws:ViaAWSService", "false"}});
  return {policy.denies(question), policy.allows(question), policy.names_senders(), of_owner};
}

bool can_deliver(const Account& account, const std::string& topic, const std::string& queue,
                 const Subscription& subscription) {
  Caller owner;
  owner.kind = Caller::Kind::user;
  owner.user = subscription.user;
  const User* const user = find(account.users, owner.user);
  const Feed feed = feed_of(account, topic, queue, owner);
  const bool may_send = owner.user.empty() ||
                        (user != nullptr && user->is_enabled && feed.of_owner == Decision::allowed);
  return account.queues.contains(queue) &&
         feed.delivers(may_send && subscription.has_permissions_of_user);
}

// --- subscriptions ---

// Returns false if the attributes, which may be a part of the subscription's, must be refused.
bool check_subscription(Prediction& must, const std::string& topic, const std::string& queue,
                        const Subscription& subscription, const Fields& changes) {
  const bool is_nested = is_like(subscription.filter.text, "*\"in\"*");
  must.refuse_if(is_nested && get(subscription.attributes, "FilterPolicyScope") != "MessageBody",
                 kInvalidParameter);
  const std::string spare = dead_letter_queue_of(changes);
  if (spare.empty()) return !must.is_refused();
  must.refuse_if(is_fifo(spare) != is_fifo(queue), kInvalidParameter);
  // No caller may borrow the permissions of the subscription's owner.
  const Feed feed = feed_of(must.account, topic, spare, must.caller);
  const bool may_send = feed.of_owner == Decision::allowed;
  const bool is_owner =
      must.caller.user == subscription.user && (may_send || must.caller.limits.empty());
  const bool borrows =
      !is_owner && subscription.has_permissions_of_user && !feed.delivers(may_send);
  return !must.refuse_if(!feed.may_be_set() || borrows, "403 AuthorizationError");
}

Subscription draw_subscription(Client& client) {
  Dice& dice = client.dice();
  Subscription subscription;
  const std::string scope = dice.maybe(2, "MessageBody|MessageBody|MessageAttributes");
  if (!dice.one_in(3)) subscription.filter = draw_filter(dice, scope == "MessageBody");
  const std::string redrive =
      object({{"deadLetterTargetArn", quote(kQueueArn + draw_name(client))}});
  subscription.attributes = fields({{"RawMessageDelivery", dice.maybe(2, "true|true|false")},
                                    {"FilterPolicy", subscription.filter.text},
                                    {"FilterPolicyScope", scope},
                                    {"RedrivePolicy", when(dice.one_in(4), redrive)}});
  return subscription;
}

void subscribe(Client& client) {
  const std::string name = draw_topic(client);
  const std::string queue = draw_queue(client);
  Subscription wanted = draw_subscription(client);
  const Fields given = wanted.attributes;
  wanted.attributes = with_changes(
      fields({{"RawMessageDelivery", "false"}, {"FilterPolicyScope", "MessageAttributes"}}), given);
  client.write(
      sns_request(
          "Subscribe",
          {{"TopicArn", kTopicArn + name}, {"Protocol", "sqs"}, {"Endpoint", kQueueArn + queue}},
          given),
      [&](Prediction& must) {
        set(must.facts, {{"sns:Protocol", "sqs"}, {"sns:Endpoint", kQueueArn + queue}});
        Topic* const topic = open_topic(must, name);
        const Feed feed = feed_of(must.account, name, queue, must.caller);
        wanted.user = must.caller.user;
        wanted.has_permissions_of_user =
            must.caller.limits.empty() || feed.of_owner == Decision::allowed;
        must.refuse_if(!feed.may_be_set(), "403 AuthorizationError");
        must.refuse_if(is_fifo(queue) && !is_fifo(name), kInvalidParameter);
        if (!check_subscription(must, name, queue, wanted, given) || topic == nullptr) return;
        wanted.arn = must.id("/SubscribeResult/SubscriptionArn");
        const Subscription& kept = topic->subscriptions.emplace(queue, wanted).first->second;
        if (must.refuse_if(with_changes(kept.attributes, given) != kept.attributes,
                           kInvalidParameter))
          return;
        must.account.subscriptions.push_back({kept.arn, name, queue});
        predict_result(must, element("SubscriptionArn", kept.arn));
      });
}

Subscription* open_subscription(Prediction& must, const SubscriptionName& name,
                                bool must_exist = true) {
  Topic* const topic = open_topic(must, name.topic, must_exist);
  if (topic == nullptr) return nullptr;
  Subscription* const subscription = find(topic->subscriptions, name.queue);
  if (subscription != nullptr && subscription->arn == name.arn) return subscription;
  must.refuse_if(must_exist, "404 NotFound");
  return nullptr;
}

void set_subscription_attribute(Client& client, const SubscriptionName& name) {
  const Subscription drawn = draw_subscription(client);
  const std::string attribute = client.dice().one_of(
      "FilterPolicy|FilterPolicy|FilterPolicyScope|RawMessageDelivery|RedrivePolicy");
  const std::string value = get(drawn.attributes, attribute);
  if (value.empty() && !attribute.ends_with("Policy")) return;
  client.write(sns_request("SetSubscriptionAttributes", {{"SubscriptionArn", name.arn},
                                                         {"AttributeName", attribute},
                                                         {"AttributeValue", value}}),
               [&](Prediction& must) {
                 Subscription* const subscription = open_subscription(must, name);
                 if (subscription == nullptr) return;
                 const Fields changes = {{attribute, value}};
                 Subscription changed = *subscription;
                 changed.attributes = with_changes(changed.attributes, changes);
                 if (attribute == "FilterPolicy") changed.filter = drawn.filter;
                 if (!check_subscription(must, name.topic, name.queue, changed, changes)) return;
                 *subscription = changed;
                 predict_result(must);
               });
}

void use_subscription(Client& client) {
  Dice& dice = client.dice();
  const std::vector<SubscriptionName>& known = client.account().subscriptions;
  if (known.empty()) return;
  const SubscriptionName name =
      known[known.size() - 1 - dice.below(std::min<std::size_t>(known.size(), 8))];
  if (!dice.one_in(3)) return set_subscription_attribute(client, name);
  if (dice.one_in(2)) {
    client.write(sns_request("Unsubscribe", {{"SubscriptionArn", name.arn}}),
                 [&](Prediction& must) {
                   if (open_subscription(must, name, false) != nullptr)
                     must.account.topics[name.topic].subscriptions.erase(name.queue);
                   if (!must.is_refused()) predict_result(must);
                 });
  }
  client.read(sns_request("GetSubscriptionAttributes", {{"SubscriptionArn", name.arn}}),
              [&](Prediction& must) {
                const Subscription* const subscription = open_subscription(must, name);
                if (subscription == nullptr) return;
                Fields all = subscription->attributes;
                if (!all.contains("FilterPolicy")) all.erase("FilterPolicyScope");
                set(all, {{"SubscriptionArn", name.arn},
                          {"TopicArn", kTopicArn + name.topic},
                          {"Endpoint", kQueueArn + name.queue},
                          {"Owner", kAccountId},
                          {"Protocol", "sqs"},
                          {"PendingConfirmation", "false"},
                          {"ConfirmationWasAuthenticated", "true"},
                          {"SubscriptionPrincipal",
                           subscription->user.empty() ? kRootArn : kUserArn + subscription->user}});
                predict_attributes(must, all);
              });
}

// --- publishing ---

struct Publication {
  Message message;
  std::string subject;
  Content in_attributes;
  Content in_body;
};

Publication draw_publication(Client& client, bool is_ordered, const std::string& entry,
                             Request& request) {
  Dice& dice = client.dice();
  Publication publication{
      {}, dice.maybe(3, "news"), draw_content(dice, false), draw_content(dice, true)};
  Message& message = publication.message;
  message.body = dice.one_in(6) ? client.unique_text()
                                : json_of_content(publication.in_body, client.unique_text());
  message.attributes = attributes_of(publication.in_attributes);
  const bool has_group = is_ordered ? !dice.one_in(25) : dice.one_in(4);
  const bool has_id = is_ordered ? !dice.one_in(6) : dice.one_in(25);
  message.system = fields(
      {{"MessageGroupId", when(has_group, dice.one_of("g|h"))},
       {"MessageDeduplicationId", when(has_id, dice.one_in(3) ? "d" : client.unique_text())}});
  add(request.parameters,
      {{entry + "Message", message.body}, {entry + "Subject", publication.subject}});
  for (const auto& [name, value] : message.system) add(request.parameters, {{entry + name, value}});
  std::int64_t count = 0;
  for (const auto& [name, each] : message.attributes) {
    const std::string path = concat({entry, "MessageAttributes.entry.", decimal(++count)});
    add(request.parameters, {{path + ".Name", name},
                             {path + ".Value.DataType", each.type},
                             {path + ".Value.StringValue", each.value}});
  }
  return publication;
}

std::string envelope_of(const std::string& name, const Topic& topic,
                        const Publication& publication) {
  const Message& message = publication.message;
  Fields attributes;
  for (const auto& [key, each] : message.attributes)
    attributes[key] = object({{"Type", quote(each.type)}, {"Value", quote(each.value)}});
  Fields members =
      fields({{"Type", quote("Notification")},
              {"MessageId", quote(message.id)},
              {"SequenceNumber", text_if_any(get(message.system, "SequenceNumber"))},
              {"TopicArn", quote(kTopicArn + name)},
              {"Subject", text_if_any(publication.subject)},
              {"Message", quote(message.body)},
              {"Timestamp", kAnyJson},
              {"UnsubscribeURL", kAnyJson},
              {"MessageAttributes", when(!attributes.empty(), object_of(attributes))}});
  if (!is_fifo(name))
    set(members,
        {{"SignatureVersion", quote(either(get(topic.attributes, "SignatureVersion"), "1"))},
         {"Signature", kAnyJson},
         {"SigningCertURL", kAnyJson}});
  return object_of(members);
}

void deliver(Account& account, const std::string& name, std::string queue,
             const Publication& publication) {
  Topic& topic = account.topics[name];
  const Subscription& subscription = topic.subscriptions[queue];
  const bool reads_body = !subscription.filter.text.empty() &&
                          get(subscription.attributes, "FilterPolicyScope") == "MessageBody";
  if (reads_body && !publication.message.body.starts_with('{')) return;
  if (!reads_body && !subscription.filter.text.empty() && publication.in_attributes.empty()) return;
  if (!passes(subscription.filter, reads_body ? publication.in_body : publication.in_attributes))
    return;
  if (!can_deliver(account, name, queue, subscription))
    queue = dead_letter_queue_of(subscription.attributes);
  if (!can_deliver(account, name, queue, subscription)) return;
  Message copy = publication.message;
  copy.id.clear();
  copy.system.erase("SequenceNumber");
  if (is_fifo(name) && !is_fifo(queue)) copy.system.clear();
  if (get(subscription.attributes, "RawMessageDelivery") != "true") {
    copy.body = envelope_of(name, topic, publication);
    copy.attributes.clear();
  }
  enqueue(account, queue, copy);
}

// Gives the message its id and number, or those of its original. Returns whether it is new.
bool admit(Prediction& must, Topic& topic, const std::string& path, Message& message) {
  message.id = must.id(path + "/MessageId");
  message.sent = must.account.now;
  if (!topic.attributes.contains("FifoTopic")) return true;
  message.system.emplace("MessageDeduplicationId", to_hex(sha256(message.body)));
  message.system["SequenceNumber"] = must.id(path + "/SequenceNumber");
  const std::string scope = when(get(topic.attributes, "FifoThroughputScope") == "MessageGroup",
                                 get(message.system, "MessageGroupId"));
  Message& first =
      topic.recent[concat({scope, " ", get(message.system, "MessageDeduplicationId")})];
  const bool is_new = first.sent + kDeduplicationSpan <= message.sent;
  if (is_new) first = message;
  message = first;
  return is_new;
}

void predict_publish(Prediction& must, const std::string& name,
                     std::vector<Publication> publications) {
  Topic* const topic = open_topic(must, name);
  if (topic == nullptr) return;
  for (const Publication& each : publications) {
    const bool has_id = each.message.system.contains("MessageDeduplicationId") ||
                        get(topic->attributes, "ContentBasedDeduplication") == "true";
    if (must.refuse_if(
            is_fifo(name) ? !has_id || !each.message.system.contains("MessageGroupId") : has_id,
            kInvalidParameter))
      return;
  }
  const bool is_batch = publications.size() > 1;
  std::vector<Publication> fresh;
  std::string xml;
  for (std::int64_t i = 0; i < std::ssize(publications); ++i) {
    Message& message = publications[i].message;
    if (admit(must, *topic,
              is_batch ? nth("/PublishBatchResult/Successful/member", i) : "/PublishResult",
              message))
      fresh.push_back(publications[i]);
    const std::string ids = elements(
        {{"MessageId", message.id}, {"SequenceNumber", get(message.system, "SequenceNumber")}});
    xml += is_batch ? element("member", ids + element("Id", decimal(i + 1))) : ids;
  }
  predict_result(must, is_batch ? element("Successful", xml) + element("Failed", "") : xml);
  // If two subscriptions feed one FIFO queue, it keeps the copies of the one that is listed first.
  Fields queues;
  for (const auto& [queue, subscription] : topic->subscriptions) queues[subscription.arn] = queue;
  for (const auto& [arn, queue] : queues) {
    for (const Publication& each : fresh) deliver(must.account, name, queue, each);
  }
}

void publish(Client& client) {
  const std::string name = draw_topic(client);
  const std::int64_t count = client.dice().number("1|1|3");
  Request request =
      sns_request(count > 1 ? "PublishBatch" : "Publish", {{"TopicArn", kTopicArn + name}});
  std::vector<Publication> publications;
  for (std::int64_t i = 1; i <= count; ++i) {
    const std::string entry =
        when(count > 1, concat({"PublishBatchRequestEntries.member.", decimal(i), "."}));
    add(request.parameters, {{entry + "Id", when(count > 1, decimal(i))}});
    publications.push_back(draw_publication(client, is_fifo(name), entry, request));
  }
  client.write_once(request, [&](Prediction& must) { predict_publish(must, name, publications); });
}

constexpr Operation kTopicOperations[] = {{delete_topic, 1},
                                          {set_topic_attribute, 6},
                                          {subscribe, 30},
                                          {use_subscription, 30},
                                          {publish, 70}};

}  // namespace

Operations topic_operations() {
  return kTopicOperations;
}

}  // namespace keelson::scenarios::requests
