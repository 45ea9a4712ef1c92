// All machines lose their logs several times, and an operator follows
// docs/node/runbooks/damaged-data.md. The script knows which writes were only in the logs.
#include <fmt/format.h>

#include <list>

#include "core/storage/wal_format.h"
#include "scenarios/node/clients/json_text.h"
#include "scenarios/node/cluster/drawn_knobs.h"
#include "scenarios/node/storms/harm/overwrites.h"
#include "scenarios/node/storms/harm/repair_operator.h"
#include "scenarios/node/storms/scripts/manual_check.h"
#include "scenarios/node/storms/scripts/rows.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

class LostSettings {
 public:
  explicit LostSettings(BuiltInScript& s) : s_(s) {}

  void run() {
    if (one_in(3)) knobs_.emplace(s_.context(), /*differ=*/true, CostlyKnobs{.losses = true});
    s_.start();
    manual_.await_ready("set-up", s_.nodes());
    write_saved_rows();
    if (!lose_writes([this] { write_logged_rows(); })) return s_.finish_unhealed();
    check_losses_are_told();
    accept_losses();
    check_buckets();
    check_table_and_queue();
    lose_one_more_item();
    discard_data_without_record();
    lose_logs_after_stop();
    s_.reached("manual: lost settings were checked");
    s_.finish_unhealed();
  }

 private:
  using Text = ManualCheck::Text;
  static constexpr const char* kQueue = R"("QueueUrl":"http://n1/000000000000/jobs")";

  bool one_in(std::uint32_t count) { return s_.choices().chance(1'000'000 / count); }
  NodeId any_node() { return s_.draw_node(s_.choices()); }
  void demand(Text promise, Text step) { manual_.demand(promise, any_node(), step); }
  void write(Text step) { demand("a healthy cluster takes writes", step); }

  // --- the writes ---

