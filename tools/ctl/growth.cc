// The command `keelsonctl growth`. Tested by tests/real/cluster/growth_test.py.
#include <fmt/format.h>

#include <boost/json.hpp>

#include "admin/requests/json_body.h"
#include "core/http/http.h"
#include "tools/ctl/operator.h"

namespace keelson::ctl {

namespace json = boost::json;

namespace {

struct GrowthRequest {
  std::string method;
  std::string endpoint;
  json::object body = {};
};

GrowthRequest request_of(const GrowthOptions& options) {
  const std::string& verb = options.verb;
  const std::string name = api::percent_encode(options.name);
  if (verb.empty()) return {"GET", "growth"};
  if (verb == "undo") return {"POST", "growth/undo", {{"task", options.task}}};
  if (verb == "zone" || verb == "rack") {
    return {"PUT", "growth/machines/" + name, {{verb, options.place}}};
  }
  if (verb == "leave" || verb == "keep") {
    return {"PUT", "growth/machines/" + name, {{"leaving", verb == "leave"}}};
  }
  if (verb == "pin" || verb == "unpin") {
    return {"PUT", "growth/groups/" + name, {{"pinned", verb == "pin"}}};
  }
  GrowthRequest request{"PUT", "growth"};
  if (verb == "pause" || verb == "resume") {
    if (name != "balance") request.body["repair_paused"] = verb == "pause";
    if (name != "repair") request.body["balance_paused"] = verb == "pause";
    return request;
  }
  request.body["on"] = verb == "on";
  if (options.replicas) request.body["replicas"] = *options.replicas;
  if (options.lost_after_ms) request.body["lost_after_ms"] = *options.lost_after_ms;
  if (options.groups_per_machine) request.body["groups_per_machine"] = *options.groups_per_machine;
  if (options.split_bytes) request.body["split_bytes"] = *options.split_bytes;
  if (options.split_load_us) request.body["split_load_us"] = *options.split_load_us;
  return request;
}

void print_machines(const json::array& machines) {
  std::vector<std::vector<std::string>> rows{
      {"MACHINE", "ZONE", "RACK", "STATE", "GROUPS", "LEADS", "MiB", "FULL"}};
  for (const json::value& value : machines) {
    const json::object& machine = value.as_object();
    const auto number = [&](const char* name) { return admin::number_in(machine, name); };
    const auto is_known = [&](const char* name) {
      return machine.contains(name) && !machine.at(name).is_null();
    };
    rows.push_back(
        {admin::text_in(machine, "id"), admin::text_in(machine, "zone"),
         admin::text_in(machine, "rack"),
         admin::text_in(machine, "state") + (admin::flag_in(machine, "leaving") ? ", leaving" : ""),
         std::to_string(number("groups")), std::to_string(number("leads")),
         is_known("bytes") ? std::to_string(number("bytes") >> 20) : "unknown",
         is_known("percent_full") ? fmt::format("{} %", number("percent_full")) : "unknown"});
  }
  fmt::print("{}", table(rows));
}

void print_growth(const json::object& status) {
  constexpr std::size_t kEndedShown = 10;
  fmt::print("growth is {}, with {} replicas{}{}\n", admin::flag_in(status, "on") ? "on" : "off",
             admin::number_in(status, "replicas"),
             admin::flag_in(status, "repair_paused") ? "; repair is paused" : "",
             admin::flag_in(status, "balance_paused") ? "; balance is paused" : "");
  print_machines(status.at("machines").as_array());
  for (const json::value& group : status.at("groups").as_array()) {
    if (!admin::flag_in(group.as_object(), "pinned")) continue;
    fmt::print("{} is pinned\n", admin::text_in(group.as_object(), "id"));
  }
  const json::array& tasks = status.at("tasks").as_array();
  for (std::size_t i = 0; i < tasks.size(); ++i) {
    const json::object& task = tasks[i].as_object();
    const std::string state = admin::text_in(task, "state");
    if (state != "open" && i + kEndedShown < tasks.size()) continue;
    fmt::print("task {}, {}: {}\n", admin::number_in(task, "number"), state,
               admin::text_in(task, "text"));
  }
  for (const json::value& wait : status.at("waits").as_array()) {
    fmt::print("waiting: {}\n", wait.as_string().c_str());
  }
}

}  // namespace

int Operator::growth(const GrowthOptions& options) {
  const std::string what = options.verb.empty() ? "growth" : "growth " + options.verb;
  const GrowthRequest request = request_of(options);
  const auto answer = client_.send(request.method, request.endpoint,
                                   request.body.empty() ? "" : json::serialize(request.body));
  if (!answer || answer->status >= 300) return explain(what, answer);
  if (answer->body.empty()) return kDone;
  const auto status = admin::parse_object(answer->body);
  if (options_.json || !status || !status->contains("waits")) {
    fmt::print("{}\n", answer->body);
  } else {
    print_growth(*status);
  }
  return kDone;
}

}  // namespace keelson::ctl
