// Tested by tests/real/cluster/growth_test.py.
#include "admin/operations/growth_api.h"

#include <algorithm>
#include <boost/json.hpp>

#include "admin/cluster/operator_request.h"
#include "admin/requests/json_body.h"
#include "core/http/date.h"
#include "core/placement/ledger.h"
#include "core/placement/placement.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

json::value node_or_null(NodeId id) {
  return id == placement::kNoNode ? json::value() : json::value(to_string(id));
}

json::array node_names(const std::vector<NodeId>& ids) {
  json::array names;
  for (const NodeId id : ids) names.emplace_back(to_string(id));
  return names;
}

// Returns null while one of the machine's groups is not measured. Every machine holds the default
// group, which the ledger leaves out.
json::value bytes_held_by(NodeId machine, const placement::Survey& survey) {
  std::uint64_t bytes = 0;
  for (const placement::GroupReport& group : survey.groups) {
    if (group.id != GroupId(0) && std::ranges::count(group.voters, machine) == 0) continue;
    if (!group.bytes) return {};
    bytes += *group.bytes;
  }
  return json::value(bytes);
}

json::array machines_json(const placement::Status& status) {
  const placement::Ledger ledger(status.directory, status.survey);
  json::array machines;
  for (const placement::MachineReport& report : status.survey.machines) {
    const placement::Account& machine = ledger[report.id];
    const auto leads = std::count_if(status.survey.groups.begin(), status.survey.groups.end(),
                                     [&](const auto& group) { return group.leader == report.id; });
    const char* const absence = machine.is_lost ? "lost" : "silent";
    const auto if_it_answers = [&](std::uint64_t number) {
      return report.silent_ms == 0 ? json::value(number) : json::value();
    };
    const json::value bytes = bytes_held_by(report.id, status.survey);
    const json::value full =
        bytes.is_null() ? json::value() : if_it_answers(machine.percent_full());
    machines.push_back(json::object{{"id", to_string(report.id)},
                                    {"zone", machine.zone},
                                    {"rack", machine.rack},
                                    {"state", machine.is_up ? "up" : absence},
                                    {"leaving", machine.is_leaving},
                                    {"groups", machine.groups.size()},
                                    {"leads", leads},
                                    {"bytes", bytes},
                                    {"free_bytes", if_it_answers(report.free_bytes)},
                                    {"percent_full", full}});
  }
  return machines;
}

json::object task_json(const placement::Task& task) {
  constexpr const char* kStates[] = {"open", "done", "cancelled"};
  const bool is_open = task.state == placement::Task::State::open;
  return {{"number", task.number},
          {"rule", name_of(task.rule)},
          {"state", kStates[static_cast<std::size_t>(task.state)]},
          {"group", to_string(task.group)},
          {"from", node_or_null(task.from)},
          {"to", node_or_null(task.to)},
          {"source", task.moves_shard() ? json::value(to_string(task.source)) : json::value()},
          {"text", placement::describe(task)},
          {"begun_at", api::iso_date(task.begun_ms)},
          {"ended_at", is_open ? json::value() : json::value(api::iso_date(task.ended_ms))}};
}

json::object growth_json(const placement::Status& status) {
  const placement::Directory& directory = status.directory;
  json::array groups;
  for (const placement::GroupReport& group : status.survey.groups) {
    groups.push_back(
        json::object{{"id", to_string(group.id)},
                     {"leader", node_or_null(group.leader)},
                     {"voters", node_names(group.voters)},
                     {"learners", node_names(group.learners)},
                     {"bytes", group.bytes ? json::value(*group.bytes) : json::value()},
                     {"pinned", directory.is_pinned(group.id)}});
  }
  json::array tasks;
  for (const placement::Task& task : directory.tasks) tasks.push_back(task_json(task));
  return {{"on", directory.is_on},
          {"repair_paused", directory.is_repair_paused},
          {"balance_paused", directory.is_balance_paused},
          {"replicas", directory.replicas},
          {"lost_after_ms", directory.lost_after_ms},
          {"groups_per_machine", directory.groups_per_machine},
          {"split_bytes", directory.split_bytes},
          {"split_load_us", directory.split_load},
          {"machines", machines_json(status)},
          {"groups", std::move(groups)},
          {"tasks", std::move(tasks)},
          {"waits", json::array(status.waits.begin(), status.waits.end())}};
}

