// The rules of a bucket for expiry, events and CORS.
#include "core/http/date.h"
#include "core/http/http.h"
#include "scenarios/node/requests/s3.h"
#include "scenarios/node/requests/sqs.h"

namespace keelson::scenarios::requests {

namespace {

// --- expiry ---

std::int64_t midnight_after(std::int64_t time, std::int64_t days) {
  return days == 0 ? INT64_MAX : (time / kDay + days + 1) * kDay;
}

bool covers(const LifecycleRule& rule, Text key, const Version& version) {
  for (const auto& [name, value] : rule.tags) {
    if (get(version.tags, name) != value) return false;
  }
  const std::int64_t size = std::ssize(version.body);
  return key.starts_with(rule.prefix) && (rule.larger_than == 0 || size > rule.larger_than) &&
         (rule.smaller_than == 0 || size < rule.smaller_than);
}

struct Expiry {
  std::int64_t time = INT64_MAX;
  std::string rule = {};
};

Expiry expiry_of(const Bucket& bucket, Text key, const Version& current) {
  Expiry first;
  for (const LifecycleRule& rule : bucket.rules) {
    std::int64_t time = rule.date != 0 ? rule.date : midnight_after(current.written, rule.days);
    if (current.is_marker && rule.removes_lone_markers) time = 0;
    if (time < first.time && covers(rule, key, current)) first = {time, rule.id};
  }
  return first;
}

Expiry expiry_of(const Bucket& bucket, const Upload& upload) {
  Expiry first;
  for (const LifecycleRule& rule : bucket.rules) {
    const std::int64_t time = midnight_after(upload.object.written, rule.upload_days);
    if (time < first.time && upload.key.starts_with(rule.prefix)) first = {time, rule.id};
  }
  return first;
}

void expire_key(Account& account, const Target& target) {
  Bucket& bucket = account.buckets[target.bucket];
  const auto is_due = [&](const Version& top) {
    return expiry_of(bucket, target.key, top).time <= account.now;
  };
  if (const Version& top = bucket.objects[target.key][0]; !top.is_marker && is_due(top))
    remove_object(account, target, "", nullptr);
  if (!bucket.objects.contains(target.key)) return;
  std::vector<Version>& kept = bucket.objects[target.key];
  const std::vector<Version> all = kept;
  kept.resize(1);
  for (std::size_t i = 1; i < all.size(); ++i) {
    bool goes = false;
    for (const LifecycleRule& rule : bucket.rules) {
      goes |= covers(rule, target.key, all[i]) && std::ssize(kept) > rule.versions_kept &&
              midnight_after(all[i - 1].written, rule.noncurrent_days) <= account.now;
    }
    if (goes && !is_locked(all[i].lock, account.now, false)) {
      notify(account, target, all[i], "LifecycleExpiration:Delete", nullptr);
    } else {
      kept.push_back(all[i]);
    }
  }
  if (kept.size() == 1 && kept[0].is_marker && is_due(kept[0]))
    remove_object(account, {target.bucket, target.key, kept[0].id}, "", nullptr);
}

void apply_lifecycle(Account& account, const std::string& name) {
  Bucket& bucket = account.buckets[name];
  for (auto next = bucket.objects.begin(); next != bucket.objects.end();)
    expire_key(account, {name, (next++)->first});
  std::erase_if(bucket.uploads, [&](const auto& each) {
    return each.second.completion.empty() && expiry_of(bucket, each.second).time <= account.now;
  });
}

// --- writes that overtake the lifecycle job ---

std::vector<std::int64_t> serials_of(const Bucket& bucket, const std::string& key) {
  std::vector<std::int64_t> serials;
  if (const auto* const versions = find(bucket.objects, key)) {
    for (const Version& each : *versions) serials.push_back(each.serial);
  }
  return serials;
}

// Returns the keys whose versions or uploads a pass would change.
Texts due_keys(const Account& account, const std::string& name) {
  Account later = account;
  apply_lifecycle(later, name);
  const Bucket& before = account.buckets.at(name);
  const Bucket& after = later.buckets.at(name);
  Texts keys;
  for (const auto& [key, versions] : before.objects) {
    if (serials_of(before, key) != serials_of(after, key)) keys.push_back(key);
  }
  for (const auto& [id, upload] : before.uploads) {
    if (!after.uploads.contains(id)) keys.push_back(upload.key);
  }
  return keys;
}

// Writes to one of the keys, or deletes the rules. Returns true if the key is still due after a
// write, since the job may leave such a key to its next pass.
bool overtake_lifecycle(Client& client, const std::string& name, const Texts& keys) {
  constexpr const char* kJob = "requests: a write overtook a lifecycle rule";
  const auto deletes_rules = [&](const Request& request) {
    return request.path == "/" + name && !request.parameters.empty() &&
           request.parameters[0].name == "lifecycle";
  };
  if (client.dice().one_in(4) && client.overtake_job(kJob, 1, deletes_rules)) return false;
  const std::string key =
      client.dice().one_in(2) ? keys[0] : keys[client.dice().below(keys.size())];
  const std::string path = concat({"/", name, "/", key});
  const auto before = serials_of(client.account().buckets[name], key);
  const auto is_due = [&] { return std::ranges::count(due_keys(client.account(), name), key) > 0; };
  const auto may_save = [&](const Request& request) { return request.path == path && is_due(); };
  if (!client.overtake_job(kJob, 5, may_save)) return false;
  const Bucket& bucket = client.account().buckets[name];
  const auto after = serials_of(bucket, key);
  // A version's age counts from its successor, so the order of removals can decide what stays.
  const bool is_enabled = setting_of(bucket, "versioning", "Status") == "Enabled";
  bool is_open = is_due() && after.size() > (is_enabled ? 2 : 1);
  for (std::size_t i = 1; i + 1 < before.size(); ++i)
    is_open |= std::ranges::count(after, before[i]) == 0;
  if (is_open) client.give_up();
  return is_due();
}

// Storing the same rules again begins a new pass.
void repeat_lifecycle(Client& client, const std::string& name) {
  const SettingModel model = [&](Prediction& must, Bucket&) {
    set(must.headers, {kTransitionMinimum});
    apply_lifecycle(must.account, name);
  };
  client.act_as_root();
  const std::string rules = get(client.account().buckets[name].settings, "lifecycle");
  if (!put_setting(client, name, "lifecycle", rules, model)) return client.give_up();
  client.wait_for_jobs(4);
}

// --- drawn lifecycle rules ---

// It covers many objects, and a write can save one from it: by a new size, or by a new age.
LifecycleRule draw_wide_rule(Dice& dice, std::int64_t now) {
  LifecycleRule rule;
  rule.noncurrent_days = dice.number("0|1");
  if (dice.one_in(2)) {
    rule.days = rule.upload_days = 1;
  } else {
    rule.date = now / kDay * kDay;
    (dice.one_in(2) ? rule.larger_than : rule.smaller_than) = 16;
  }
  return rule;
}

LifecycleRule draw_rule(Dice& dice, std::int64_t now) {
  LifecycleRule rule;
  rule.prefix = dice.maybe(3, "a|a/|b");
  if (dice.one_in(3)) rule.tags = dice.tags();
  rule.larger_than = dice.number("0|0|0|9|16");
  rule.smaller_than = dice.number("0|0|0|17|65");
  const std::size_t kind = dice.below(5);
  if (kind < 2) rule.days = dice.number("1|2");
  if (kind == 2) rule.date = (now / kDay + dice.number("0|1|3")) * kDay;
  rule.removes_lone_markers = kind == 3 && rule.tags.empty();
  rule.noncurrent_days = dice.number(kind < 3 ? "0|1" : "1|2");
  if (rule.noncurrent_days > 0) rule.versions_kept = dice.number("0|0|1|2");
  if (rule.tags.empty()) rule.upload_days = dice.number("0|1|2");
  return rule;
}

std::string xml_of_rule(const LifecycleRule& rule, bool is_enabled) {
  const auto if_set = [](std::int64_t number) { return when(number != 0, decimal(number)); };
  const std::string filter =
      xml_of_tags(rule.tags) + elements({{"Prefix", rule.prefix},
                                         {"ObjectSizeGreaterThan", if_set(rule.larger_than)},
                                         {"ObjectSizeLessThan", if_set(rule.smaller_than)}});
  const std::string expiration =
      elements({{"Days", if_set(rule.days)},
                {"Date", when(rule.date != 0, api::iso_date(rule.date * 1000))},
                {"ExpiredObjectDeleteMarker", when(rule.removes_lone_markers, "true")}});
  const std::string noncurrent =
      elements({{"NoncurrentDays", if_set(rule.noncurrent_days)},
                {"NewerNoncurrentVersions", if_set(rule.versions_kept)}});
  return element("Rule",
                 element("Filter", elements({{"And", filter}})) +
                     elements({{"ID", rule.id},
                               {"Status", is_enabled ? "Enabled" : "Disabled"},
                               {"Expiration", expiration},
                               {"NoncurrentVersionExpiration", noncurrent},
                               {"AbortIncompleteMultipartUpload",
                                elements({{"DaysAfterInitiation", if_set(rule.upload_days)}})}}));
}

void put_lifecycle(Client& client) {
  const std::string name = draw_bucket(client);
  std::vector<LifecycleRule> enabled;
  std::string xml;
  for (std::int64_t left = client.dice().number("1|2|3"); left > 0; --left) {
    LifecycleRule rule = draw_rule(client.dice(), client.account().now);
    // Few drawn rules find anything due, and only then is there a job to overtake.
    if (client.do_jobs_lag() && client.dice().one_in(3))
      rule = draw_wide_rule(client.dice(), client.account().now);
    rule.id = "rule" + decimal(left);
    const bool is_enabled = !client.dice().one_in(5);
    xml += xml_of_rule(rule, is_enabled);
    if (is_enabled) enabled.push_back(rule);
  }
  const SettingModel model = [&](Prediction& must, Bucket& bucket) {
    set(must.headers, {kTransitionMinimum});
    bucket.rules = enabled;
  };
  client.hold_jobs();
  if (put_setting(client, name, "lifecycle", element("LifecycleConfiguration", xml), model))
    await_lifecycle(client, name, 4);
}

// --- events ---

// No operation deletes this queue or gives it a policy, so no event has to wait.
constexpr const char* kEventQueue = "events";

void send_event(Account& account, const std::string& body) {
  Message message;
  message.body = body;
  enqueue(account, account.prefix + kEventQueue, message);
}

void put_notification(Client& client) {
  constexpr Text kEvents =
      "ObjectCreated:*|ObjectCreated:Put|ObjectCreated:Copy|ObjectRemoved:*|"
      "ObjectRemoved:Delete|ObjectTagging:*|ObjectTagging:Put|LifecycleExpiration:*";
  Dice& dice = client.dice();
  client.act_as_root();
  const std::string queue = client.name(kEventQueue);
  if (!client.account().queues.contains(queue)) create_queue(client, queue, {});
  const auto filter_rule = [](Text name, Text value) {
    return when(!value.empty(), elements({{"Name", name}, {"Value", value}}));
  };
  std::string xml;
  for (std::int64_t left = dice.number("0|1|2|4"); left > 0; --left) {
    const std::string filter =
        elements({{"FilterRule", filter_rule("Prefix", dice.maybe(3, "a|a/"))},
                  {"FilterRule", filter_rule("Suffix", dice.maybe(4, "a|1"))}});
    xml += element("QueueConfiguration", elements({{"Id", "rule" + decimal(left)},
                                                   {"Queue", kQueueArn + queue},
                                                   {"Event", "s3:" + dice.one_of(kEvents)},
                                                   {"Filter", elements({{"S3Key", filter}})}}));
  }
  const std::string name = draw_bucket(client);
  put_setting(client, name, "notification", element("NotificationConfiguration", xml),
              [&](Prediction& must, Bucket&) {
                if (xml.empty()) return;
                send_event(must.account, object({{"Service", quote("Amazon S3")},
                                                 {"Event", quote("s3:TestEvent")},
                                                 {"Time", kAnyJson},
                                                 {"Bucket", quote(name)},
                                                 {"RequestId", quote(must.id("x-amz-request-id"))},
                                                 {"HostId", kAnyJson}}));
              });
}

void receive_events(Client& client) {
  const std::string queue = client.name(kEventQueue);
  if (!client.account().queues.contains(queue)) return;
  client.act_as_root();
  client.wait_for_jobs(4);  // A busy node leaves the end of a transaction to a later round.
  consume(client, queue);
}

std::string json_of_event(Text event, Text subject, Prediction* cause) {
  std::string principal = "s3.amazonaws.com";
  if (cause != nullptr) {
    const Caller& caller = cause->caller;
    principal = caller.kind == Caller::Kind::anonymous ? "Anonymous"
                : caller.user.empty()                  ? kAccountId
                                                       : "AWS:" + caller.user;
  }
  const std::string ids =
      object({{"x-amz-request-id", quote(cause == nullptr ? kAny : cause->id("x-amz-request-id"))},
              {"x-amz-id-2", kAnyJson}});
  const std::string record = object({{"eventVersion", quote("2.1")},
                                     {"eventSource", quote("aws:s3")},
                                     {"awsRegion", quote("us-east-1")},
                                     {"eventTime", kAnyJson},
                                     {"eventName", quote(event)},
                                     {"userIdentity", object({{"principalId", quote(principal)}})},
                                     {"requestParameters", kAnyJson},
                                     {"responseElements", ids},
                                     {"s3", subject}});
  return object({{"Records", array({record})}});
}

// --- CORS ---

void put_cors(Client& client) {
  Dice& dice = client.dice();
  std::string xml;
  for (std::size_t left = 1 + dice.below(3); left > 0; --left) {
    xml += element("CORSRule",
                   elements({{"ID", dice.maybe(2, "app")},
                             {"AllowedOrigin",
                              dice.one_of("*|http://a.test|http://*.test|*a.test|http://a*a.test")},
                             {"AllowedMethod", dice.one_of("GET|PUT")},
                             {"AllowedHeader", dice.maybe(2, "*|x-amz-*|range")},
                             {"ExposeHeader", dice.maybe(2, "ETag")},
                             {"MaxAgeSeconds", dice.maybe(2, "0|60")}}));
  }
  put_setting(client, draw_bucket(client), "cors", element("CORSConfiguration", xml), {});
}

void send_preflight(Client& client) {
  Dice& dice = client.dice();
  client.act_as_root();
  const Target target = draw_object(client);
  Request request{.style = tours::Style::anonymous,
                  .method = "OPTIONS",
                  .path = concat({"/", target.bucket, "/", target.key})};
  add(request.headers, {{"origin", dice.one_of("http://a.test|http://b.test")},
                        {"access-control-request-method", dice.one_of("GET|PUT")},
                        {"access-control-request-headers", dice.maybe(2, "range|x-amz-acl")}});
  client.read(request, [&](Prediction& must) {
    if (open_bucket(must, target, "") != nullptr)
      must.refuse_if(!must.headers.contains("vary"), "403 AccessForbidden");
  });
}

constexpr Operation kRuleOperations[] = {{put_lifecycle, 2, Operation::kStartsJob},
                                         {put_notification, 1, Operation::kCalm},
                                         {receive_events, 4, Operation::kCalm},
                                         {put_cors, 1},
                                         {send_preflight, 2, Operation::kKeys}};

}  // namespace

void await_lifecycle(Client& client, Text buckets, int rounds) {
  Texts names;
  for (const auto& [name, bucket] : client.account().buckets) {
    if (is_like(name, buckets)) names.push_back(name);
  }
  std::string unfinished;
  for (const std::string& name : names) {
    const Texts keys = client.do_jobs_lag() ? due_keys(client.account(), name) : Texts();
    if (keys.empty()) continue;
    if (overtake_lifecycle(client, name, keys)) unfinished = name;
    break;  // The job gets no further than this bucket.
  }
  for (const std::string& name : names) apply_lifecycle(client.account(), name);
  client.wait_for_jobs(rounds);
  if (!unfinished.empty()) repeat_lifecycle(client, unfinished);
}

void forget_completions(Account& account) {
  for (auto& [name, bucket] : account.buckets) {
    // The manual does not say for how long a completion can be repeated, so no client tries it now.
    for (const auto& [id, upload] : bucket.uploads) {
      if (!upload.completion.empty()) account.upload_ids.erase(id);
    }
  }
}

void predict_expiry(Prediction& must, const Target& target, const Version& object) {
  const auto [time, rule] = expiry_of(must.account.buckets[target.bucket], target.key, object);
  if (!rule.empty())
    must.headers["x-amz-expiration"] =
        concat({"expiry-date=", quote(api::http_date(time * 1000)), ", rule-id=", quote(rule)});
}

void predict_abort(Prediction& must, const Bucket& bucket, const Upload& upload) {
  const auto [time, rule] = expiry_of(bucket, upload);
  if (!rule.empty())
    set(must.headers,
        {{"x-amz-abort-date", api::http_date(time * 1000)}, {"x-amz-abort-rule-id", rule}});
}

void notify(Account& account, const Target& target, const Version& version, Text event,
            Prediction* cause) {
  const Fields& settings = account.buckets[target.bucket].settings;
  const Fields rules = leaves_of(get(settings, "notification"));
  for (std::int64_t i = 0; rules.contains(nth("/QueueConfiguration", i) + "/Id"); ++i) {
    const std::string rule = nth("/QueueConfiguration", i);
    bool matches = is_like(concat({"s3:", event}), get(rules, rule + "/Event"));
    for (const std::int64_t n : {0, 1}) {
      const std::string filter = nth(rule + "/Filter/S3Key/FilterRule", n);
      const std::string value = get(rules, filter + "/Value");
      matches &= get(rules, filter + "/Name") == "Prefix" ? target.key.starts_with(value)
                                                          : target.key.ends_with(value);
    }
    if (!matches) continue;
    const bool stays = event.starts_with("ObjectCreated") || event.starts_with("ObjectTagging");
    const std::string changed =
        object({{"key", quote(replaced(api::percent_encode(target.key, true), "%20", "+"))},
                {"size", when(stays, decimal(std::ssize(version.body)))},
                {"eTag", when(stays, version.etag)},
                {"versionId", when(settings.contains("versioning"), quote(version.id))},
                {"sequencer", kAnyJson}});
    const std::string bucket = object({{"name", quote(target.bucket)},
                                       {"ownerIdentity", kAnyJson},
                                       {"arn", quote(kBucketArn + target.bucket)}});
    const std::string subject = object({{"s3SchemaVersion", quote("1.0")},
                                        {"configurationId", quote(get(rules, rule + "/Id"))},
                                        {"bucket", bucket},
                                        {"object", changed}});
    send_event(account, json_of_event(event, subject, cause));
  }
}

void predict_cors(Prediction& must, const Bucket& bucket) {
  const std::string origin = must.header("origin");
  if (origin.empty()) return;
  const std::string method =
      either(must.header("access-control-request-method"), must.request.method);
  const std::string header = must.header("access-control-request-headers");
  const Fields rules = leaves_of(get(bucket.settings, "cors"));
  for (std::int64_t i = 0; rules.contains(nth("/CORSRule", i) + "/AllowedOrigin"); ++i) {
    const auto rule = [&](Text name) {
      return get(rules, concat({nth("/CORSRule", i), "/", name}));
    };
    if (!is_like(origin, rule("AllowedOrigin")) || rule("AllowedMethod") != method) continue;
    if (!header.empty() && !is_like(header, rule("AllowedHeader"))) continue;
    const bool is_for_all = rule("AllowedOrigin") == "*";
    return set(must.headers, {{"access-control-allow-origin", is_for_all ? "*" : origin},
                              {"access-control-allow-methods", method},
                              {"access-control-allow-headers", header},
                              {"access-control-expose-headers", rule("ExposeHeader")},
                              {"access-control-max-age", rule("MaxAgeSeconds")},
                              {"access-control-allow-credentials", when(!is_for_all, "true")},
                              {"vary", kAny}});
  }
}

Operations rule_operations() {
  return kRuleOperations;
}

}  // namespace keelson::scenarios::requests
