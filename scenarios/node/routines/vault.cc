#include "scenarios/node/routines/vault.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/s3/store/bucket_keys.h"

namespace keelson::scenarios {

namespace {

//   name  = "vault-" ("o" | "i" | "m" | "f") digit digit
//   value = name "=" hex*
constexpr std::string_view kVaultMark = "vault-";
constexpr std::size_t kVaultNameBytes = kVaultMark.size() + 3;
enum class RecordKind : char { object = 'o', item = 'i', message = 'm', fifo_message = 'f' };

RecordKind kind_of_record(std::string_view name) {
  return static_cast<RecordKind>(name[kVaultMark.size()]);
}

class VaultRoutine : public Routine {
 public:
  VaultRoutine(const RoutineGround& ground, Vault& vault)
      : Routine(ground, "keeper", std::chrono::milliseconds(25)), vault_(vault) {}

 private:
  static constexpr const char* kName = "vault";  // The bucket, the table and a queue have it.
  static constexpr const char* kFifo = "vault.fifo";
  static constexpr const char* kDeadLetters = "vault_dead";
  static constexpr const char* kListings[] = {"list-type=2", "versions"};
  static constexpr std::size_t kRewritten = 4;  // Every fourth record is overwritten.
  // This is 95 hours, just below the default retention.
  static constexpr std::int64_t kKeptSeconds = 342'000;

  bool set_up() override {
    begun_s_ = wall_s();
    const std::string policy = fmt::format(
        R"(,"RedrivePolicy":"{{\"deadLetterTargetArn\":\"{}\",\"maxReceiveCount\":2}}")",
        queue_arn(kDeadLetters));
    const auto has_fifo = [this] {
      return client().create_queue(kFifo, {{"VisibilityTimeout", "1"}}).is_done();
    };
    return create_bucket(kName) && create_queue(kDeadLetters) && create_queue(kName, policy) &&
           await("no queue was created", has_fifo) &&
           await("no table was created", [this] { return has_table(); }) &&
           fill(RecordKind::object, 32) && fill(RecordKind::item, 16) &&
           fill(RecordKind::message, 6) && fill(RecordKind::fifo_message, 4);
  }

  bool has_table() {
    const JsonReply reply = dynamodb(
        "CreateTable",
        R"({"TableName":"vault","BillingMode":"PAY_PER_REQUEST","AttributeDefinitions":[)"
        R"({"AttributeName":"id","AttributeType":"S"},{"AttributeName":"on","AttributeType":"S"}],)"
        R"("KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],"GlobalSecondaryIndexes":[)"
        R"({"IndexName":"shelves","KeySchema":[{"AttributeName":"on","KeyType":"HASH"}],)"
        R"("Projection":{"ProjectionType":"INCLUDE","NonKeyAttributes":["label"]}}]})");
    return reply.is_done() || reply.error == "ResourceInUseException";
  }

  // Small records follow each other, so that some pages have nothing else.
  bool fill(RecordKind kind, std::size_t count) {
    for (std::size_t number = 0; number < count; ++number) {
      const std::string name =
          fmt::format("{}{}{:02}", kVaultMark, static_cast<char>(kind), number);
      sizes_[name] =
          number < std::max<std::size_t>(4, count / 3) ? 3 * Vault::kLargeBytes / 2 : 400;
      if (kind == RecordKind::object || kind == RecordKind::item) registers_.push_back(name);
      if (!await("the vault was not filled", [&] { return write(name); })) return false;
    }
    return true;
  }

  Bytes draw_value(const std::string& name, std::uint64_t number) const {
    Bytes value = name + "=";
    while (value.size() < sizes_.at(name))
      value += fmt::format("{:016x}", hash64(name, number << 32 | value.size()));
    return value;
  }
  static std::string digest_of(const Bytes& value) { return fmt::format("{:016x}", hash64(value)); }

