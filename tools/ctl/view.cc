// Tested by tests/tools/ctl/view_test.cc.
#include "tools/ctl/view.h"

#include <algorithm>
#include <boost/json.hpp>

#include "admin/requests/json_body.h"
#include "admin/requests/key_text.h"
#include "core/s3/store/records.h"

namespace keelson::ctl {

namespace json = boost::json;

namespace {

using admin::text_in;

std::uint64_t number_at(const json::object& object, const char* name) {
  const json::value* const value = object.if_contains(name);
  if (value == nullptr) return 0;
  if (value->is_uint64()) return value->get_uint64();
  return value->is_int64() ? static_cast<std::uint64_t>(value->get_int64()) : 0;
}

const json::array& array_at(const json::object& object, const char* name) {
  static const json::array kNone;
  const json::value* const value = object.if_contains(name);
  return value != nullptr && value->is_array() ? value->get_array() : kNone;
}

GroupView to_group(const json::object& object) {
  GroupView group{.id = text_in(object, "group_id"),
                  .leader = text_in(object, "leader_id"),
                  .term = number_at(object, "term"),
                  .commit_index = number_at(object, "commit_index"),
                  .applied_index = number_at(object, "applied_index"),
                  .last_log_index = number_at(object, "last_log_index"),
                  .configuration_index = number_at(object, "configuration_index"),
                  .is_joint = admin::flag_in(object, "is_joint"),
                  .members = {}};
  for (const json::value& each : array_at(object, "members")) {
    if (!each.is_object()) continue;
    const json::object& member = each.get_object();
    group.members.push_back({.id = text_in(member, "id"),
                             .role = text_in(member, "role"),
                             .match_index = number_at(member, "match_index"),
                             .address = text_in(member, "address"),
                             .incarnation = text_in(member, "incarnation")});
  }
  return group;
}

Result<json::object> parse(const std::string& body, const char* demanded) {
  auto object = admin::parse_object(body);
  if (!object || !object->contains(demanded)) {
    return Error{ErrorCode::corrupt, "this is not the admin API of a Keelson node"};
  }
  return *std::move(object);
}

}  // namespace

const MemberView* GroupView::find(const std::string& node) const {
  const auto found = std::find_if(members.begin(), members.end(),
                                  [&](const MemberView& member) { return member.id == node; });
  return found == members.end() ? nullptr : &*found;
}

Result<ClusterView> parse_cluster(const std::string& body) {
  TRY(const json::object object, parse(body, "groups"));
  ClusterView cluster{.node_id = text_in(object, "node_id"),
                      .cluster_id = text_in(object, "cluster_id"),
                      .version = text_in(object, "version"),
                      .groups = {}};
  for (const json::value& group : array_at(object, "groups")) {
    if (group.is_object()) cluster.groups.push_back(to_group(group.get_object()));
  }
  return cluster;
}

Result<OverviewView> parse_overview(const std::string& body) {
  TRY(const json::object object, parse(body, "well"));
  OverviewView view{.is_well = object.at("well") == true, .reasons = {}, .nodes = {}};
  for (const json::value& each : array_at(object, "reasons")) {
    if (each.is_object()) view.reasons.push_back(text_in(each.get_object(), "text"));
  }
  for (const json::value& each : array_at(object, "nodes")) {
    if (!each.is_object()) continue;
    const json::object& node = each.get_object();
    const json::value* const free = node.if_contains("disk_free");
    view.nodes.push_back({.id = text_in(node, "id"),
                          .version = text_in(node, "version"),
                          .disk_free = free == nullptr || free->is_null()
                                           ? std::nullopt
                                           : std::optional(number_at(node, "disk_free")),
                          .is_draining = admin::flag_in(node, "draining"),
                          .rolled_back_at = text_in(node, "rolled_back_at")});
  }
  view.recovered_to = text_in(object, "recovered_to");
  for (const json::value& each : array_at(object, "diverged")) {
    if (each.is_string()) view.diverged.emplace_back(each.get_string().c_str());
  }
  return view;
}

Result<GroupView> parse_group(const std::string& body) {
  TRY(const json::object object, parse(body, "group_id"));
  return to_group(object);
}

const ShardView* ShardsView::find(const std::string& from) const {
  const auto found = std::find_if(shards.begin(), shards.end(),
                                  [&](const ShardView& shard) { return shard.from == from; });
  return found == shards.end() ? nullptr : &*found;
}

Result<ShardsView> parse_shards(const std::string& body) {
  TRY(const json::object object, parse(body, "shards"));
  ShardsView view{.version = number_at(object, "version"), .shards = {}, .move = std::nullopt};
  for (const json::value& each : array_at(object, "shards")) {
    if (!each.is_object()) continue;
    const json::object& shard = each.get_object();
    view.shards.push_back({.from = text_in(shard, "from"),
                           .to = text_in(shard, "to"),
                           .group = text_in(shard, "group"),
                           .leader = text_in(shard, "leader_id")});
  }
  const json::value* const moving = object.if_contains("move");
  if (moving == nullptr || !moving->is_object()) return view;
  const json::object& move = moving->get_object();
  view.move = MoveView{.from = text_in(move, "from"),
                       .to = text_in(move, "to"),
                       .source = text_in(move, "source"),
                       .target = text_in(move, "target"),
                       .phase = text_in(move, "phase")};
  return view;
}

Result<std::string> parse_key(const std::string& text) {
  constexpr std::string_view kS3 = "s3://";
  if (!text.starts_with(kS3)) {
    TRY(const Bytes key, admin::parse_key_text(text));
    return admin::key_text(key);
  }
  const std::size_t slash = text.find('/', kS3.size());
  const std::string bucket = text.substr(kS3.size(), slash - kS3.size());
  if (slash == std::string::npos || !api::s3::is_valid_bucket_name(bucket)) {
    return Error{ErrorCode::invalid_argument, "is not of the form s3://BUCKET/OBJECT"};
  }
  return admin::key_text(api::s3::object_record_key(bucket, text.substr(slash + 1)));
}

std::string beginning(const std::string& key) { return key.empty() ? "''" : key; }

std::string ending(const std::string& key) { return key.empty() ? "(end)" : key; }

std::string text_field(const std::string& body, const char* name) {
  return text_in(admin::parse_object(body).value_or(json::object()), name);
}

std::uint64_t number_field(const std::string& body, const char* name) {
  return number_at(admin::parse_object(body).value_or(json::object()), name);
}

std::string table(const std::vector<std::vector<std::string>>& rows) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string text;
  for (const auto& row : rows) {
    std::string line;
    for (std::size_t i = 0; i < row.size(); ++i) {
      line += row[i] + std::string(widths[i] + 2 - row[i].size(), ' ');
    }
    text += line.substr(0, line.find_last_not_of(' ') + 1) + "\n";
  }
  return text;
}

}  // namespace keelson::ctl
