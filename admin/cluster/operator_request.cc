// Tested by tests/admin/operator_request_test.cc.
#include "admin/cluster/operator_request.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>

#include "admin/requests/json_body.h"
#include "admin/requests/key_text.h"
#include "core/base/number.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

constexpr std::array<std::string_view, 6> kGroupVerbs = {"transfer", "learners", "promote",
                                                         "demote",   "remove",   "replace"};
constexpr const char* kSplit = "split";
constexpr const char* kMove = "move";
constexpr const char* kIndex = "configuration_index";

// A text, or nothing where the field is missing.
OrRefusal<std::optional<std::string>> optional_text(const JsonBody& body, const char* name) {
  const json::value* const value = body.find(name);
  if (value == nullptr) return std::optional<std::string>();
  if (!value->is_string()) return bad_field(name, "must be a string");
  return std::optional(std::string(value->get_string()));
}

OrRefusal<std::optional<NodeId>> optional_node(const JsonBody& body, const char* name) {
  TRY(const auto text, optional_text(body, name));
  if (!text) return std::optional<NodeId>();
  const auto node = parse_node_id(*text);
  if (!node) return bad_field(name, fmt::format("'{}' is not a node id: n1, n2, ...", *text));
  return node;
}

OrRefusal<NodeId> node_in(const JsonBody& body, const char* name) {
  TRY(const auto found, optional_node(body, name));
  if (!found) return bad_field(name, "is missing: which node?");
  return *found;
}

OrRefusal<bool> optional_flag(const JsonBody& body, const char* name) {
  if (body.find(name) == nullptr) return false;
  return body.flag(name);
}

OrRefusal<Incarnation> optional_incarnation(const JsonBody& body, const char* name) {
  TRY(const auto text, optional_text(body, name));
  if (!text) return Incarnation(0);
  const auto number = parse_number<std::uint64_t>(*text, 16);
  if (text->size() != 16 || !number || *number == 0) {
    return bad_field(name, fmt::format("'{}' is not 16 hex digits", *text));
  }
  return Incarnation(*number);
}

OrRefusal<Bytes> key_in(const JsonBody& body, const char* name) {
  TRY(const auto text, optional_text(body, name));
  if (!text) return bad_field(name, "is missing: a percent-encoded key");
  auto key = parse_key_text(*text);
  if (!key) return bad_field(name, key.error().message);
  return *std::move(key);
}

OrRefusal<GroupId> group_in(const JsonBody& body, const char* name) {
  TRY(const auto text, optional_text(body, name));
  if (!text) return bad_field(name, "is missing: which group?");
  const auto group = parse_group_id(*text);
  if (!group) return bad_field(name, fmt::format("'{}' is not a group id: g0, g1, ...", *text));
  return *group;
}

// `where` says where to find the number.
OrRefusal<std::uint64_t> number_of(const JsonBody& body, const char* name, std::string_view where) {
  const json::value* const value = body.find(name);
  if (value == nullptr) return bad_field(name, fmt::format("is missing: {}", where));
  if (value->is_uint64()) return value->get_uint64();
  if (!value->is_int64() || value->get_int64() < 0) return bad_field(name, "must be a number");
  return static_cast<std::uint64_t>(value->get_int64());
}

OrRefusal<GroupOperation> change_of(raft::ConfigurationChange change, const JsonBody& body) {
  TRY(const std::uint64_t index,
      number_of(body, kIndex, "the one that GET /admin/api/v1/cluster shows of the group"));
  return GroupOperation(ChangeConfiguration{std::move(change), raft::LogIndex(index)});
}

OrRefusal<GroupOperation> change_of(kv::ShardChange change, const JsonBody& body) {
  TRY(const std::uint64_t version,
      number_of(body, "version", "the one that GET /admin/api/v1/cluster/shards shows"));
  return GroupOperation(ChangeShards{std::move(change), version});
}