  bool write(const std::string& name) {
    const RecordKind kind = kind_of_record(name);
    if (kind == RecordKind::message || kind == RecordKind::fifo_message) return send(name);
    const Bytes value = draw_value(name, next_number());
    const Bytes label = draw_value(name, next_number()).substr(kVaultNameBytes);
    const Reply<> reply =
        kind == RecordKind::object
            ? client().put_object(kName, name, value)
            : client().put_item(
                  kName, {{"id", name}, {"on", "shelf"}, {"label", label}, {"value", value}});
    RegisterHistory& history = histories_[name];
    history.end_write(history.begin_write(digest_of(value), reply.span.begin), reply.outcome,
                      now());
    return reply.is_done();
  }

  bool send(const std::string& name) {
    unreceived_.insert(name);
    const Bytes body = draw_value(name, 0);
    if (kind_of_record(name) == RecordKind::message)
      return client().send_message(kName, body).is_done();
    return client().send_message(kFifo, body, {"all", digest_of(body)}).is_done();
  }

  void round() override {
    const std::size_t draw = choose(8);
    const std::size_t record = choose(registers_.size());
    if (draw < 3) {
      write(registers_[record / kRewritten * kRewritten]);
    } else if (draw < 6) {
      read(registers_[record]);
    } else if (vault_.is_damaged) {
      (void)client().receive_messages(kName);  // Nothing is deleted, so they become dead letters.
    }
  }

  // Returns "" for a record that does not exist, and nothing without an answer.
  std::optional<Bytes> fetch(const std::string& name) {
    if (kind_of_record(name) == RecordKind::object) {
      const auto reply = client().get_object(kName, name);
      return reply.is_done() ? std::optional(reply.value.value_or("")) : std::nullopt;
    }
    const auto reply = client().get_item(kName, name);
    if (!reply.is_done()) return std::nullopt;
    return reply.value.value_or(ClusterClient::Item())["value"];
  }

  // Returns true if the answer was final: a value, or that a lost record is lost.
  bool read(const std::string& name) {
    const sim::TrueTime begun = now();
    const std::optional<Bytes> value = fetch(name);
    const bool is_called_lost =
        !value && client().last_answer().find("no replica has a good copy") != Bytes::npos;
    if (vault_.lost.contains(name) && (is_called_lost || value == "")) {
      ground_.report.reached(sizes_.at(name) > Vault::kLargeBytes
                                 ? "damage: a value had no good copy"
                                 : "damage: a row had no good copy");
      if (!value) return true;
      absent_.insert(name);
      vault_.missing.insert(kind_of_record(name) == RecordKind::object
                                ? api::s3::object_record_key(kName, name)
                                : vault_.item_keys.at(name));
      return true;
    }
    if (is_called_lost)
      blame("a good copy was not used",
            client().last_answer() + ", although " + vault_.name_good_copy(name));
    if (!value) return false;
    if (are_losses_accepted() && vault_.lost.contains(name)) return true;  // It may be older.
    histories_[name].note_read(value->empty() ? "" : digest_of(*value), {begun, now()});
    if (const auto wrong = histories_[name].check({})) blame("wrong bytes", name + ": " + *wrong);
    const auto position = std::ranges::find(registers_, name) - registers_.begin();
    if (kind_of_record(name) == RecordKind::object && position % kRewritten != 0 &&
        !vault_.lost.contains(name)) {
      vault_.objects[name] = *value;
    }
    return true;
  }

  void blame(std::string_view kind, const std::string& message) {
    ground_.report.fail("damage", kind, message, now());
  }

  // An await() asks again and again, and a search of the disks is dear.
  void note_lack(const std::string& name) {
    const auto [copy, is_new] = good_copies_.try_emplace(name);
    if (is_new) copy->second = vault_.name_good_copy(name);
    note_detail(fmt::format("{} is missing, although {}", name, copy->second));
  }

