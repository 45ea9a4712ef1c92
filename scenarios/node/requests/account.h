// Account: all that one client's requests have made, as the services must remember it. It is a
// value, so that a client can keep two of them while the outcome of a write is unknown.
#pragma once

#include <optional>

#include "scenarios/clients/signing_keys.h"
#include "scenarios/node/requests/items.h"
#include "scenarios/node/requests/policies.h"

namespace keelson::scenarios::requests {

// All times are seconds since 1970.
inline constexpr std::int64_t kDay = 86'400;

// --- callers ---

struct Caller {
  enum class Kind : std::uint8_t { root, user, anonymous };
  enum class Mistake : std::uint8_t { none, secret, token };

  Kind kind = Kind::root;
  std::string user;
  std::optional<S3Keys> keys;  // Without them, root's own key signs.
  std::string key_of_user;     // A session ends with it.
  std::string token;           // Only a session has one.
  std::vector<Policy> limits;
  std::int64_t end = INT64_MAX;
  Mistake mistake = Mistake::none;
};

struct User {
  bool is_enabled = true;
  Texts keys;
  std::map<std::string, Policy> policies;
};

// --- S3 ---

struct Lock {
  std::string mode;
  std::int64_t until = 0;
  std::string date;  // The text of `until`. It is kAny if the node has computed it.
  std::string hold;
};

struct Checksum {
  std::string algorithm;
  std::string type;
  std::string value;
};

struct Version {
  std::string id;  // It is kAny for the delete marker of a lifecycle rule.
  std::int64_t serial = 0;
  std::int64_t written = 0;
  bool is_marker = false;
  std::string body;
  std::string etag;
  Checksum checksum;
  Texts parts;
  bool parts_have_checksums = false;
  Fields headers;
  Fields tags;
  std::string acl;
  Lock lock;
};

struct Upload {
  std::string key;
  Version object;
  Fields parts;            // The bodies by their numbers, which have one digit.
  std::string completion;  // The body of the request that has completed it.
  Version as_begun = {};   // The completion keeps `object` here, before it changes that.
};

struct LifecycleRule {
  std::string id;
  std::string prefix;
  Fields tags;
  bool removes_lone_markers = false;
  // Each of these is 0 if the rule does not have it.
  std::int64_t larger_than = 0;
  std::int64_t smaller_than = 0;
  std::int64_t days = 0;
  std::int64_t date = 0;
  std::int64_t noncurrent_days = 0;
  std::int64_t versions_kept = 0;
  std::int64_t upload_days = 0;
};

struct Bucket {
  std::map<std::string, std::vector<Version>> objects;  // The newest version is first.
  std::map<std::string, Upload> uploads;
  Fields settings;  // The documents by their query parameters.
  bool is_public = false;
  Policy policy;
  std::vector<LifecycleRule> rules;  // Only those that are enabled.
};

// --- DynamoDB ---

struct Index {
  Texts keys;
  std::string projection;
};

struct Table {
  std::int64_t serial = 0;
  Fields key_types;  // The partition key is "k", and the sort key is "r".
  std::map<std::string, Index> indexes;
  std::map<std::string, Value> items;  // By the JSON of their keys.
  Fields tags;
  std::int64_t units = 0;  // 0: it is billed by request.
  std::size_t shards = 1;
  bool is_protected = false;
  bool expires_items = false;
  std::string stream;  // The ARN of the latest one.
};

struct Record {
  std::string json;  // It has "@" for its number.
  std::int64_t written = 0;
  std::string number = {};  // Empty until an answer names it.
  bool has_known_place = true;
};

struct Stream {
  std::string view;
  Texts keys;
  std::size_t shards = 1;
  std::int64_t closed = INT64_MAX;
  std::vector<Record> records;
};

struct Iterator {
  std::string text;
  std::string stream;
  std::optional<std::size_t> position;  // Without one, it reads from the oldest record.
  std::int64_t issued = 0;
};

struct Token {
  std::string request;
  std::int64_t end = 0;
};

// --- SQS and SNS ---

struct Attribute {
  std::string type;
  std::string value;  // Binary data is in base64.
};

struct Message {
  std::int64_t serial = 0;  // A move gives it a new one.
  std::string id;           // Empty until an answer names it.
  std::string body;         // Until then, this document may have kAny.
  std::map<std::string, Attribute> attributes;
  Fields system;  // The system attributes that do not change with a receive.
  std::int64_t sent = 0;
  std::int64_t visible = 0;
  std::int64_t receives = 0;
  std::string handle;
  std::string attempt;
};

struct Receipt {
  std::string handle;
  std::string queue;
  std::int64_t queue_serial = 0;
  std::int64_t message_serial = 0;
  std::int64_t received = 0;
};

struct Queue {
  std::int64_t serial = 0;
  Fields attributes;
  Fields tags;
  Policy policy;
  std::vector<Message> messages;
  std::map<std::string, Message> recent;  // By deduplication id.
  std::int64_t purged = 0;
};

// Each key of a filter policy has the list of the values that pass.
struct Filter {
  std::string text;
  std::vector<Fields> alternatives;
};

struct Subscription {
  std::string arn;
  Fields attributes;
  Filter filter;
  std::string user;  // Empty: root has subscribed.
  bool has_permissions_of_user = true;
};

struct SubscriptionName {
  std::string arn;
  std::string topic;
  std::string queue;
};

struct Topic {
  Fields attributes;
  Fields tags;
  Policy policy;
  std::map<std::string, Subscription> subscriptions;  // By queue.
  std::map<std::string, Message> recent;              // By deduplication id.
};

struct Account {
  std::string prefix;    // The names of its resources begin with this.
  std::int64_t now = 0;  // Only a leap of all clocks moves it.
  std::int64_t last_serial = 0;
  std::map<std::string, User> users;
  std::map<std::string, Bucket> buckets;
  std::map<std::string, Table> tables;
  std::map<std::string, Stream> streams;
  std::map<std::string, Token> tokens;
  std::map<std::string, Queue> queues;
  std::map<std::string, Topic> topics;

  // The client was given these, and goes on trying them when they are no longer valid.
  std::vector<Caller> callers;
  Texts version_ids;
  Fields upload_ids;  // Each has its key.
  std::vector<Iterator> iterators;
  std::vector<Receipt> receipts;
  std::vector<SubscriptionName> subscriptions;

  std::vector<Question>* questions = nullptr;  // If set, it gets each question of permissions.
};

// Returns null if the map has no such entry.
template <typename Map>
auto* find(Map& map, const std::string& name) {
  const auto found = map.find(name);
  return found == map.end() ? nullptr : &found->second;
}

}  // namespace keelson::scenarios::requests