OrRefusal<GroupOperation> parse_learner(std::string_view text) {
  TRY(const JsonBody body, JsonBody::parse(text, {"node", "address", "incarnation", kIndex}));
  TRY(const NodeId node, node_in(body, "node"));
  TRY(const auto address, optional_text(body, "address"));
  if (address && address->find(':') == std::string::npos) {
    return bad_field("address", fmt::format("'{}' has no port: HOST:PORT of the node's raft "
                                            "listener", *address));
  }
  TRY(const Incarnation incarnation, optional_incarnation(body, "incarnation"));
  return change_of(raft::AddLearner{.id = node,
                                    .address = address.value_or(""),
                                    .incarnation = incarnation},
                   body);
}

}  // namespace

bool is_write(const GroupOperation& operation) {
  return std::holds_alternative<TransferLeadership>(operation) ||
         std::holds_alternative<ChangeConfiguration>(operation) ||
         std::holds_alternative<ChangeShards>(operation);
}

bool is_group_verb(std::string_view verb) {
  return std::find(kGroupVerbs.begin(), kGroupVerbs.end(), verb) != kGroupVerbs.end();
}

bool is_shard_verb(std::string_view verb) { return verb == kSplit || verb == kMove; }

OrRefusal<GroupOperation> parse_operation(std::string_view verb, std::string_view text) {
  if (verb == "learners") return parse_learner(text);
  if (verb == "transfer") {
    TRY(const JsonBody body, JsonBody::parse(text, {"target"}));
    TRY(const auto target, optional_node(body, "target"));
    return GroupOperation(TransferLeadership{target});
  }
  if (verb == "replace") {
    TRY(const JsonBody body, JsonBody::parse(text, {"voter", "learner", kIndex}));
    TRY(const NodeId voter, node_in(body, "voter"));
    TRY(const NodeId learner, node_in(body, "learner"));
    return change_of(raft::Replace{voter, learner}, body);
  }
  if (verb == "promote") {
    TRY(const JsonBody body, JsonBody::parse(text, {"node", "forced", kIndex}));
    TRY(const NodeId node, node_in(body, "node"));
    TRY(const bool is_forced, optional_flag(body, "forced"));
    return change_of(raft::Promote{node, is_forced}, body);
  }
  if (verb == kSplit) {
    TRY(const JsonBody body, JsonBody::parse(text, {"at", "version"}));
    TRY(Bytes at, key_in(body, "at"));
    return change_of(kv::SplitShard{std::move(at)}, body);
  }
  if (verb == kMove) {
    TRY(const JsonBody body, JsonBody::parse(text, {"from", "group", "version"}));
    TRY(Bytes from, key_in(body, "from"));
    TRY(const GroupId group, group_in(body, "group"));
    return change_of(kv::MoveShard{std::move(from), group}, body);
  }
  CHECK(verb == "demote" || verb == "remove");
  TRY(const JsonBody body, JsonBody::parse(text, {"node", kIndex}));
  TRY(const NodeId node, node_in(body, "node"));
  return verb == "demote" ? change_of(raft::Demote{node}, body)
                          : change_of(raft::Remove{node}, body);
}

OrRefusal<bool> parse_drain(std::string_view text) {
  if (text.empty()) return false;
  TRY(const JsonBody body, JsonBody::parse(text, {"forced"}));
  return optional_flag(body, "forced");
}

OrRefusal<void> expect_no_fields(std::string_view text) {
  if (!text.empty()) TRY(JsonBody::parse(text, {}));
  return {};
}

std::optional<NodeId> parse_node_id(std::string_view text) {
  if (!text.starts_with('n')) return std::nullopt;
  const std::size_t dot = std::min(text.find('.'), text.size());
  const auto number = parse_number<std::uint32_t>(text.substr(1, dot - 1));
  if (!number || *number == 0) return std::nullopt;
  if (dot == text.size()) return NodeId(*number);
  const auto core = parse_number<std::uint32_t>(text.substr(dot + 1));
  if (!core || *core == 0 || *core >= kCoresMax) return std::nullopt;
  return node_on_core(NodeId(*number), *core);
}

std::optional<GroupId> parse_group_id(std::string_view text) {
  if (!text.starts_with('g')) return std::nullopt;
  const auto number = parse_number<std::uint32_t>(text.substr(1));
  if (!number) return std::nullopt;
  return GroupId(*number);
}

}  // namespace keelson::admin
