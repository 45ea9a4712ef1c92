// Tested by the scenario lost_majority and tests/real/operations/test_recovery.py.
#include "admin/operations/recovery_api.h"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <map>
#include <string>
#include <vector>

#include "admin/cluster/operator_request.h"
#include "admin/requests/json_body.h"
#include "admin/requests/key_text.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/kv/spread.h"
#include "core/recovery/consent.h"
#include "core/recovery/doubts.h"
#include "core/recovery/recovery.h"
#include "core/s3/store/records.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson::admin {

namespace {

// A bucket, table or queue.
struct Owner {
  std::string name;
  std::vector<kv::KeyRange> ranges = {};
};

kv::KeyRange whole_spread(BytesView name) {
  return {kv::spread(name), kv::end_of(kv::spread(name))};
}

Owner bucket_in(const kv::Row& row) {
  const std::string name = api::s3::bucket_of_entry(row.key);
  return {name, {whole_spread(name)}};
}

// Every request for a table or a queue needs its record, so the record's own key counts.
Owner table_in(const kv::Row& row) {
  Owner owner{api::dynamodb::name_of_table_record(row.key), {{row.key, row.key + '\0'}}};
  const auto table = api::dynamodb::Table::decode(row.value.value, row.value.version);
  for (std::uint32_t i = 0; table && i < table->partitions; ++i) {
    owner.ranges.push_back(api::dynamodb::partition_range(table->id, i, table->partitions));
  }
  return owner;
}

Owner queue_in(const kv::Row& row) {
  const std::string name = api::sqs::name_of_queue_record(row.key);
  return {name, {whole_spread(name), {row.key, row.key + '\0'}}};
}

struct OwnerList {
  const char* name;
  kv::KeyRange range;
  Owner (*read)(const kv::Row&) = nullptr;
};

// Looks at the survivors' replicas, and needs no leader.
class Survivors {
 public:
  using Visit = std::function<void(const kv::Row&)>;

  Survivors(const std::set<GroupId>& lost, recovery::Recovery& recovery,
            const recovery::Survey& survey, const kv::ShardMap& map)
      : lost_(lost), recovery_(recovery), survey_(survey), maps_{map} {}

  // The recovery may end with a later map than any that a survivor has applied.
  Result<void> add_map_of_log(Deadline deadline) {
    const recovery::Replica* const best = survey_.best_replica(GroupId(0));
    if (!lost_.contains(GroupId(0)) || best == nullptr) return {};
    const auto note = [this](const kv::Row& row) {
      auto map = kv::decode_shard_map(row.value.value);
      if (map && map->version() > maps_.front().version()) maps_.push_back(*std::move(map));
    };
    const Bytes row(kv::kShardMapRow);
    return recovery_.visit_rows_with_log(*best, {row, row + '\0'}, note, deadline);
  }

  bool is_affected(const kv::KeyRange& range) const {
    return std::ranges::any_of(parts_of(range),
                               [&](const auto& part) { return lost_.contains(part.first); });
  }

  // Returns false if a part of the catalogue has no replica.
  Result<bool> visit_catalogue(const kv::KeyRange& range, const Visit& visit, Deadline deadline) {
    bool is_complete = true;
    for (const auto& [group, part] : parts_of(range)) {
      const recovery::Replica* const replica = survey_.best_replica(group);
      is_complete = is_complete && replica != nullptr;
      if (replica != nullptr) TRY(recovery_.visit_rows_with_log(*replica, part, visit, deadline));
    }
    return is_complete;
  }

  // Earlier releases let a copy share the bytes of another bucket.
  Result<bool> has_affected_copy(const std::string& bucket, Deadline deadline) {
    bool is_found = false;
    const auto note = [&](const kv::Row& row) {
      const auto object = api::s3::ObjectRecord::decode(row.value.value);
      if (!object) return;
      for (const api::s3::Piece& piece : object->pieces) {
        is_found = is_found || (!piece.bucket.empty() && is_affected(whole_spread(piece.bucket)));
      }
    };
    for (const auto& rows :
         {api::s3::object_records(bucket), api::s3::all_version_records(bucket)}) {
      for (const auto& [group, part] : parts_of(rows)) {
        const recovery::Replica* const leader = survey_.leader(group);
        const recovery::Replica* const best =
            leader != nullptr ? leader : survey_.best_replica(group);
        if (best != nullptr) TRY(recovery_.visit_rows(*best, part, note, deadline));
      }
    }
    return is_found;
  }

 private:
  std::vector<std::pair<GroupId, kv::KeyRange>> parts_of(const kv::KeyRange& range) const {
    std::vector<std::pair<GroupId, kv::KeyRange>> parts;
    for (const kv::ShardMap& map : maps_) {
      for (auto& part : map.parts_of(range)) {
        if (std::ranges::count(parts, part) == 0) parts.push_back(std::move(part));
      }
    }
    return parts;
  }

  const std::set<GroupId>& lost_;
  recovery::Recovery& recovery_;
  const recovery::Survey& survey_;
  std::vector<kv::ShardMap> maps_;
};

}  // namespace

namespace json = boost::json;

namespace {

json::array open_transactions(const recovery::Survey& survey) {
  std::set<GroupId> involved;
  for (const GroupId group : survey.groups()) {
    if (survey.is_lost(group) || survey.epoch_of(group) != raft::Epoch()) involved.insert(group);
  }
  std::set<std::string> ids;
  for (const GroupId group : survey.groups()) {
    const recovery::Replica* const leader = survey.leader(group);
    const recovery::Replica* const best = leader != nullptr ? leader : survey.best_replica(group);
    if (best == nullptr) continue;
    for (const kv::Lock& lock : best->locks) {
      if (involved.contains(group) || involved.contains(lock.primary)) {
        ids.insert(to_hex(lock.transaction));
      }
    }
  }
  json::array list(ids.begin(), ids.end());
  return list;
}

const char* name_of_loss(recovery::Loss loss) {
  constexpr const char* kNames[] = {"nothing", "damaged_rows", "latest_writes", "whole_group"};
  return kNames[static_cast<std::size_t>(loss)];
}

// They are not ranked, because no node knows how old the last backup is, or how many writes only
// the missing replicas had.
json::array ways_json(const recovery::Plan& plan) {
  json::array ways;
  if (plan.groups.empty()) return ways;
  if (plan.may_return) ways.push_back({{"action", "start_nodes"}, {"loses", "nothing"}});
  ways.push_back({{"action", "recover"}, {"loses", name_of_loss(plan.loss())}});
  ways.push_back({{"action", "restore"}, {"loses", "since_backup"}});
  return ways;
}

json::array rooms_json(const recovery::Plan& plan) {
  json::array rooms;
  for (const auto& [node, room] : plan.rooms) {
    rooms.push_back({{"node", to_string(node)},
                     {"needed_bytes", room.needed_bytes},
                     {"free_bytes", room.free_bytes},
                     {"restarts", plan.restarts.contains(node)}});
  }
  return rooms;
}

json::array snapshots_json(const recovery::Survey& survey) {
  json::array snapshots;
  for (const GroupId group : survey.groups()) {
    for (const recovery::Replica* const replica : survey.replicas_of(group)) {
      if (replica->snapshot_bytes == 0) continue;
      snapshots.push_back({{"group", to_string(group)},
                           {"node", to_string(replica->node)},
                           {"received_bytes", replica->snapshot_bytes}});
    }
  }
  return snapshots;
}

// A range with all keys of the services is no measure of a loss.
json::value measure_json(const std::vector<kv::KeyRange>& ranges) {
  if (!ranges.empty() && ranges.back().to.empty() && ranges.back().from <= kv::first_user_key({}))
    return nullptr;
  const auto rows = std::ranges::count_if(
      ranges, [](const kv::KeyRange& one) { return one == recovery::range_of_key(one.from); });
  return json::object{{"rows", rows}, {"ranges", std::ssize(ranges) - rows}};
}

json::object replica_json(const recovery::Replica& replica, const recovery::Survey& survey) {
  json::object facts{{"node", to_string(replica.node)},
                     {"term", replica.last_term.value},
                     {"index", replica.last_index.value},
                     {"is_damaged", replica.is_damaged || replica.lacks_entries},
                     {"unreadable_entries", replica.unreadable_entries}};
  if (replica.is_damaged)
    facts["unreadable_state"] = measure_json(survey.unreadable(replica.group));
  return facts;
}

json::object lost_group_json(const recovery::GroupPlan& plan, const recovery::Survey& survey,
                             const kv::ShardMap& map) {
  const GroupId group = plan.group;
  json::object lost{{"id", to_string(group)},
                    {"has_keys", std::ranges::count(map.shards(), group, &kv::Shard::group) > 0},
                    {"replica", nullptr},
                    {"founder", to_string(plan.founder)},
                    {"new_voters", json::array()},
                    {"need_snapshots", json::array()},
                    {"greatest_loss", measure_json(plan.greatest_loss)}};
  for (const NodeId id : plan.members.nodes()) {
    if (!plan.members.is_voter(id)) continue;
    lost["new_voters"].as_array().emplace_back(to_string(id));
    if (id != plan.founder && !plan.in_place.contains(id))
      lost["need_snapshots"].as_array().emplace_back(to_string(id));
  }
  json::array voters;
  if (const recovery::Replica* const best = survey.best_replica(group)) {
    for (const NodeId id : best->configuration.nodes()) {
      if (best->configuration.is_voter(id)) voters.emplace_back(to_string(id));
    }
    lost["replica"] = replica_json(*best, survey);
  }
  lost["loses"] = name_of_loss(plan.loss);
  lost["is_being_measured"] = plan.is_being_measured;
  lost["plan"] = to_string(recovery::consent_to(plan));
  lost["voters"] = std::move(voters);
  return lost;
}

json::object recovered_json(const recovery::Recovered& recovered) {
  json::array ranges;
  for (const kv::KeyRange& range : recovered.lost) {
    ranges.push_back(json::object{{"from", key_text(range.from)}, {"to", key_text(range.to)}});
  }
  return {{"id", to_string(recovered.group)},
          {"node", to_string(recovered.node)},
          {"index", recovered.last_index.value},
          {"lost_ranges", std::move(ranges)}};
}

json::object repair_json(recovery::Recovery& recovery, const recovery::Survey& survey,
                         Deadline deadline) {
  constexpr const char* kStates[] = {"none", "due", "done"};
  constexpr Duration kPatience = std::chrono::seconds(1);
  json::object repair{
      {"state", "unknown"}, {"waits_for_acceptance", false}, {"findings", json::array()}};
  if (survey.leader(GroupId(0)) == nullptr || survey.is_lost(GroupId(0))) return repair;
  const Deadline soon = std::min(deadline, Deadline::in(recovery.clock(), kPatience));
  const auto report = recovery.repairs().report(soon);
  if (!report) return repair;
  // A shard with gaps cannot leave its group, and after a recovery it serves nothing until it has.
  if (const auto& move = survey.newest_map().move(); move && !move->is_switched) {
    const auto gaps = recovery.losses().gaps_in(move->range, soon);
    repair["waits_for_acceptance"] = gaps && !gaps->ranges.empty();
  }
  repair["state"] = kStates[static_cast<std::size_t>(report->state)];
  for (const recovery::Finding& finding : report->findings) {
    repair["findings"].as_array().push_back(json::object{{"kind", finding.kind},
                                                         {"name", finding.name},
                                                         {"what", finding.what},
                                                         {"item", finding.item},
                                                         {"text", finding.text},
                                                         {"is_loss", finding.is_loss}});
  }
  return repair;
}

Result<json::object> describe_losses(recovery::Recovery& recovery, Deadline deadline) {
  recovery::Survey survey = recovery.survey(deadline);
  // An examination reads all rows in the background, so it is only asked for if it matters.
  if (!recovery::plan(survey).groups.empty()) survey = recovery.survey(deadline, /*examines=*/true);
  json::array answered;
  json::array silent;
  json::array without_leader;
  const recovery::Plan plan = recovery::plan(survey);
  for (const auto& [node, report] : survey.reports()) answered.emplace_back(to_string(node));
  for (const GroupId group : survey.groups()) {
    // The first leader of an epoch serves only when a majority has its state.
    const recovery::Replica* const leader = survey.leader(group);
    const bool waits = leader != nullptr && leader->applied == leader->log_start.index &&
                       leader->log_start.term == raft::first_term_of(raft::epoch_of(leader->term));
    if (leader == nullptr || waits) without_leader.emplace_back(to_string(group));
  }
  // A log that may lack entries may also lack later members, which the operator should start.
  const bool may_lack_members = plan.loss() >= recovery::Loss::latest_writes;
  for (const NodeId node : may_lack_members ? survey.silent_peers() : plan.silent)
    silent.emplace_back(to_string(node));
  json::object body{{"answered", std::move(answered)},
                    {"silent", std::move(silent)},
                    {"without_leader", std::move(without_leader)},
                    {"transactions", open_transactions(survey)},
                    {"lost", json::array()},
                    {"ways", ways_json(plan)},
                    {"rooms", rooms_json(plan)},
                    {"snapshots", snapshots_json(survey)},
                    {"obstacle", nullptr},
                    {"affected", nullptr},
                    {"repair", repair_json(recovery, survey, deadline)}};
  if (plan.groups.empty()) return body;
  if (plan.obstacle) body["obstacle"] = plan.obstacle->message;
  TRY(recovery::check_is_complete(survey));
  TRY(const kv::ShardMap map, recovery.shard_map(survey, deadline));
  for (const recovery::GroupPlan& one : plan.groups)
    body["lost"].as_array().push_back(lost_group_json(one, survey, map));
  TRY(body["affected"], affected_by(plan.ids(), recovery, survey, map, deadline));
  return body;
}

// Reads a list of groups or of nodes. A field that is missing is an empty list.
template <typename Id>
OrRefusal<std::set<Id>> ids_in(const JsonBody& body, std::string_view name,
                               std::optional<Id> (*parse)(std::string_view)) {
  const std::string form = "must be a list of names such as " + to_string(Id(1));
  std::set<Id> ids;
  const json::value* const list = body.find(name);
  if (list == nullptr) return ids;
  if (!list->is_array()) return bad_field(name, form);
  for (const json::value& text : list->as_array()) {
    const std::optional<Id> id = parse(text.is_string() ? text.as_string().c_str() : "");
    if (!id) return bad_field(name, form);
    ids.insert(*id);
  }
  return ids;
}

OrRefusal<std::vector<recovery::Consent>> consents_in(const json::value& list) {
  constexpr const char* kForm = "must list the `plan` of each group, as it was shown";
  if (!list.is_array()) return bad_field("plan", kForm);
  std::vector<recovery::Consent> consents;
  for (const json::value& text : list.get_array()) {
    const auto consent = recovery::parse_consent(text.is_string() ? text.get_string().c_str() : "");
    if (!consent) return bad_field("plan", kForm);
    consents.push_back(*consent);
  }
  return consents;
}

bool is_only_field(const JsonBody& body, std::string_view name) {
  return std::ranges::all_of(
      std::array{"accept_data_loss", "accept_lost_values", "discard", "lost", "plan", "repair"},
      [&](const char* other) { return other == name || body.find(other) == nullptr; });
}

OrRefusal<void> expect_only_flag(const JsonBody& body, std::string_view name) {
  TRY(const bool is_set, body.flag(name));
  if (is_set && is_only_field(body, name)) return {};
  return bad_field(name, "must be true, and the only field");
}

api::HttpResponse discard_stray(recovery::Recovery& recovery, const JsonBody& body,
                                Deadline deadline) {
  TRY(const std::string id, body.text("discard"));
  if (!is_only_field(body, "discard")) return bad_field("discard", "must be the only field");
  const auto report = recovery.repairs().report(deadline);
  if (!report) return explain_error(report.error());
  const auto is_stray = [&](const recovery::Finding& finding) {
    return finding.what == "record_lost" && finding.name == id;
  };
  if (std::ranges::none_of(report->findings, is_stray)) {
    return bad_field("discard", "must be an id that the last repair lists without a record");
  }
  const auto requested = recovery.repairs().request(deadline, id);
  return requested ? no_content() : explain_error(requested.error());
}

api::HttpResponse request_repair(recovery::Recovery& recovery, const JsonBody& body,
                                 Deadline deadline) {
  TRY(expect_only_flag(body, "repair"));
  const auto requested = recovery.repairs().request(deadline);
  return requested ? no_content() : explain_error(requested.error());
}

api::HttpResponse accept_lost_values(recovery::Recovery& recovery, const JsonBody& body,
                                     Deadline deadline) {
  TRY(expect_only_flag(body, "accept_lost_values"));
  const auto names = recovery.accept_losses(deadline);
  if (!names) return explain_error(names.error());
  return json_answer(200, json::object{{"accepted", json::array(names->begin(), names->end())}});
}

}  // namespace

api::HttpResponse serve_recovery(recovery::Recovery& recovery, const api::HttpRequest& request,
                                 const Caller& caller, Deadline deadline) {
  TRY(expect_method(request, {"GET", "HEAD", "POST"}));
  TRY(expect_allowed(request, caller));
  if (is_read(request)) {
    const auto losses = describe_losses(recovery, deadline);
    return losses ? json_answer(200, *losses) : explain_error(losses.error());
  }
  TRY(const JsonBody body, JsonBody::of(request, {"accept_data_loss", "accept_lost_values",
                                                  "discard", "lost", "plan", "repair"}));
  if (body.find("discard") != nullptr) return discard_stray(recovery, body, deadline);
  if (body.find("accept_lost_values") != nullptr)
    return accept_lost_values(recovery, body, deadline);
  if (body.find("repair") != nullptr) return request_repair(recovery, body, deadline);
  TRY(const std::set<GroupId> groups, ids_in(body, "accept_data_loss", parse_group_id));
  TRY(const std::set<NodeId> machines, ids_in(body, "lost", parse_node_id));
  if (groups.empty()) return bad_field("accept_data_loss", "must name the groups to recover");
  recovery::Order order{groups, machines};
  if (const json::value* const plan = body.find("plan")) {
    TRY(order.consents, consents_in(*plan));
  }
  const auto recovered = recovery.run(order, deadline);
  if (!recovered) return explain_error(recovered.error());
  json::array list;
  for (const recovery::Recovered& group : *recovered) list.push_back(recovered_json(group));
  return json_answer(200,
                     json::object{{"recovered", std::move(list)},
                                  {"transactions", open_transactions(recovery.survey(deadline))}});
}

Result<boost::json::object> affected_by(const std::set<GroupId>& groups,
                                        recovery::Recovery& recovery,
                                        const recovery::Survey& survey, const kv::ShardMap& map,
                                        Deadline deadline) {
  // The search for copies reads the records of all objects, and the operator is waiting.
  constexpr Duration kSearchTime = std::chrono::seconds(2);
  Survivors survivors(groups, recovery, survey, map);
  TRY(survivors.add_map_of_log(deadline));
  const auto is_affected = [&](const kv::KeyRange& range) { return survivors.is_affected(range); };
  const OwnerList lists[] = {{"buckets", api::s3::bucket_entries(), bucket_in},
                             {"tables", api::dynamodb::table_records(), table_in},
                             {"queues", api::sqs::queue_records(), queue_in},
                             {"topics", whole_spread("sns")},
                             {"users", whole_spread("access")}};
  std::map<std::string, std::set<std::string>> names;
  std::set<std::string> other_buckets;
  boost::json::array catalogues;
  boost::json::array unknown;
  for (const OwnerList& list : lists) {
    if (is_affected(list.range)) catalogues.emplace_back(list.name);
    if (list.read == nullptr) continue;
    std::set<std::string>& named = names[list.name];
    const auto note = [&](const kv::Row& row) {
      const Owner owner = list.read(row);
      if (std::ranges::any_of(owner.ranges, is_affected)) {
        named.insert(owner.name);
      } else if (list.read == bucket_in) {
        other_buckets.insert(owner.name);
      }
    };
    TRY(const bool is_complete, survivors.visit_catalogue(list.range, note, deadline));
    if (!is_complete) unknown.emplace_back(list.name);
  }
  const Deadline soon = std::min(deadline, Deadline::in(recovery.clock(), kSearchTime));
  boost::json::array unsearched;
  for (const std::string& bucket : other_buckets) {
    const Result<bool> has_copy = survivors.has_affected_copy(bucket, soon);
    if (!has_copy) unsearched.emplace_back(bucket);
    if (has_copy && *has_copy) names["buckets"].insert(bucket);
  }
  boost::json::object affected{{"catalogues", std::move(catalogues)},
                               {"unknown", std::move(unknown)},
                               {"unsearched", std::move(unsearched)}};
  for (const auto& [list, named] : names) {
    affected[list] = boost::json::array(named.begin(), named.end());
  }
  return affected;
}

}  // namespace keelson::admin
