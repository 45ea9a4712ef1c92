#include "core/access/policy_check.h"

#include <gmock/gmock.h>

#include <algorithm>

namespace keelson::access {
namespace {

// Returns "accepted" or the error. The statement is written with ' for ", and @ for the account.
std::string check_of(const PolicyOwner& owner, std::string statement) {
  if (owner.types != 0 && statement.find("Principal'") == statement.npos) {
    statement += ",'Principal':'*'";
  }
  std::string document = "{'Statement':{" + statement + "}}";
  std::ranges::replace(document, '\'', '"');
  while (document.find('@') != document.npos) document.replace(document.find('@'), 1, kAccount);
  const auto policy = Policy::parse(
      document, owner.types == 0 ? Policy::Kind::of_caller : Policy::Kind::of_resource);
  // Stored policies are only parsed, so each of these still loads.
  if (!policy) return "does not load: " + policy.error().message;
  const auto checked = check_new_policy(document, *policy, owner);
  return checked ? "accepted" : checked.error().message;
}

TEST(PolicyCheck, ADenyBindsOrIsRefused) {
  const PolicyOwner user, bucket = PolicyOwner::bucket("b"), queue = PolicyOwner::queue("q");
  const struct {
    const PolicyOwner& owner;
    const char *action, *resource, *words;
    const char* more = "";
  } rows[] = {
      {user, "S3:deleteobject", "arn:aws:s3:::b/*", "accepted"},
      {user, "s3:DeleteObject", "arn:aws:s3:::b*", "accepted"},
      {user, "s3:DeleteObjects", "*", "invalid action"},
      {user, "sqs:SendMessageBatch", "*", "invalid action"},
      {user, "dynamodb:TransactWriteItems", "*", "invalid action"},
      {user, "dynamo:DeleteTable", "arn:aws:dynamodb:*:*:table/t", "invalid action"},
      {user, "kms:Decrypt", "*", "accepted"},
      {user, "s3:CreateAccessPoint", "*", "accepted"},
      {user, "sts:GetCallerIdentity", "*", "no policy can restrict"},
      {user, "sts:AssumeRole", "arn:aws:iam::@:role/admin", "accepted"},
      {user, "s3:DeleteObject", "arn:aws:s3:::b", "does not apply"},
      {user, "s3:DeleteBucket", "arn:aws:s3:::b/*", "does not apply"},
      {user, "s3:Delete*", "arn:aws:s4:::b/*", "does not apply"},
      {user, "s3:*", "arn:aws:s3:us-east-1::b/*", "can match nothing"},
      {user, "s3:*", "arn:aws:s3:::Photos/*", "can match nothing"},
      {user, "s3:*", "arn:aws:s3:::b/${aws:username}/*", "Version"},
      {user, "dynamodb:*", "arn:aws:dynamodb:eu-west-1:@:table/t", "accepted"},
      {user, "dynamodb:*", "arn:aws:dynamodb:*:123456789012:table/t", "can match nothing"},
      {user, "dynamodb:*", "arn:aws:dynamodb:*:*:t", "can match nothing"},
      {user, "dynamodb:GetRecords", "arn:aws:dynamodb:r:@:table/t", "does not apply"},
      {user, "*", "arn:aws:kms:*:*:key/*", "accepted"},
      {user, "*", "*", "no value",
       ",'Condition':{'ArnEquals':{'aws:PrincipalArn':'arn:aws:iam::@:role/guest'}}"},
      {user, "s*:*", "*", "no value",
       ",'Condition':{'ArnLikeIfExists':{'aws:PrincipalArn':'arn:aws:iam::@:role/*'}}"},
      {user, "*", "*", "no value",
       ",'Condition':{'ArnLike':{'aws:PrincipalArn':['arn:aws:iam::@:root','arn:aws:iam::@:role/"
       "*']}}"},
      {user, "*", "*", "no value",
       ",'Condition':{'StringEquals':{'aws:PrincipalType':'AssumedRole'}}"},
      {user, "*", "*", "never has", ",'Condition':{'StringEquals':{'aws:PrincipalTag/a':'b'}}"},
      {user, "sqs:*", "*", "never has", ",'Condition':{'StringEquals':{'s3:authType':'POST'}}"},
      {user, "sns:Receive", "*", "accepted"},
      {queue, "sqs:*", "*", "accepted",
       ",'Condition':{'ArnLike':{'aws:SourceArn':'arn:aws:events:*:*:rule/*'}}"},
      {queue, "sqs:*", "*", "no value",
       ",'Condition':{'ArnLike':{'aws:SourceArn':'arn:aws:sns:*:123456789012:t'}}"},
      {bucket, "s3:GetObject", "arn:aws:s3:::other/*", "invalid resource"},
      {bucket, "s3:*", "arn:aws:s3:::b/", "invalid resource"},
      {bucket, "sqs:*", "*", "does not apply"},
      {bucket, "*", "*", "Invalid principal", ",'Principal':{'AWS':'arn:aws:iam::@:role/job'}"},
      {bucket, "*", "*", "Invalid principal", ",'Principal':{'AWS':'123456789012'}"},
      {bucket, "*", "*", "accepted", ",'Principal':{'AWS':['@','arn:aws:iam::@:user/bob']}"},
      {bucket, "*", "*", "denies no caller", ",'NotPrincipal':'*'"},
      {bucket, "s3:GetObject", "*", "never has", ",'Condition':{'StringLike':{'s3:prefix':'a*'}}"},
      {bucket, "s3:*", "*", "accepted", ",'Condition':{'StringLike':{'s3:prefix':'a*'}}"},
      {bucket, "*", "*", "never has", ",'Condition':{'StringEquals':{'aws:SourceVpce':'v'}}"},
      {bucket, "*", "*", "accepted", ",'Condition':{'StringNotEquals':{'aws:SourceVpce':'v'}}"},
      {bucket, "*", "*", "no value", ",'Condition':{'StringEquals':{'aws:SourceIp':'1.0.0.0/8'}}"},
      {bucket, "*", "*", "no value", ",'Condition':{'StringEquals':{'s3:x-amz-acl':'public'}}"},
      {bucket, "*", "*", "no value",
       ",'Condition':{'ArnLike':{'aws:PrincipalArn':'arn:aws:iam::@:role/job'}}"},
      {bucket, "*", "*", "same name", ",'Effect':'Allow'"},
      {queue, "sqs:*", "arn:aws:sqs:eu-west-1:@:q", "accepted"},
      {queue, "sqs:*", "arn:aws:sqs:us-east-1:@:other", "does not apply"},
  };
  for (const auto& row : rows) {
    const std::string statement = std::string("'Effect':'Deny','Action':'") + row.action +
                                  "','Resource':'" + row.resource + "'" + row.more;
    EXPECT_THAT(check_of(row.owner, statement), testing::HasSubstr(row.words)) << statement;
  }
}

TEST(PolicyCheck, AnAllowIsRefusedWhereItsExceptionIsVoidOrAwsRefusesIt) {
  const PolicyOwner user, bucket = PolicyOwner::bucket("b"), queue = PolicyOwner::queue("q");
  const struct {
    const PolicyOwner& owner;
    const char *statement, *words;
  } rows[] = {
      {user, "'Action':'s3:HeadObject','Resource':'*'", "accepted"},
      {user, "'NotAction':'s3:DeleteObjects','Resource':'*'", "invalid action"},
      {user, "'Action':'*','NotResource':'arn:aws:s3::b/*'", "can match nothing"},
      {user, "'Action':'*','Resource':'b/*'", "is no ARN"},
      {queue, "'Action':'sqs:*','Resource':'http://host/@/q'", "accepted"},
      {bucket, "'Action':'s3:HeadObject','Resource':'*'", "invalid action"},
      {bucket, "'Action':'s3:GetObject','Resource':'arn:aws:s3:::b'", "does not apply"},
  };
  for (const auto& row : rows) {
    EXPECT_THAT(check_of(row.owner, std::string("'Effect':'Allow',") + row.statement),
                testing::HasSubstr(row.words))
        << row.statement;
  }
}

TEST(PolicyCheck, WhatIsMeantForOtherServicesMayHaveTheirKeys) {
  const struct {
    std::string effect, actions, key, words;
    std::string operation = "StringEquals";
  } rows[] = {
      {"Allow", "'kms:Decrypt'", "kms:ViaService", "accepted"},
      {"Deny", "'IAM:PassRole'", "iam:PassedToService", "accepted"},
      {"Deny", "'ec2:*'", "aws:ResourceTag/team", "accepted"},
      {"Allow", "['s3:GetObject','kms:Decrypt']", "kms:EncryptionContext:aws:s3:arn", "accepted"},
      {"Deny", "'*'", "ec2:Region", "accepted", "StringNotEquals"},
      {"Deny", "'s3:ListBucket'", "s4:prefix", "never has the key s4:prefix"},
      {"Allow", "['sqs:*','ec2:*']", "aws:ResourceTag/team", "not supported"},
      {"Allow", "'dynamodb:GetItem'", "dynamodb:LeadingKeys", "not supported"},
      {"Allow", "'kms:Decrypt'", "kms:ViaService", "StringEqual", "StringEqual"},
  };
  for (const auto& row : rows) {
    const std::string statement = "'Condition':{'" + row.operation + "':{'" + row.key +
                                  "':'x'}},'Resource':'*','Effect':'" + row.effect +
                                  "','Action':" + row.actions;
    EXPECT_THAT(check_of({}, statement), testing::HasSubstr(row.words)) << statement;
  }
}

}  // namespace
}  // namespace keelson::access