  bool audit() override {
    for (const std::string& name : registers_) {
      if (!await("a damaged record got no final answer", [&] { return read(name); })) return false;
    }
    check_for_silent_gaps();
    if (!await("a listing lacked an object with a good copy", [this] { return lists_all(); }))
      return false;
    if (!await("a scan lacked an item with a good copy", [this] { return scans_all(""); }) ||
        !await("an index lacked an item with a good copy",
               [this] { return scans_all(R"(,"IndexName":"shelves")"); }) ||
        !await("a query lacked an item with a good copy", [this] { return queries_all(); }) ||
        !await("a message with a good copy did not arrive", [this] { return receives_all(); })) {
      return false;
    }
    // A client heals a lost record by writing it. Some stay lost, for the backup.
    return std::ranges::all_of(registers_, [this](const std::string& name) {
      if (!vault_.lost.contains(name) || choose(3) == 2) return true;
      if (!await("a lost record was not overwritten", [&] { return write(name); })) return false;
      vault_.lost.erase(name);
      return await("an overwritten record was not read", [&] { return read(name); });
    });
  }

  bool are_losses_accepted() const { return vault_.were_gaps_accepted && !vault_.lost.empty(); }

  // No reader may pass a loss before an operator has accepted it.
  void check_for_silent_gaps() {
    const auto blame_gap = [this](const std::string& message) {
      if (!are_losses_accepted()) blame("a silent gap", message);
    };
    const JsonReply scan = dynamodb("Scan", R"({"TableName":"vault","ConsistentRead":true})");
    std::set<std::string> found = absent_;
    for (const std::string& item : scan.elements("/Items")) found.insert(scan.text(item + "/id/S"));
    const bool is_complete = scan.is_done() && scan.text("/LastEvaluatedKey/id/S").empty();
    for (const std::string& name : registers_) {
      if (!is_complete || kind_of_record(name) != RecordKind::item || found.contains(name))
        continue;
      blame_gap("a scan succeeded without " + name);
    }
    for (const char* const kind : kListings) {
      if (const auto name = find_unlisted(kind, absent_); name && !name->empty())
        blame_gap("a listing succeeded without " + *name);
    }
    std::size_t next = 0;
    for (const ClusterClient::Message& message : client().receive_messages(kFifo).value) {
      const auto name_of = [](std::size_t at) { return fmt::format("{}f{:02}", kVaultMark, at); };
      // The retention of the first messages may be over.
      const bool may_skip =
          next == 0 && ground_.do_days_pass && wall_s() - begun_s_ >= kKeptSeconds;
      for (std::size_t at = 1; may_skip && at < 100; ++at) {
        if (message.body.starts_with(name_of(at))) next = at;
      }
      const std::string name = name_of(next++);
      if (!message.body.starts_with(name)) blame_gap("a FIFO group passed over " + name);
      unreceived_.erase(name);
      (void)client().delete_message(kFifo, message.receipt);
    }
  }

  bool scans_all(const std::string& members) {
    vault_.accept_losses();  // That covers only the losses which a reader has met.
    std::set<std::string> found;
    // A page may end early after many lost items.
    for (std::string more = members;;) {
      const JsonReply page = dynamodb("Scan", R"({"TableName":"vault")" + more + "}");
      if (!page.is_done()) return false;
      for (const std::string& item : page.elements("/Items"))
        found.insert(page.text(item + "/id/S"));
      const std::string last = page.json("/LastEvaluatedKey");
      if (last.empty()) return has_good_items(found);
      more = members + R"(,"ExclusiveStartKey":)" + last;
    }
  }

  bool has_good_items(const std::set<std::string>& found) {
    const auto lacking = std::ranges::find_if(registers_, [&](const std::string& name) {
      return kind_of_record(name) == RecordKind::item && !found.contains(name) &&
             !vault_.lost.contains(name);
    });
    if (lacking != registers_.end()) note_lack(*lacking);
    return lacking == registers_.end();
  }

  // Returns an object that the listing lacks without an excuse, "" if there is none, and nothing
  // without an answer.
  std::optional<std::string> find_unlisted(std::string_view kind,
                                           const std::set<std::string>& excused) {
    const S3Told told = s3({.target = fmt::format("/{}?{}", kName, kind)});
    const Bytes& page = told.response.body;
    if (page.find("<IsTruncated>false<") == Bytes::npos) return std::nullopt;
    for (const std::string& name : registers_) {
      if (kind_of_record(name) == RecordKind::object && !excused.contains(name) &&
          page.find("<Key>" + name) == Bytes::npos)
        return name;
    }
    return "";
  }