// Leaves `into` empty if the field is missing.
template <typename T>
OrRefusal<void> read_field(const JsonBody& body, std::string_view name, std::optional<T>& into) {
  const json::value* const value = body.find(name);
  if (value == nullptr) return {};
  if (const auto read = json::try_value_to<T>(*value)) {
    into = *read;
    return {};
  }
  if (std::is_same_v<T, bool>) return bad_field(name, "must be true or false");
  return bad_field(name, std::is_integral_v<T> ? "must be a whole number" : "must be a string");
}

OrRefusal<placement::Order> settings_order(const api::HttpRequest& request) {
  TRY(expect_method(request, {"GET", "HEAD", "PUT"}));
  TRY(const JsonBody body,
      JsonBody::of(request, {"on", "repair_paused", "balance_paused", "replicas", "lost_after_ms",
                             "groups_per_machine", "split_bytes", "split_load_us"}));
  placement::Configure order;
  TRY(read_field(body, "on", order.is_on));
  TRY(read_field(body, "repair_paused", order.is_repair_paused));
  TRY(read_field(body, "balance_paused", order.is_balance_paused));
  TRY(read_field(body, "replicas", order.replicas));
  TRY(read_field(body, "lost_after_ms", order.lost_after_ms));
  TRY(read_field(body, "groups_per_machine", order.groups_per_machine));
  TRY(read_field(body, "split_bytes", order.split_bytes));
  TRY(read_field(body, "split_load_us", order.split_load));
  return placement::Order(order);
}

OrRefusal<placement::Order> machine_order(const api::HttpRequest& request, std::string_view name) {
  TRY(expect_method(request, {"PUT"}));
  const auto id = parse_node_id(name);
  if (!id) return api::json_error(400, "invalid_path", "a machine is n1, n2, ...");
  TRY(const JsonBody body, JsonBody::of(request, {"zone", "rack", "leaving"}));
  placement::ConfigureMachine order{.id = *id};
  TRY(read_field(body, "zone", order.zone));
  TRY(read_field(body, "rack", order.rack));
  TRY(read_field(body, "leaving", order.is_leaving));
  return placement::Order(order);
}

// Reads a body that has exactly one field.
template <typename T>
OrRefusal<T> only_field(const api::HttpRequest& request, std::string_view name) {
  TRY(const JsonBody body, JsonBody::of(request, {name}));
  std::optional<T> value;
  TRY(read_field(body, name, value));
  if (!value) return bad_field(name, "is missing");
  return *value;
}

OrRefusal<placement::Order> order_of(const api::HttpRequest& request, std::string_view rest) {
  constexpr std::string_view kMachinePath = "/machines/";
  constexpr std::string_view kGroupPath = "/groups/";
  if (rest.empty()) return settings_order(request);
  if (rest.starts_with(kMachinePath))
    return machine_order(request, rest.substr(kMachinePath.size()));
  if (rest == "/undo") {
    TRY(expect_method(request, {"POST"}));
    TRY(const std::uint64_t task, only_field<std::uint64_t>(request, "task"));
    return placement::Order(placement::Undo{task});
  }
  if (!rest.starts_with(kGroupPath)) return api::json_error(404, "unknown_endpoint");
  TRY(expect_method(request, {"PUT"}));
  const auto group = parse_group_id(rest.substr(kGroupPath.size()));
  if (!group) return api::json_error(400, "invalid_path", "a group is g0, g1, ...");
  TRY(const bool is_pinned, only_field<bool>(request, "pinned"));
  return placement::Order(placement::Pin{*group, is_pinned});
}

}  // namespace

api::HttpResponse serve_growth(placement::Placement& placement, const api::HttpRequest& request,
                               const Caller& caller, std::string_view rest, Deadline deadline) {
  TRY(expect_allowed(request, caller));
  if (rest.empty() && is_read(request)) {
    const auto status = placement.status(deadline);
    return status ? json_answer(200, growth_json(*status)) : explain_error(status.error());
  }
  TRY(const placement::Order order, order_of(request, rest));
  const auto changed = placement.change(order, deadline);
  return changed ? no_content() : explain_error(changed.error());
}

}  // namespace keelson::admin
