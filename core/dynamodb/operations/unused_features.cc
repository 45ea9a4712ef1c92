// Tested by tests/core/dynamodb/unused_features_test.cc.
#include "core/dynamodb/operations/unused_features.h"

#include <algorithm>
#include <boost/json.hpp>
#include <span>
#include <string>

#include "core/aws/setting_rule.h"
#include "core/dynamodb/operations/tables.h"
#include "core/http/json.h"

namespace keelson::api::dynamodb {

namespace {

namespace json = boost::json;

// For SettingRule::harmless: an empty text, list or object.
constexpr std::string_view kNothing[] = {""};
constexpr std::string_view kOneRegionAtATime[] = {"EVENTUAL", ""};
constexpr std::string_view kDisabled[] = {"DISABLED", ""};
constexpr std::string_view kDisable[] = {"DISABLE"};

constexpr SettingRule kTableSettings[] = {
    {"ResourcePolicy", kNothing},
    {"GlobalTableSourceArn", kNothing},
    {"GlobalTableSettingsReplicationMode", kDisabled},
    {"GlobalTableWitnessUpdates", kNothing},
    {"MultiRegionConsistency", kOneRegionAtATime},
    {"ReplicaUpdates", kNothing},
    {"DisassociationProtectionEnabled", kSwitchedOff},
    {"VectorIndexes", kNothing},
    {"VectorIndexUpdates", kNothing},
};
constexpr SettingRule kRecoverySettings[] = {
    {"PointInTimeRecoverySpecification.PointInTimeRecoveryEnabled", kSwitchedOff},
    {"PointInTimeRecoverySpecification.RecoveryPeriodInDays", kAnyValue},
};
constexpr SettingRule kInsightsSettings[] = {
    {"ContributorInsightsAction", kDisable},
    {"ContributorInsightsMode", kAnyValue},
};

struct OperationSettings {
  std::string_view operation;
  std::span<const SettingRule> rules;
};
constexpr OperationSettings kSettings[] = {
    {"CreateTable", kTableSettings},
    {"UpdateTable", kTableSettings},
    {"UpdateContinuousBackups", kRecoverySettings},
    {"UpdateContributorInsights", kInsightsSettings},
};

// The answer of an operation whose feature was never used.
struct UnusedFeature {
  std::string_view operation;
  // JSON members. Empty: the operation would use the feature, and is refused.
  std::string_view answer = {};
  // The answer begins with those of these members that the request has, and the table must exist.
  std::string_view echoed = {};
};

constexpr UnusedFeature kUnusedFeatures[] = {
    {"CancelBulkOperation"},
    {"CreateBackup"},
    {"CreateGlobalTable"},
    {"DeleteBackup"},
    {"DeleteResourcePolicy"},
    {"DescribeBackup"},
    {"DescribeBulkOperation"},
    {"DescribeContributorInsights", R"("ContributorInsightsStatus":"DISABLED")",
     "TableName IndexName"},
    {"DescribeExport"},
    {"DescribeGlobalTable"},
    {"DescribeGlobalTableSettings"},
    {"DescribeImport"},
    {"DescribeKinesisStreamingDestination", R"("KinesisDataStreamDestinations":[])", "TableName"},
    {"DescribeTableReplicaAutoScaling"},
    {"DisableKinesisStreamingDestination", R"("DestinationStatus":"DISABLED")",
     "TableName StreamArn"},
    {"EnableKinesisStreamingDestination"},
    {"ExportTableToPointInTime"},
    {"GetResourcePolicy"},
    {"ImportTable"},
    {"ListBackups", R"("BackupSummaries":[])"},
    {"ListBulkOperations"},
    {"ListContributorInsights", R"("ContributorInsightsSummaries":[])"},
    {"ListExports", R"("ExportSummaries":[])"},
    {"ListGlobalTables", R"("GlobalTables":[])"},
    {"ListImports", R"("ImportSummaryList":[])"},
    {"PutResourcePolicy"},
    {"RestoreTableFromBackup"},
    {"RestoreTableToPointInTime"},
    {"SearchVectors"},
    {"StartBulkPutItems"},
    {"UpdateContributorInsights", R"("ContributorInsightsStatus":"DISABLED")",
     "TableName IndexName"},
    {"UpdateGlobalTable"},
    {"UpdateGlobalTableSettings"},
    {"UpdateKinesisStreamingDestination"},
    {"UpdateTableReplicaAutoScaling"},
};

const UnusedFeature* find_feature(std::string_view operation) {
  const auto found =
      std::find_if(std::begin(kUnusedFeatures), std::end(kUnusedFeatures),
                   [&](const UnusedFeature& known) { return known.operation == operation; });
  return found == std::end(kUnusedFeatures) ? nullptr : found;
}

// Returns the value as text, for the comparison in setting_rule.h. An empty list or object is an
// empty text.
std::string as_text(const json::value& value) {
  if (const std::optional<bool> flag = to_flag(value)) return *flag ? "true" : "false";
  if (value.is_string()) return std::string(value.get_string());
  const bool is_empty = (value.is_array() && value.get_array().empty()) ||
                        (value.is_object() && value.get_object().empty());
  return is_empty ? "" : json::serialize(value);
}

}  // namespace

Outcome<void> refuse_features(std::string_view operation, const Members& request) {
  const auto settings =
      std::find_if(std::begin(kSettings), std::end(kSettings),
                   [&](const OperationSettings& one) { return one.operation == operation; });
  if (settings == std::end(kSettings)) return {};
  for (const auto& [key, value] : request.json()) {
    if (value.is_null()) continue;
    const std::string name(key);
    if (treat(settings->rules, name, as_text(value)) == Treatment::refuse) return not_offered(name);
    if (!value.is_object()) continue;
    for (const auto& [inner, inner_value] : value.get_object()) {
      const std::string path = name + "." + std::string(inner);
      if (inner_value.is_null()) continue;
      if (treat(settings->rules, path, as_text(inner_value)) == Treatment::refuse) {
        return not_offered(name);
      }
    }
  }
  return {};
}

bool is_of_unused_feature(std::string_view operation) {
  return find_feature(operation) != nullptr;
}

Answer answer_without_feature(const Context& context, const Call& call,
                              std::string_view operation) {
  const UnusedFeature& feature = *find_feature(operation);
  if (feature.answer.empty()) {
    return Refusal{ErrorType::unknown_operation,
                   std::string(operation) + " is not supported here. Nothing was changed."};
  }
  std::string answer = "{";
  if (!feature.echoed.empty()) {
    TRY(const std::string name_of_table, table_name_of(call.request));
    TRY(const Table table, context.store.read(name_of_table, call.deadline));
    std::string_view rest = feature.echoed;
    while (!rest.empty()) {
      const std::string_view name = rest.substr(0, rest.find(' '));
      rest.remove_prefix(std::min(rest.size(), name.size() + 1));
      TRY(const auto value, call.request.text(name));
      if (!value) continue;
      if (name == "IndexName" && table.find_index(*value) == nullptr) {
        return Refusal{ErrorType::resource_not_found,
                       "Requested resource not found: Index: " + *value +
                           " not found for table: " + table.name};
      }
      answer +=
          json_quote(name) + ":" + json_quote(name == "TableName" ? table.name : *value) + ",";
    }
  }
  return answer + std::string(feature.answer) + "}";
}

}  // namespace keelson::api::dynamodb