  bool lists_all() {
    if (!vault_.lost.empty()) vault_.accept_losses();
    return std::ranges::all_of(kListings, [this](const char* kind) {
      const std::optional<std::string> unlisted = find_unlisted(kind, vault_.lost);
      if (unlisted && !unlisted->empty()) note_lack(*unlisted);
      return unlisted == "";
    });
  }

  // Short pages begin and end at the lost entries, in either direction.
  bool queries_all() {
    if (!vault_.lost.empty()) vault_.accept_losses();
    const std::size_t limit = 2 + choose(6);
    const bool is_forward = choose(2) == 0;
    std::set<std::string> found;
    std::string start;
    do {
      const JsonReply page = dynamodb(
          "Query",
          fmt::format(
              R"({{"TableName":"vault","IndexName":"shelves","Limit":{},"ScanIndexForward":{},{})"
              R"("KeyConditionExpression":"#on = :on","ExpressionAttributeNames":{{"#on":"on"}},)"
              R"("ExpressionAttributeValues":{{":on":{{"S":"shelf"}}}}}})",
              limit, is_forward, start.empty() ? "" : R"("ExclusiveStartKey":)" + start + ","));
      if (!page.is_done()) return false;
      for (const std::string& item : page.elements("/Items")) {
        if (found.insert(page.text(item + "/id/S")).second) continue;
        blame("wrong bytes", "a query gave an item twice");
        return false;
      }
      start = page.json("/LastEvaluatedKey");
    } while (!start.empty());
    return has_good_items(found);
  }

  bool receives_all() {
    if (!vault_.lost.empty()) vault_.accept_losses();
    for (const char* const queue : {kName, kDeadLetters, kFifo}) {
      for (const ClusterClient::Message& message : client().receive_messages(queue).value) {
        const std::string name = message.body.substr(0, kVaultNameBytes);
        if (!sizes_.contains(name) || message.body != draw_value(name, 0)) {
          blame("wrong bytes", fmt::format("{} has a message that was never sent", queue));
        }
        unreceived_.erase(name);
        (void)client().delete_message(queue, message.receipt);
      }
    }
    std::erase_if(unreceived_,
                  [this](const std::string& name) { return vault_.lost.contains(name); });
    if (ground_.do_days_pass) return true;  // Their retention may be over.
    if (!unreceived_.empty()) note_lack(*unreceived_.begin());
    return unreceived_.empty();
  }

  Vault& vault_;
  std::map<std::string, std::size_t> sizes_;
  std::vector<std::string> registers_;  // The names of objects and items.
  std::map<std::string, RegisterHistory> histories_;
  std::set<std::string> unreceived_;
  std::int64_t begun_s_ = 0;
  std::set<std::string> absent_;
  std::map<std::string, std::string> good_copies_;  // By the name of the record.
};

}  // namespace

bool Vault::owns(const kv::Row& row) {
  return kv::is_user_key(row.key) && (row.key.find(kVaultMark) != Bytes::npos ||
                                      row.value.value.find(kVaultMark) != Bytes::npos);
}

// An index entry has its item's name, but not its value.
void Vault::give_up(const kv::Row& row) {
  const Bytes text = row.key + row.value.value;
  for (auto at = text.find(kVaultMark); at != Bytes::npos; at = text.find(kVaultMark, at + 1)) {
    const std::string name = text.substr(at, kVaultNameBytes);
    if (kind_of_record(name) == RecordKind::item && text.find(name + "=") == Bytes::npos) continue;
    if (kind_of_record(name) == RecordKind::item) item_keys[name] = row.key;
    lost.insert(name);
    objects.erase(name);
  }
}

std::unique_ptr<Routine> vault_routine(const RoutineGround& ground, Vault& vault) {
  return std::make_unique<VaultRoutine>(ground, vault);
}

}  // namespace keelson::scenarios