  void create_table(Text name, Text more = {}) {
    write(R"(dynamodb CreateTable {"BillingMode":"PAY_PER_REQUEST","TableName":")" + name +
          R"(","KeySchema":[{"AttributeName":"k","KeyType":"HASH"}],)" + more +
          R"("AttributeDefinitions":[{"AttributeName":"k","AttributeType":"S"}]})");
  }
  void put_item(Text table, Text key) {
    write(fmt::format(R"(dynamodb PutItem {{"TableName":"{}","Item":{{"k":{{"S":"{}"}}}}}})", table,
                      key));
  }
  static std::string get_event(Text key) {
    return R"(dynamodb GetItem {"TableName":"events","Key":{"k":{"S":")" + key + R"("}}})";
  }
  void deny_deletes(Text id) {
    write(R"(s3 PUT /guarded?policy {"Statement":[{"Effect":"Deny","Principal":"*","Sid":")" + id +
          R"(","Action":"s3:DeleteObject","Resource":"arn:aws:s3:::guarded/*"}]} | gets 204)");
  }

  void write_saved_rows() {
    for (const char* const bucket : {"plain", "guarded", "versioned"}) {
      write(concat({"s3 PUT /", bucket}));
      write(concat({"s3 PUT /", bucket, "/key stays"}));
    }
    deny_deletes("first");
    write(
        "s3 PUT /versioned?versioning "
        "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
    write("s3 PUT /versioned/key newer");
    create_table("guarded", R"("DeletionProtectionEnabled":true,"StreamSpecification":)"
                            R"({"StreamEnabled":true,"StreamViewType":"KEYS_ONLY"},)");
    put_item("guarded", "stays");
    create_table("events");
    for (const char* const key : {"stays", "later", "lost0"}) put_item("events", key);
    write(R"(sqs CreateQueue {"QueueName":"jobs","Attributes":{"VisibilityTimeout":"77","Policy":)"
          R"("{\"Statement\":[{\"Effect\":\"Allow\",\"Principal\":\"*\",\"Resource\":\"*\",)"
          R"(\"Action\":\"sqs:SendMessage\"},{\"Effect\":\"Deny\",\"Principal\":\"*\",)"
          R"(\"Resource\":\"*\",\"Action\":\"sqs:PurgeQueue\"}]}"}})");
    write(concat({"sqs SendMessage {", kQueue, R"(,"MessageBody":"stays"})"}));
    for (const Overwrite::Kind& kind : Overwrite::kinds()) {
      if (one_in(2)) overwrites_.emplace_back(kind);
    }
    demand_of_overwrites("a healthy cluster takes writes", &Overwrite::write_first, true);
  }

  void write_logged_rows() {
    for (const char* const bucket : {"plain", "versioned"}) {
      write(concat({"s3 PUT /", bucket, "?tagging <Tagging><TagSet><Tag><Key>k</Key>",
                    "<Value>v</Value></Tag></TagSet></Tagging> | gets 204"}));
    }
    deny_deletes("second");
    write(R"(dynamodb TagResource {"Tags":[{"Key":"k","Value":"v"}],)"
          R"("ResourceArn":"arn:aws:dynamodb:us-east-1:000000000000:table/guarded"})");
    write(concat({"sqs TagQueue {", kQueue, R"(,"Tags":{"k":"v"}})"}));
    for (std::size_t item = 0; item < lost_items_; ++item)
      put_item("events", fmt::format("lost{}", item));
    create_table("young");
    put_item("young", "stray");
    write(R"(sqs CreateQueue {"QueueName":"young"})");
    write(R"(sqs SendMessage {"QueueUrl":"http://n1/000000000000/young","MessageBody":"stray"})");
    demand_of_overwrites("a healthy cluster takes writes", &Overwrite::write_second, true);
  }

  void demand_of_overwrites(Text promise, bool (Overwrite::*step)(ClusterClient&), bool result) {
    s_.run_client("a client did not finish", 2min, [&](Env& env) {
      ClusterClient client(env, s_.client_machine(), s_.report(), s_.size());
      for (Overwrite& row : overwrites_) {
        s_.require((row.*step)(client) == result, "manual", promise,
                   fmt::format("{}, but not for {}", promise, row.name()));
      }
    });
  }

  // --- the loss, and the operator ---

  // An idle node saves its state by itself.
  void save() {
    if (one_in(2)) return s_.sleep(6s);
    s_.sleep(200ms);
    for (const NodeId node : s_.nodes()) s_.compact(node);
  }

  // Returns false, and loses nothing, if a node happens to save its state meanwhile.
  bool lose_writes(const std::function<void()>& writes) {
    const auto read_states = [this] {
      Bytes all;
      for (const NodeId node : s_.nodes())
        all += s_.disk(node).read_visible("state/state.db-wal").value_or("");
      return all;
    };
    save();
    const Bytes saved = read_states();
    writes();
    s_.sleep(150ms);  // The outline of the log gets the keys of the last writes.
    if (read_states() != saved) return false;
    lose_logs();
    s_.reached("manual: unsaved writes were lost");
    return true;
  }

  static void erase_log(sim::SimDisk& disk) {
    const sim::DiskContent content = disk.visible_content();
    for (const auto& [path, bytes] : content.files) {
      const auto first = bytes.find_first_not_of('\0', storage::wal_format::kSegmentHeaderBytes);
      if (path.ends_with(".log") && first != Bytes::npos)
        (void)disk.harm_at(sim::HarmKind::zeroed_sector, path, 0, bytes.size());
    }
  }

  void lose_logs() {
    s_.end_supervision();
    for (const NodeId node : s_.nodes()) {
      s_.kill(node);
      erase_log(s_.disk(node));
    }
    const sim::TrueTime limit = s_.now() + 30s;
    while (const auto trouble = find_trouble(s_.cluster(), s_.config().group_count)) {
      s_.require(s_.now() < limit, "manual", trouble->kind, trouble->message);
      s_.start_nodes();  // A damaged node may exit once.
      s_.sleep(500ms);
      manual_.recover_lost_groups(any_node());
    }
  }

  void accept_losses() {
    demand("losses can be accepted", R"(admin POST /recovery {"accept_lost_values":true})");
    await_repair();
    demand_of_overwrites("a lost write leaves no old value", &Overwrite::shows_first, false);
  }
  void await_repair() {
    manual_.await("the repair ends", any_node(), R"(admin GET /recovery | has "state":"done")");
  }

  // --- the promises ---

  // Follows the pages. Returns their bodies, or nothing if one fails.
  std::optional<Bytes> scan_events() {
    Bytes pages;
    for (std::string start;;) {
      const tours::Answer got =
          manual_.ask(any_node(), "dynamodb Scan {" + start + R"("TableName":"events"})");
      if (got.status != 200) return std::nullopt;
      pages += got.body;
      const std::string last = JsonText(got.body).json("/LastEvaluatedKey");
      if (last.empty()) return pages;
      start = concat({R"("ExclusiveStartKey":)", last, ","});
    }
  }

  void check_losses_are_told() {
    demand("a lost item fails its reads", get_event("lost0") + " | gets 500");
    s_.require(!scan_events(), "manual", "a scan stops at a lost item");
    await_repair();  // Until then, a bucket without its record does not exist.
    demand("a lost policy still binds root", "s3 DELETE /guarded/key | gets 500");
    demand_of_overwrites("a lost write leaves no old value", &Overwrite::shows_first, false);
    if (knobs_) return;  // The list of lost values may be shorter than the overview's.
    manual_.await(
        "the overview names each lost value", any_node(),
        fmt::format("admin GET /overview | has : lost{} | has the policy of bucket guarded",
                    lost_items_ - 1));
  }

  void check_buckets() {
    demand("saved rows outlast the log", "s3 GET /plain/key | is stays");
    demand("a bucket that lost its settings is not public",
           "s3 GET /plain?publicAccessBlock | has <IgnorePublicAcls>true | "
           "has <RestrictPublicBuckets>true");
    demand("a bucket keeps its versions", "s3 GET /versioned?versioning | has Enabled");
    demand("a bucket keeps its versions", "s3 GET /versioned/key?versionId=null | is stays");
    demand("a lost policy still binds root", "s3 DELETE /guarded/key | gets 500");
    demand("root can delete a lost policy", "s3 DELETE /guarded?policy | gets 204");
    demand("root can delete a lost policy", "s3 GET /guarded/key | is stays");
  }

  void check_table_and_queue() {
    const std::string table = R"( {"TableName":"guarded"} | )";
    demand("a table keeps its protection",
           "dynamodb DeleteTable" + table + "gets 400 ValidationException");
    demand("a table keeps its stream", "dynamodb DescribeTable" + table + "has KEYS_ONLY");
    demand("a table keeps its items", "dynamodb Scan" + table + "has stays");
    demand(
        "a queue keeps only its denials",
        concat({"sqs GetQueueAttributes {", kQueue, R"(,"AttributeNames":["All"]})",
                R"( | has sqs:PurgeQueue | lacks sqs:SendMessage | has "VisibilityTimeout":"30")",
                R"( | has "MessageRetentionPeriod":"1209600")"}));
    demand("a queue keeps its messages", concat({"sqs ReceiveMessage {", kQueue, "} | has stays"}));
  }

  void demand_scan_names(Text lost_key) {
    const Bytes pages = scan_events().value_or("");
    for (const std::string& word : {lost_key, Bytes("LostKeys"), Bytes("stays")}) {
      s_.require(pages.find(word) != Bytes::npos, "manual",
                 "a scan passes and names an accepted loss",
                 fmt::format("a scan lacks {}: {}", word, pages));
    }
  }

  void lose_one_more_item() {
    demand_scan_names(fmt::format("lost{}", lost_items_ - 1));
    if (!lose_writes([this] { put_item("events", "later"); })) return;
    demand("a lost item fails its reads", get_event("later") + " | gets 500");
    s_.require(!scan_events(), "manual", "an acceptance covers no later loss");
    accept_losses();
    demand_scan_names("lost0");
  }

  // The table and the queue "young" have lost their records.
  void discard_data_without_record() {
    for (std::size_t left = 2;; --left) {
      const JsonText state(manual_.ask(any_node(), "admin GET /recovery").body);
      std::vector<std::string> ids;
      for (Text finding : state.elements("/repair/findings")) {
        if (state.text(finding + "/what") == "record_lost")
          ids.push_back(state.json(finding + "/name"));
      }
      s_.require(ids.size() == left, "manual", "data without a record stays until it is discarded",
                 fmt::format("{} should lack their records: {}", left, state.json("/repair")));
      if (left == 0) return;
      write(R"(admin POST /recovery {"discard":)" + ids[s_.choices().choose(left)] +
            "} | gets 204");
      await_repair();
    }
  }

  void lose_logs_after_stop() {
    put_item("events", "last");
    s_.sleep(150ms);
    // A handover would leave a vote at the very end of the log, which no node need survive losing.
    const NodeId last(1);
    for (const NodeId node : s_.nodes()) {
      if (node != last) s_.kill(node);
    }
    s_.request_stop(last);
    s_.await("drain", "a node did not stop", 10s, [&] { return !s_.is_running(last); });
    lose_logs();
    demand("a node saves its state when it stops", get_event("last") + " | has last");
  }

  BuiltInScript& s_;
  ManualCheck manual_{s_};
  std::optional<DrawnKnobs> knobs_;
  const std::size_t lost_items_ = 1 + s_.choices().choose(5);
  std::list<Overwrite> overwrites_;
};

void lost_settings(BuiltInScript& s) {
  const auto nodes = pick<std::size_t>(s.choices(), {1, 1, 1, 3});
  NodeConfig& config =
      s.options().own_cluster.emplace(scenario_config(nodes, 1 + s.choices().choose(2)));
  config.admin_token = kOperatorToken;
  LostSettings(s).run();
}

}  // namespace

ScenarioRows lost_settings_rows() {
  // clang-format off
  return {
    {.name = "lost_settings",
     .promise = "The loss of all logs costs only the unsaved writes, brings no old value back, and "
                "lifts no protection of a bucket, table or queue.",
     .paths = {"manual: lost settings were checked"},
     .options = {.probes = false, .keeps_writes = false},
     .script = lost_settings},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts
