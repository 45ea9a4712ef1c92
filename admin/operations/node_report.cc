// Tested by tests/admin/overview_test.cc.
#include <boost/json.hpp>

#include "admin/cluster/operator_request.h"
#include "admin/operations/overview.h"
#include "admin/requests/json_body.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

const json::object& object_of(const json::object& object, const char* name) {
  static const json::object kNone;
  const json::value* const value = object.if_contains(name);
  return value != nullptr && value->is_object() ? value->get_object() : kNone;
}

std::vector<std::string> texts_of(const json::value* list) {
  std::vector<std::string> texts;
  if (list == nullptr || !list->is_array()) return texts;
  for (const json::value& text : list->get_array()) {
    if (text.is_string()) texts.emplace_back(text.get_string());
  }
  return texts;
}

std::vector<NodeId> nodes_of(const json::value* list) {
  std::vector<NodeId> nodes;
  for (const std::string& name : texts_of(list)) {
    if (const auto node = parse_node_id(name)) nodes.push_back(*node);
  }
  return nodes;
}

std::set<GroupId> group_set(const json::value* list) {
  std::set<GroupId> groups;
  for (const std::string& name : texts_of(list)) {
    if (const auto group = parse_group_id(name)) groups.insert(*group);
  }
  return groups;
}

void decode_groups(const json::object& groups, NodeReport& report) {
  for (const auto& field : groups) {
    const auto group = parse_group_id(field.key());
    const json::object* const said = field.value().if_object();
    if (!group || said == nullptr) continue;
    report.groups[*group] = {.is_leader = flag_in(*said, "is_leader"),
                             .commit_index = raft::LogIndex(number_in(*said, "commit_index")),
                             .applied_index = raft::LogIndex(number_in(*said, "applied_index")),
                             .voters = nodes_of(said->if_contains("voters")),
                             .is_joint = flag_in(*said, "is_joint"),
                             .awaits_admission = flag_in(*said, "awaits_admission"),
                             .snapshot_bytes = number_in(*said, "snapshot_bytes")};
  }
}

}  // namespace

std::string encode_indexes(const GroupIndexes& indexes) {
  json::object all;
  for (const auto& [group, index] : indexes) all[to_string(group)] = index.value;
  return json::serialize(all);
}

GroupIndexes decode_indexes(std::string_view text) {
  GroupIndexes indexes;
  const json::object all = parse_object(text).value_or(json::object());
  for (const auto& field : all) {
    const std::string_view name = field.key();
    const auto group = parse_group_id(name);
    const std::uint64_t index = number_in(all, name);
    if (group && index > 0) indexes[*group] = raft::LogIndex(index);
  }
  return indexes;
}

std::string NodeReport::encode() const {
  json::object reach;
  for (const auto& [node, ms] : sees) {
    reach[to_string(node)] = ms ? json::value(*ms) : json::value();
  }
  json::object all;
  for (const auto& [group, said] : groups) {
    json::array voters;
    for (const NodeId voter : said.voters) voters.emplace_back(to_string(voter));
    all[to_string(group)] = json::object{{"is_leader", said.is_leader},
                                         {"commit_index", said.commit_index.value},
                                         {"applied_index", said.applied_index.value},
                                         {"voters", std::move(voters)},
                                         {"is_joint", said.is_joint},
                                         {"awaits_admission", said.awaits_admission},
                                         {"snapshot_bytes", said.snapshot_bytes}};
  }
  json::object foreign;
  for (const auto& [node, cluster] : foreign_peers) foreign[to_string(node)] = cluster;
  json::array parted;
  for (const NodeId node : parted_peers) parted.emplace_back(to_string(node));
  json::array kept;
  for (const GroupId group : kept_groups) kept.emplace_back(to_string(group));
  return json::serialize(json::object{
      {"id", to_string(id)},
      {"version", version},
      {"disk_free", disk_free ? json::value(*disk_free) : json::value()},
      {"is_disk_low", is_disk_low},
      {"is_disk_full", is_disk_full},
      {"is_draining", is_draining},
      {"wall_ms", wall_ms},
      {"rolled_back_ms", rolled_back_ms ? json::value(*rolled_back_ms) : json::value()},
      {"resumed_from_ms", resumed_from_ms ? json::value(*resumed_from_ms) : json::value()},
      {"obstacle_to_resuming", obstacle_to_resuming},
      {"parted_peers", std::move(parted)},
      {"kept_groups", std::move(kept)},
      {"disk_size", disk_size ? json::value(*disk_size) : json::value()},
      {"certificate_ends", json::value_from(certificate_ends)},
      {"foreign_peers", std::move(foreign)},
      {"key_problem", key_problem},
      {"date_problem", date_problem},
      {"listeners", json::value_from(listeners)},
      {"planner_stalls", json::array(planner_stalls.begin(), planner_stalls.end())},
      {"job_stalls", json::array(job_stalls.begin(), job_stalls.end())},
      {"damaged_values", json::array(damaged_values.begin(), damaged_values.end())},
      {"state_damage", state_damage},
      {"disk_problems", json::array(disk_problems.begin(), disk_problems.end())},
      {"sees", std::move(reach)},
      {"groups", std::move(all)}});
}

std::optional<NodeReport> NodeReport::decode(std::string_view text) {
  const auto parsed = parse_object(text);
  if (!parsed) return std::nullopt;
  const json::object& said = *parsed;
  const auto id = parse_node_id(text_in(said, "id"));
  const json::value* const version = said.if_contains("version");
  if (!id || version == nullptr || !version->is_string()) return std::nullopt;
  NodeReport report{.id = *id, .version = text_in(said, "version")};
  const auto is_told = [&said](const char* name) {
    return said.contains(name) && !said.at(name).is_null();
  };
  if (is_told("disk_free")) report.disk_free = number_in(said, "disk_free");
  if (is_told("rolled_back_ms")) report.rolled_back_ms = number_in(said, "rolled_back_ms");
  if (is_told("resumed_from_ms")) report.resumed_from_ms = number_in(said, "resumed_from_ms");
  report.obstacle_to_resuming = text_in(said, "obstacle_to_resuming");
  report.parted_peers = nodes_of(said.if_contains("parted_peers"));
  report.kept_groups = group_set(said.if_contains("kept_groups"));
  if (is_told("disk_size")) report.disk_size = number_in(said, "disk_size");
  for (const auto& field : object_of(said, "certificate_ends")) {
    if (!field.value().is_int64()) continue;
    report.certificate_ends[std::string(field.key())] = field.value().get_int64();
  }
  for (const auto& field : object_of(said, "foreign_peers")) {
    const auto node = parse_node_id(field.key());
    if (!node || !field.value().is_string()) continue;
    report.foreign_peers[*node] = std::string(field.value().get_string());
  }
  for (const auto& field : object_of(said, "listeners")) {
    if (!field.value().is_string()) continue;
    report.listeners[std::string(field.key())] = std::string(field.value().get_string());
  }
  report.planner_stalls = texts_of(said.if_contains("planner_stalls"));
  report.job_stalls = texts_of(said.if_contains("job_stalls"));
  report.damaged_values = texts_of(said.if_contains("damaged_values"));
  report.state_damage = text_in(said, "state_damage");
  report.disk_problems = texts_of(said.if_contains("disk_problems"));
  report.is_disk_low = flag_in(said, "is_disk_low");
  report.key_problem = text_in(said, "key_problem");
  report.date_problem = text_in(said, "date_problem");
  report.is_disk_full = flag_in(said, "is_disk_full");
  report.is_draining = flag_in(said, "is_draining");
  report.wall_ms = static_cast<std::int64_t>(number_in(said, "wall_ms"));
  for (const auto& field : object_of(said, "sees")) {
    const auto node = parse_node_id(field.key());
    if (!node) continue;
    auto& ms = report.sees[*node];
    if (field.value().is_int64()) ms = field.value().get_int64();
  }
  decode_groups(object_of(said, "groups"), report);
  return report;
}

}  // namespace keelson::admin
