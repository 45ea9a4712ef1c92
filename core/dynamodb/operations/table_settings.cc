// Time to live, tags, and what clients ask of the service (tables.h). Tested by
// tests/core/dynamodb/tables_test.cc.
#include <boost/json.hpp>
#include <utility>

#include "core/aws/characters.h"
#include "core/dynamodb/operations/tables.h"
#include "core/dynamodb/store/table_definition.h"

namespace keelson::api::dynamodb {

namespace {

namespace json = boost::json;

constexpr std::size_t kTagsMax = 50;
// Clients ask for these before they plan; nothing here is limited by them.
constexpr int kAccountUnitsMax = 80'000;
constexpr int kTableUnitsMax = 40'000;

Refusal too_many_tags() {
  return validation("Number of Tags exceed the current limit for the provided ResourceArn");
}

// Operations on tags name a missing table by its ARN.
template <typename T>
Outcome<T> named_by_arn(Outcome<T> outcome, const Members& request) {
  if (outcome || outcome.error().type != ErrorType::resource_not_found) return outcome;
  TRY(const std::string arn, request.required_text("ResourceArn"));
  return resource_not_found("ResourceArn: " + arn);
}

// The table in a request about continuous backups.
Outcome<void> find_backed_up_table(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request));
  const auto table = context.store.read(name, call.deadline);
  if (table) return {};
  return table.error().type == ErrorType::resource_not_found ? table_not_found(name)
                                                             : table.error();
}

std::string backups_disabled() {
  return json::serialize(json::object{
      {"ContinuousBackupsDescription",
       {{"ContinuousBackupsStatus", "DISABLED"},
        {"PointInTimeRecoveryDescription", {{"PointInTimeRecoveryStatus", "DISABLED"}}}}}});
}

}  // namespace

Outcome<std::map<std::string, std::string>> parse_tags(const Members& request) {
  std::map<std::string, std::string> tags;
  TRY(const auto elements, request.objects("Tags"));
  for (const Members& element : elements) {
    TRY(std::string key, element.required_text("Key"));
    TRY(std::string value, element.required_text("Value"));
    if (key.starts_with("aws:")) {
      return validation("Tag Key cannot be prefixed with aws:, Key: " + key);
    }
    for (const std::string* const text : {&key, &value}) {
      if (is_tag_text(*text)) continue;
      return validation("Tags have letters, digits, white space and + - = . _ : / @ only, not: " +
                        *text);
    }
    if (!tags.emplace(key, std::move(value)).second) {
      return validation("Duplicate tag key: " + key);
    }
  }
  if (tags.size() > kTagsMax) return too_many_tags();
  return tags;
}

Answer describe_time_to_live(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request));
  TRY(const Table table, context.store.read(name, call.deadline));
  json::object description{
      {"TimeToLiveStatus", table.ttl_attribute.empty() ? "DISABLED" : "ENABLED"}};
  if (!table.ttl_attribute.empty()) description["AttributeName"] = table.ttl_attribute;
  return json::serialize(json::object{{"TimeToLiveDescription", std::move(description)}});
}

Answer update_time_to_live(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request));
  TRY(const auto specification, call.request.object("TimeToLiveSpecification"));
  if (!specification) {
    return broken_constraint("null", "TimeToLiveSpecification", "Member must not be null");
  }
  TRY(const std::string attribute, specification->required_text("AttributeName"));
  TRY(const bool is_enabled, specification->flag("Enabled"));
  const auto change = [&](Table& table) -> Outcome<void> {
    if (is_enabled != table.ttl_attribute.empty()) {
      return validation("TimeToLive is already " +
                        std::string(is_enabled ? "enabled" : "disabled"));
    }
    if (!is_enabled && table.ttl_attribute != attribute) {
      return validation(
          "TimeToLive is active on a different AttributeName: current AttributeName "
          "is " +
          table.ttl_attribute);
    }
    table.ttl_attribute = is_enabled ? attribute : "";
    return {};
  };
  TRY(change_table(context, name, change, call.deadline));
  return json::serialize(json::object{
      {"TimeToLiveSpecification", {{"AttributeName", attribute}, {"Enabled", is_enabled}}}});
}

Answer tag_resource(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request, "ResourceArn"));
  TRY(const auto tags, parse_tags(call.request));
  const auto change = [&](Table& table) -> Outcome<void> {
    for (const auto& [key, value] : tags) table.tags.insert_or_assign(key, value);
    if (table.tags.size() > kTagsMax) return too_many_tags();
    return {};
  };
  TRY(named_by_arn(change_table(context, name, change, call.deadline), call.request));
  return std::string("{}");
}

Answer untag_resource(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request, "ResourceArn"));
  TRY(const auto keys, call.request.texts("TagKeys"));
  const auto change = [&](Table& table) -> Outcome<void> {
    for (const std::string& key : keys) table.tags.erase(key);
    return {};
  };
  TRY(named_by_arn(change_table(context, name, change, call.deadline), call.request));
  return std::string("{}");
}

Answer list_tags_of_resource(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request, "ResourceArn"));
  TRY(const Table table, named_by_arn(context.store.read(name, call.deadline), call.request));
  json::array tags;
  for (const auto& [key, value] : table.tags) tags.push_back({{"Key", key}, {"Value", value}});
  return json::serialize(json::object{{"Tags", std::move(tags)}});
}

Answer describe_continuous_backups(const Context& context, const Call& call) {
  TRY(find_backed_up_table(context, call));
  return backups_disabled();
}

// Switching them on was refused before (unused_features.h).
Answer update_continuous_backups(const Context& context, const Call& call) {
  constexpr std::string_view kSpecification = "PointInTimeRecoverySpecification";
  TRY(const auto specification, call.request.object(kSpecification));
  if (!specification || !specification->has("PointInTimeRecoveryEnabled")) {
    return broken_constraint("null", kSpecification, "Member must not be null");
  }
  TRY(find_backed_up_table(context, call));
  return backups_disabled();
}

// The service is where the client has found it.
Answer describe_endpoints(const Context&, const Call& call) {
  json::object endpoint{{"Address", json::string(call.host.data(), call.host.size())},
                        {"CachePeriodInMinutes", 1440}};
  json::array endpoints;
  endpoints.push_back(std::move(endpoint));
  return json::serialize(json::object{{"Endpoints", std::move(endpoints)}});
}

Answer describe_limits(const Context&, const Call&) {
  return json::serialize(json::object{{"AccountMaxReadCapacityUnits", kAccountUnitsMax},
                                      {"AccountMaxWriteCapacityUnits", kAccountUnitsMax},
                                      {"TableMaxReadCapacityUnits", kTableUnitsMax},
                                      {"TableMaxWriteCapacityUnits", kTableUnitsMax}});
}

}  // namespace keelson::api::dynamodb
