#include "core/dynamodb/operations/unused_features.h"

#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

class UnusedFeaturesTest : public DynamoDbFixture {
 protected:
  UnusedFeaturesTest() { create_simple("abc"); }
};

struct FeatureRow {
  std::string operation, request;
  // The name in the refusal; empty if the request is carried out.
  std::string refused = {};
};

// Members of the service's model, with the values that switch them on and off.
TEST_F(UnusedFeaturesTest, EachMemberIsAcceptedOrRefusedByName) {
  const std::vector<FeatureRow> kTable = {
      // The service does not know the member, or not there.
      {"UpdateTable", "'NoSuchMember':{'Enabled':true},'DeletionProtectionEnabled':false"},
      {"DescribeTable", "'StreamSpecification':{'StreamEnabled':true}"},
      {"DescribeTable", "'StreamSpecification':null"},
      // Settings with the value that they have.
      {"UpdateTable", "'BillingMode':'PAY_PER_REQUEST'"},
      {"UpdateTable", "'DeletionProtectionEnabled':false"},
      {"UpdateTable", "'DeletionProtectionEnabled':'FALSE'"},
      {"UpdateTable", "'TableClass':'STANDARD'"},
      {"UpdateTable", "'OnDemandThroughput':{'MaxReadRequestUnits':-1}"},
      {"UpdateTable", "'SSESpecification':{'Enabled':false}"},
      // Settings that are remembered.
      {"UpdateTable", "'OnDemandThroughput':{'MaxWriteRequestUnits':5}"},
      {"UpdateTable", "'WarmThroughput':{'ReadUnitsPerSecond':12001.0}"},
      {"UpdateTable", "'TableClass':'STANDARD_INFREQUENT_ACCESS'"},
      // Features that are not there, switched off and on.
      {"UpdateTable", "'ReplicaUpdates':[],'BillingMode':'PAY_PER_REQUEST'"},
      {"UpdateTable", "'ReplicaUpdates':[{'Create':{'RegionName':'eu-west-1'}}]", "ReplicaUpdates"},
      {"UpdateTable", "'GlobalTableWitnessUpdates':[{'Create':{'RegionName':'eu-west-1'}}]",
       "GlobalTableWitnessUpdates"},
      {"UpdateTable", "'SSESpecification':{'Enabled':true,'SSEType':'AES256'}", "SSESpecification"},
      {"UpdateTable", "'MultiRegionConsistency':'EVENTUAL'"},
      {"UpdateTable", "'MultiRegionConsistency':'STRONG'", "MultiRegionConsistency"},
      {"UpdateTable", "'GlobalTableSettingsReplicationMode':'DISABLED'"},
      {"UpdateTable", "'GlobalTableSettingsReplicationMode':'ENABLED'",
       "GlobalTableSettingsReplicationMode"},
      {"UpdateTable", "'DisassociationProtectionEnabled':false"},
      {"UpdateTable", "'DisassociationProtectionEnabled':true", "DisassociationProtectionEnabled"},
      {"UpdateTable", "'VectorIndexUpdates':[{'Delete':{'IndexName':'by-v'}}]",
       "VectorIndexUpdates"},
      {"CreateTable", "'ResourcePolicy':'{}'", "ResourcePolicy"},
      {"CreateTable", "'GlobalTableSourceArn':'arn'", "GlobalTableSourceArn"},
      {"CreateTable", "'VectorIndexes':[{'IndexName':'by-v'}]", "VectorIndexes"},
      {"UpdateContinuousBackups",
       "'PointInTimeRecoverySpecification':{'PointInTimeRecoveryEnabled':false,"
       "'RecoveryPeriodInDays':7}"},
      {"UpdateContinuousBackups",
       "'PointInTimeRecoverySpecification':{'PointInTimeRecoveryEnabled':true}",
       "PointInTimeRecoverySpecification"},
      {"UpdateContributorInsights", "'ContributorInsightsAction':'DISABLE'"},
      {"UpdateContributorInsights", "'ContributorInsightsAction':'ENABLE'",
       "ContributorInsightsAction"},
      {"DescribeContributorInsights", ""},
      {"DescribeKinesisStreamingDestination", ""},
      {"DisableKinesisStreamingDestination", "'StreamArn':'arn'"},
      {"EnableKinesisStreamingDestination", "'StreamArn':'arn'",
       "EnableKinesisStreamingDestination"},
      {"ListBackups", ""},
      {"ListGlobalTables", ""},
      {"CreateBackup", "'BackupName':'b'", "CreateBackup"},
      {"UpdateTableReplicaAutoScaling", "", "UpdateTableReplicaAutoScaling"},
  };
  for (const FeatureRow& row : kTable) {
    const std::string before = ask("DescribeTable", "{'TableName':'abc'}");
    const std::string answer = ask(
        row.operation, "{'TableName':'abc'" + (row.request.empty() ? "" : "," + row.request) + "}");
    const std::string name = row.operation + " " + row.request + ": " + answer;
    if (row.refused.empty()) {
      EXPECT_EQ(answer.find("Exception"), std::string::npos) << name;
      continue;
    }
    EXPECT_NE(answer.find("Exception: " + row.refused + " is not supported here."), answer.npos)
        << name;
    EXPECT_EQ(ask("DescribeTable", "{'TableName':'abc'}"), before) << name;
  }
}

TEST_F(UnusedFeaturesTest, TheyAreDescribedAsNeverUsed) {
  EXPECT_EQ(ask("DescribeContributorInsights", "{'TableName':'abc'}"),
            "{'TableName':'abc','ContributorInsightsStatus':'DISABLED'}");
  EXPECT_EQ(ask("DescribeContributorInsights", "{'TableName':'abc','IndexName':'by-q'}"),
            "ResourceNotFoundException: Requested resource not found: Index: by-q not found for "
            "table: abc");
  EXPECT_EQ(ask("DescribeKinesisStreamingDestination", "{'TableName':'abc'}"),
            "{'TableName':'abc','KinesisDataStreamDestinations':[]}");
  EXPECT_EQ(ask("ListBackups", "{}"), "{'BackupSummaries':[]}");
}

}  // namespace
}  // namespace keelson::api::dynamodb
