// Tested by tests/core/access/action_names_test.py and policy_check_test.cc.
#include "core/access/actions.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/http/http.h"

namespace keelson::access {

namespace {

struct ActionRow {
  std::string_view service;
  ResourceTypes resources;
  KeyGroups keys;          // In addition to the keys that the whole service has.
  std::string_view names;  // Separated by blanks.
};

constexpr ActionRow kActionRows[] = {
    {"s3", on::kAllBuckets, 0, "ListAllMyBuckets"},
    {"s3", on::kBucket, 0,
     "CreateBucketMetadataTableConfiguration DeleteBucket "
     "DeleteBucketMetadataTableConfiguration DeleteBucketPolicy DeleteBucketWebsite "
     "GetAccelerateConfiguration GetAnalyticsConfiguration GetBucketAbac GetBucketAcl "
     "GetBucketCORS GetBucketLocation GetBucketLogging GetBucketMetadataTableConfiguration "
     "GetBucketNotification GetBucketObjectLockConfiguration GetBucketOwnershipControls "
     "GetBucketPolicy GetBucketPolicyStatus GetBucketPublicAccessBlock GetBucketRequestPayment "
     "GetBucketTagging GetBucketVersioning GetBucketWebsite GetEncryptionConfiguration "
     "GetIntelligentTieringConfiguration GetInventoryConfiguration GetLifecycleConfiguration "
     "GetMetricsConfiguration GetReplicationConfiguration ListBucketMultipartUploads "
     "ListTagsForResource PauseReplication PutAccelerateConfiguration "
     "PutAnalyticsConfiguration PutBucketAbac PutBucketCORS PutBucketLogging "
     "PutBucketNotification PutBucketObjectLockConfiguration PutBucketOwnershipControls "
     "PutBucketPolicy PutBucketPublicAccessBlock PutBucketRequestPayment PutBucketTagging "
     "PutBucketVersioning PutBucketWebsite PutEncryptionConfiguration "
     "PutIntelligentTieringConfiguration PutInventoryConfiguration PutLifecycleConfiguration "
     "PutMetricsConfiguration PutReplicationConfiguration TagResource UntagResource "
     "UpdateBucketMetadataInventoryTableConfiguration "
     "UpdateBucketMetadataJournalTableConfiguration"},
    {"s3", on::kBucket, keys::kAcl, "CreateBucket PutBucketAcl"},
    {"s3", on::kBucket, keys::kListing, "ListBucket ListBucketVersions"},
    {"s3", on::kObject, 0,
     "AbortMultipartUpload GetObjectLegalHold GetObjectRetention GetObjectTorrent "
     "GetObjectVersionForReplication GetObjectVersionTorrent InitiateReplication "
     "ListMultipartUploadParts ObjectOwnerOverrideToBucketOwner ReplicateDelete ReplicateObject "
     "ReplicateTags RestoreObject UpdateObjectEncryption"},
    {"s3", on::kObject, keys::kIfMatch, "DeleteObject"},
    {"s3", on::kObject, keys::kVersion, "DeleteObjectVersion"},
    {"s3", on::kObject, keys::kLock,
     "BypassGovernanceRetention PutObjectLegalHold PutObjectRetention"},
    {"s3", on::kObject,
     keys::kAcl | keys::kEncryption | keys::kNewObject | keys::kIfMatch | keys::kRequestTags |
         keys::kLock,
     "PutObject"},
    {"s3", on::kObject, keys::kAcl | keys::kObjectTags, "PutObjectAcl"},
    {"s3", on::kObject, keys::kAcl | keys::kObjectTags | keys::kVersion, "PutObjectVersionAcl"},
    {"s3", on::kObject, keys::kObjectTags | keys::kRequestTags, "PutObjectTagging"},
    {"s3", on::kObject, keys::kObjectTags | keys::kRequestTags | keys::kVersion,
     "PutObjectVersionTagging"},
    {"s3", on::kObject, keys::kObjectTags,
     "DeleteObjectTagging GetObject GetObjectAcl GetObjectAttributes GetObjectTagging"},
    {"s3", on::kObject, keys::kObjectTags | keys::kVersion,
     "DeleteObjectVersionTagging GetObjectVersion GetObjectVersionAcl GetObjectVersionAttributes "
     "GetObjectVersionTagging"},
    {"s3", on::kUnsupported, 0,
     "AssociateAccessGrantsIdentityCenter CreateAccessGrant CreateAccessGrantsInstance "
     "CreateAccessGrantsLocation CreateAccessPoint CreateAccessPointForObjectLambda CreateJob "
     "CreateMultiRegionAccessPoint CreateStorageLensGroup DeleteAccessGrant "
     "DeleteAccessGrantsInstance DeleteAccessGrantsInstanceResourcePolicy "
     "DeleteAccessGrantsLocation DeleteAccessPoint DeleteAccessPointForObjectLambda "
     "DeleteAccessPointPolicy DeleteAccessPointPolicyForObjectLambda DeleteJobTagging "
     "DeleteMultiRegionAccessPoint DeleteStorageLensConfiguration "
     "DeleteStorageLensConfigurationTagging DeleteStorageLensGroup DescribeJob "
     "DescribeMultiRegionAccessPointOperation DissociateAccessGrantsIdentityCenter "
     "GetAccessGrant GetAccessGrantsInstance GetAccessGrantsInstanceForPrefix "
     "GetAccessGrantsInstanceResourcePolicy GetAccessGrantsLocation GetAccessPoint "
     "GetAccessPointConfigurationForObjectLambda GetAccessPointForObjectLambda "
     "GetAccessPointPolicy GetAccessPointPolicyForObjectLambda GetAccessPointPolicyStatus "
     "GetAccessPointPolicyStatusForObjectLambda GetAccountPublicAccessBlock GetDataAccess "
     "GetJobTagging GetMultiRegionAccessPoint GetMultiRegionAccessPointPolicy "
     "GetMultiRegionAccessPointPolicyStatus GetMultiRegionAccessPointRoutes "
     "GetStorageLensConfiguration GetStorageLensConfigurationTagging GetStorageLensDashboard "
     "GetStorageLensGroup ListAccessGrants ListAccessGrantsInstances ListAccessGrantsLocations "
     "ListAccessPoints ListAccessPointsForObjectLambda ListCallerAccessGrants ListJobs "
     "ListMultiRegionAccessPoints ListStorageLensConfigurations ListStorageLensGroups "
     "PutAccessGrantsInstanceResourcePolicy PutAccessPointConfigurationForObjectLambda "
     "PutAccessPointPolicy PutAccessPointPolicyForObjectLambda PutAccessPointPublicAccessBlock "
     "PutAccountPublicAccessBlock PutJobTagging PutMultiRegionAccessPointPolicy "
     "PutStorageLensConfiguration PutStorageLensConfigurationTagging "
     "SubmitMultiRegionAccessPointRoutes UpdateAccessGrantsLocation UpdateJobPriority "
     "UpdateJobStatus UpdateStorageLensGroup"},
    {"dynamodb", on::kAllStreams, 0, "ListStreams"},
    {"dynamodb", on::kAllTables, 0, "ListTables"},
    {"dynamodb", on::kService, 0,
     "DescribeEndpoints DescribeLimits ListBackups ListContributorInsights ListExports "
     "ListGlobalTables ListImports"},
    {"dynamodb", on::kStream, 0, "DescribeStream GetRecords GetShardIterator"},
    {"dynamodb", on::kTable, 0,
     "AssociateTableReplica BatchGetItem BatchWriteItem ConditionCheckItem CreateBackup "
     "CreateGlobalTable CreateGlobalTableWitness CreateTable CreateTableReplica "
     "DeleteGlobalTableWitness DeleteItem DeleteTable DeleteTableReplica "
     "DescribeContinuousBackups DescribeKinesisStreamingDestination DescribeTable "
     "DescribeTableReplicaAutoScaling DescribeTimeToLive DisableKinesisStreamingDestination "
     "EnableKinesisStreamingDestination ExportTableToPointInTime GetItem ImportTable "
     "ListTagsOfResource PartiQLDelete PartiQLInsert PartiQLUpdate PutItem "
     "ReadDataForReplication ReplicateSettings RestoreTableFromAwsBackup "
     "RestoreTableFromBackup RestoreTableToPointInTime StartAwsBackupJob TagResource "
     "UntagResource UpdateContinuousBackups UpdateGlobalTable UpdateGlobalTableSettings "
     "UpdateGlobalTableVersion UpdateItem UpdateKinesisStreamingDestination UpdateTable "
     "UpdateTableReplicaAutoScaling UpdateTimeToLive WriteDataForReplication"},
    {"dynamodb", on::kTable | on::kIndex, 0,
     "DescribeContributorInsights PartiQLSelect Query Scan UpdateContributorInsights"},
    {"dynamodb", on::kTable | on::kStream, 0,
     "DeleteResourcePolicy GetResourcePolicy PutResourcePolicy"},
    {"dynamodb", on::kUnsupported, 0,
     "DeleteBackup DescribeBackup DescribeExport DescribeGlobalTable "
     "DescribeGlobalTableSettings DescribeImport DescribeReservedCapacity "
     "DescribeReservedCapacityOfferings GetAbacStatus InjectError "
     "PurchaseReservedCapacityOfferings UpdateAbacStatus"},
    {"sqs", on::kAllQueues, 0, "ListQueues"},
    {"sqs", on::kQueue, 0,
     "AddPermission CancelMessageMoveTask ChangeMessageVisibility CreateQueue DeleteMessage "
     "DeleteQueue GetQueueAttributes GetQueueUrl ListDeadLetterSourceQueues "
     "ListMessageMoveTasks ListQueueTags PurgeQueue ReceiveMessage RemovePermission "
     "SetQueueAttributes StartMessageMoveTask TagQueue UntagQueue"},
    {"sqs", on::kQueue, keys::kSource, "SendMessage"},
    {"sns", on::kAllTopics, 0, "ListSubscriptions ListTopics"},
    {"sns", on::kTopic, 0,
     "AddPermission ConfirmSubscription CreateTopic DeleteTopic GetDataProtectionPolicy "
     "GetSubscriptionAttributes GetTopicAttributes ListSubscriptionsByTopic "
     "ListTagsForResource PutDataProtectionPolicy RemovePermission SetSubscriptionAttributes "
     "SetTopicAttributes TagResource Unsubscribe UntagResource"},
    {"sns", on::kTopic, keys::kSource, "Publish"},
    {"sns", on::kTopic, keys::kSubscription, "Subscribe"},
    {"sns", on::kUnsupported, 0,
     "CheckIfPhoneNumberIsOptedOut CreatePlatformApplication CreatePlatformEndpoint "
     "CreateSMSSandboxPhoneNumber DeleteEndpoint DeletePlatformApplication "
     "DeleteSMSSandboxPhoneNumber GetEndpointAttributes GetPlatformApplicationAttributes "
     "GetSMSAttributes GetSMSSandboxAccountStatus ListEndpointsByPlatformApplication "
     "ListOriginationNumbers ListPhoneNumbersOptedOut ListPlatformApplications "
     "ListSMSSandboxPhoneNumbers OptInPhoneNumber Receive SetEndpointAttributes "
     "SetPlatformApplicationAttributes SetSMSAttributes VerifySMSSandboxPhoneNumber"},
    {"sts", 0, 0, "GetCallerIdentity GetSessionToken"},
    {"sts", on::kRole, 0,
     "AssumeRole AssumeRoleWithSAML AssumeRoleWithWebIdentity SetContext SetSourceIdentity "
     "TagSession"},
    {"sts", on::kUnsupported, 0,
     "AssumeRoot DecodeAuthorizationMessage GetAccessKeyInfo GetDelegatedAccessToken "
     "GetFederationToken GetServiceBearerToken GetWebIdentityToken TagGetWebIdentityToken"},
};

std::vector<Action> list_actions() {
  std::vector<Action> actions;
  for (const ActionRow& row : kActionRows) {
    const KeyGroups groups =
        row.keys | keys::kGlobal | (row.service == "s3" ? keys::kS3 | keys::kSignature : 0);
    for (std::string_view rest = row.names; !rest.empty();) {
      const std::string_view name = rest.substr(0, rest.find(' '));
      rest.remove_prefix(std::min(name.size() + 1, rest.size()));
      actions.push_back({std::string(row.service) + ":" + to_lower(name), row.resources, groups});
    }
  }
  std::ranges::sort(actions, {}, &Action::name);
  return actions;
}

}  // namespace

KeyGroups Action::restricting_keys() const {
  return keys | keys::kS3 | ((resources & on::kObject) != 0 ? keys::kObjectTags : 0);
}

const std::vector<Action>& all_actions() {
  static const std::vector<Action> kActions = list_actions();
  return kActions;
}

const Action& find_action(std::string_view name) {
  static const Action kUnknown{"", on::kUnsupported, keys::kGlobal};
  const std::string lower = to_lower(name);
  const auto found = std::ranges::lower_bound(all_actions(), lower, {}, &Action::name);
  return found != all_actions().end() && found->name == lower ? *found : kUnknown;
}

bool is_known_service(std::string_view service) {
  return std::ranges::count(kActionRows, service, &ActionRow::service) > 0;
}

}  // namespace keelson::access
