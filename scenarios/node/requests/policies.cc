// Evaluates policies, and draws them.
#include "scenarios/node/requests/policies.h"

#include "core/base/text.h"
#include "core/http/date.h"
#include "core/http/http.h"

namespace keelson::scenarios::requests {

namespace {

bool is_negated(const Condition& condition) {
  return is_like(condition.test, "*Not*");
}

bool needs_all_members(const Condition& condition) {
  return condition.test.starts_with("ForAll") ||
         (is_negated(condition) && !condition.test.starts_with("ForAny"));
}

bool holds_without_key(const Condition& condition) {
  if (condition.test == "Null") return contains(condition.values, "true");
  return condition.test.ends_with("IfExists") || needs_all_members(condition);
}

// A variable without a value stays, and so matches nothing.
std::string resolved(std::string pattern, const Fields& facts, bool is_exception_from_deny) {
  if (pattern.find('$') != Text::npos) {
    for (const auto& [key, value] : facts)
      pattern = replaced(pattern, concat({"${", key, "}"}), value);
  }
  return is_exception_from_deny ? pattern : replaced(pattern, ":eu-west-1:", ":us-east-1:");
}

// Returns a date in seconds, and a number in tenths.
std::int64_t magnitude(Text test, const std::string& text) {
  if (is_like(text, "*-*-*")) return api::parse_iso_date(text).value_or(0) / 1000;
  if (test.starts_with("Date")) return std::stoll(text);
  return std::stoll(is_like(text, "*.?") ? replaced(text, ".", "") : text + "0");
}

bool fact_fits(Text test, const std::string& fact, const std::string& value) {
  if (test == "Null") return value == "false";
  if (test.starts_with("Numeric") || test.starts_with("Date")) {
    const std::int64_t excess = magnitude(test, fact) - magnitude(test, value);
    return is_like(test, excess < 0 ? "*Less*" : excess > 0 ? "*Greater*" : "*Equals*");
  }
  if (is_like(test, "*IgnoreCase*")) return api::equal_without_case(fact, value);
  return test.starts_with("Arn") || is_like(test, "*Like*") ? is_like(fact, value) : fact == value;
}

bool is_met(const Condition& condition, const Fields& facts, bool denies) {
  if (!facts.contains(condition.key)) return holds_without_key(condition);
  const bool needs_all = needs_all_members(condition);
  for (const std::string& member : entries_of(get(facts, condition.key))) {
    bool matches = false;
    for (const std::string& value : condition.values)
      matches |= fact_fits(condition.test, member,
                           resolved(value, facts, denies && is_negated(condition)));
    if ((matches != is_negated(condition)) != needs_all) return !needs_all;
  }
  return needs_all;
}

bool is_for_caller(const Statement& statement, const Fields& facts) {
  const auto& [names, are_spared] = statement.principals;
  const std::string caller =
      get(facts, "aws:PrincipalArn") + get(facts, "aws:PrincipalServiceName");
  const bool names_account = contains(names, kRootArn) || contains(names, kAccountId);
  const bool is_named = names.empty() || contains(names, "*") || contains(names, caller) ||
                        (names_account && caller == kRootArn);
  if (are_spared) return !is_named;
  return is_named || (statement.denies && names_account && caller.starts_with(kUserArn));
}

bool applies(const Statement& statement, const Question& question) {
  bool has_action = false;
  for (const std::string& action : statement.actions.entries)
    has_action |= is_like(to_lower(question.action), to_lower(action));
  if (has_action == statement.actions.is_negated) return false;
  const auto& [resources, are_spared] = statement.resources;
  bool has_resource = false;
  for (const std::string& each : resources)
    has_resource |=
        is_like(question.resource, resolved(each, question.facts, are_spared && statement.denies));
  for (const Condition& condition : statement.conditions) {
    if (!is_met(condition, question.facts, statement.denies)) return false;
  }
  return has_resource != are_spared && is_for_caller(statement, question.facts);
}

bool narrows_callers(const Condition& condition) {
  const Text wildcards = is_like(condition.test, "*StringEquals*") ? "$" : "*?$";
  for (const std::string& value : condition.values) {
    if (value.find_first_of(wildcards) != Text::npos || value == "anonymous" ||
        is_like(value, "*/1"))
      return false;
  }
  return condition.test != "Null" && !is_negated(condition) && !holds_without_key(condition) &&
         (condition.key.starts_with("aws:Source") || condition.key.starts_with("aws:PrincipalA"));
}

struct ResourceType {
  Text service;
  Text arn;
  Text names;  // "@" stands for the name that the policy is about.
  Text actions;
};

constexpr ResourceType kResourceTypes[] = {
    {"s3", kBucketArn, "@|@*",
     "ListBucket|ListBucketVersions|ListBucketMultipartUploads|CreateBucket|DeleteBucket|"
     "PutBucketAcl|GetBucketAcl|PutBucketPolicy|GetBucketPolicy|DeleteBucketPolicy|TagResource|"
     "PutBucketVersioning|PutBucketTagging|PutBucketOwnershipControls|PutBucketCORS"},
    {"s3", kBucketArn, "@/*|@/*|@/*|@/a*|@/?|@/a/?|@/*1|@/b|@/${aws:username}*",
     "GetObject|GetObjectVersion|PutObject|DeleteObject|DeleteObjectVersion|GetObjectTagging|"
     "PutObjectTagging|GetObjectVersionTagging|PutObjectVersionTagging|DeleteObjectTagging|"
     "PutObjectAcl|GetObjectAcl|GetObjectAttributes|GetObjectRetention|PutObjectRetention|"
     "GetObjectLegalHold|PutObjectLegalHold|BypassGovernanceRetention|AbortMultipartUpload"},
    {"dynamodb", kTableArn, "@|@*|*|*-${aws:username}",
     "GetItem|PutItem|UpdateItem|DeleteItem|ConditionCheckItem|BatchGetItem|BatchWriteItem|Query|"
     "Scan|PartiQLSelect|PartiQLInsert|PartiQLUpdate|PartiQLDelete|CreateTable|TagResource"},
    {"sqs", kQueueArn, "@|@*|*",
     "SendMessage|ReceiveMessage|DeleteMessage|ChangeMessageVisibility|PurgeQueue|CreateQueue|"
     "GetQueueAttributes|SetQueueAttributes|TagQueue|StartMessageMoveTask"},
    {"sns", kTopicArn, "@|@*|*",
     "Publish|Subscribe|Unsubscribe|CreateTopic|DeleteTopic|GetTopicAttributes|TagResource|"
     "SetTopicAttributes|SetSubscriptionAttributes"}};

constexpr Text kStrings =
    "StringEquals|StringNotEquals|StringLike|StringNotLike|"
    "StringEqualsIgnoreCase|StringNotEqualsIgnoreCase";
constexpr Text kArns = "ArnEquals|ArnNotEquals|ArnLike|ArnNotLike|StringLike";
constexpr Text kNumbers =
    "NumericEquals|NumericNotEquals|NumericLessThan|NumericLessThanEquals|"
    "NumericGreaterThan|NumericGreaterThanEquals";
constexpr Text kDates = "DateEquals|DateNotEquals|DateLessThan|DateGreaterThanEquals";
constexpr Text kFarDates = "2001-01-01|2090-01-01T00:00:00Z|1000000000|4000000000";

struct ConditionRow {
  Text key;
  Text tests;
  Text values;
  Text actions = {};  // Only these have the key.
};

constexpr ConditionRow kGlobalKeys[] = {
    {"aws:Referer", kStrings, "page|Page|p?ge|*g*|other"},
    {"aws:UserAgent", kNumbers, "2|-1.5|2.5|10"},
    {"aws:SecureTransport", "Bool", "true|false"},
    {"aws:MultiFactorAuthPresent", "Bool", "false"},
    {"aws:PrincipalIsAWSService", "Bool", "true|false"},
    {"aws:ViaAWSService", "Bool", "true|false"},
    {"aws:username", kStrings, "a|b|A"},
    {"aws:userid", kStrings, "a|anonymous|000000000000|${aws:username}"},
    {"aws:PrincipalType", kStrings, "Account|User|Anonymous"},
    {"aws:PrincipalAccount", kStrings, "000000000000|anonymous|${aws:ResourceAccount}"},
    {"aws:ResourceAccount", kStrings, "000000000000|${aws:PrincipalAccount}"},
    {"aws:PrincipalArn", kArns,
     "arn:aws:iam::000000000000:root|arn:aws:iam::*:user/?|arn:aws:iam::000000000000:user/a"},
    {"aws:RequestedRegion", kStrings, "us-east-1|eu-west-1"},
    {"aws:CurrentTime", kDates, kFarDates},
    {"aws:EpochTime", kDates, kFarDates},
    {"aws:SourceIp", "IpAddress|NotIpAddress", "192.0.2.0/24|128.0.0.0/1|2001:db8::/32|8000::/1"}};

constexpr Text kListings = "s3:ListBucket|s3:ListBucketVersions";
constexpr ConditionRow kKeysOfActions[] = {
    {"s3:prefix", kStrings, "a|a/|a*|b", kListings},
    {"s3:delimiter", kStrings, "/", kListings},
    {"s3:max-keys", kNumbers, "1|2", kListings},
    {"s3:authType", kStrings, "REST-HEADER|REST-QUERY-STRING", "s3:GetObject|s3:PutObject"},
    {"s3:signatureAge", kNumbers, "3600000", "s3:GetObject|s3:PutObject"},
    {"s3:x-amz-acl", kStrings, "private|public-read", "s3:PutObject|s3:PutObjectAcl"},
    {"s3:x-amz-storage-class", kStrings, "STANDARD|STANDARD_IA", "s3:PutObject"},
    {"s3:x-amz-metadata-directive", kStrings, "COPY|REPLACE", "s3:PutObject"},
    {"s3:x-amz-copy-source", "StringLike|StringNotLike", "*/a|*-a/*", "s3:PutObject"},
    {"s3:ObjectCreationOperation", "Bool", "true|false", "s3:PutObject"},
    {"s3:if-none-match", kStrings, "*", "s3:PutObject"},
    {"s3:if-match", kStrings, "*", "s3:PutObject|s3:DeleteObject"},
    {"s3:VersionId", kStrings, "null", "s3:GetObjectVersion|s3:DeleteObjectVersion"},
    {"s3:object-lock-mode", kStrings, "GOVERNANCE|COMPLIANCE",
     "s3:PutObject|s3:PutObjectRetention"},
    {"s3:object-lock-legal-hold", kStrings, "ON|OFF", "s3:PutObject|s3:PutObjectLegalHold"},
    {"s3:RequestObjectTag/pet", kStrings, "cat|dog", "s3:PutObject|s3:PutObjectTagging"},
    {"s3:RequestObjectTagKeys",
     "ForAllValues:StringEquals|ForAnyValue:StringEquals|ForAnyValue:StringNotEquals|"
     "ForAllValues:StringNotLike",
     "pet|age", "s3:PutObject|s3:PutObjectTagging"},
    {"s3:ExistingObjectTag/pet", kStrings, "cat|dog", "s3:GetObject|s3:GetObjectVersion"},
    {"s3:ExistingObjectTag/pet", kStrings, "cat|dog", "s3:GetObjectTagging|s3:PutObjectTagging"},
    {"aws:SourceArn", kArns, "arn:aws:sns:*:*:*-a|arn:aws:sns:eu-west-1:*:*|arn:aws:s3:::other",
     "sqs:SendMessage"},
    {"aws:SourceAccount", kStrings, "000000000000", "sqs:SendMessage"},
    {"sns:Protocol", kStrings, "sqs|email", "sns:Subscribe"},
    {"sns:Endpoint", kArns, "arn:aws:sqs:*:*:*-a|arn:aws:sqs:eu-west-1:*:*-b*", "sns:Subscribe"}};

// No request meets these, so a Deny must not have them.
constexpr ConditionRow kImpossible[] = {
    {"aws:PrincipalType", "StringEquals|StringLike|StringEqualsIgnoreCase", "Role|Use|X*"},
    {"aws:PrincipalType", "Bool", "true"},
    {"aws:PrincipalArn", "ArnLike|StringEquals",
     "arn:aws:iam::*:role/a|arn:aws:iam::111111111111:root"},
    {"aws:ResourceAccount", "StringEquals|StringEqualsIfExists", "111111111111"},
    {"aws:Referer", "IpAddress", "192.0.2.0/24"},
    {"aws:Referer", "StringEquals", "${aws:PrincipalTag/team}"},
    {"aws:SourceVpc", "StringEquals", "vpc-1"},
    {"kms:ViaService", "StringEquals", "s3"}};

Condition draw_clause(Dice& dice, const ConditionRow& row) {
  if (dice.one_in(8)) return {"Null", std::string(row.key), {dice.one_of("true|false")}};
  Condition condition{
      concat({dice.one_of(row.tests), dice.maybe(5, "IfExists")}), std::string(row.key), {}};
  do {
    condition.values.push_back(dice.one_of(row.values));
  } while (dice.one_in(4));
  return condition;
}

Patterns draw_actions(Dice& dice, const ResourceType& type) {
  if (dice.one_in(5)) return {{dice.one_in(3) ? "*" : concat({type.service, ":*"})}};
  Patterns actions{.entries = {}, .is_negated = dice.one_in(6)};
  for (std::size_t left = 1 + dice.below(5); left > 0; --left) {
    std::string name = dice.one_of(type.actions);
    if (dice.one_in(8)) name = name.substr(0, 3) + "*";
    if (dice.one_in(8)) name = "?" + to_lower(name.substr(1));
    actions.entries.push_back(concat({type.service, ":", name}));
  }
  return actions;
}

Patterns draw_principals(Dice& dice, bool denies) {
  if (dice.one_in(2)) return {{"*"}};
  Patterns principals{.entries = {}, .is_negated = denies && dice.one_in(4)};
  do {
    principals.entries.push_back(dice.one_of(
        concat({kRootArn, "|", kAccountId, "|", kUserArn, "a|", kUserArn, "b|sns.amazonaws.com"})));
  } while (dice.one_in(3));
  return principals;
}

Statement draw_statement(Dice& dice, const ResourceType& type, Text name) {
  Statement statement;
  statement.denies = dice.one_in(2);
  statement.actions = draw_actions(dice, type);
  statement.resources.is_negated = dice.one_in(8);
  do {
    const std::string arn = concat({type.arn, replaced(dice.one_of(type.names), "@", name)});
    statement.resources.entries.push_back(
        replaced(arn, "us-east-1", dice.one_of("us-east-1|eu-west-1|*")));
  } while (dice.one_in(4));
  if (dice.one_in(2))
    statement.conditions.push_back(
        draw_clause(dice, kGlobalKeys[dice.below(std::size(kGlobalKeys))]));
  for (int attempt = type.service == "s3" ? 1 : 5; attempt > 0; --attempt) {
    const ConditionRow& row = kKeysOfActions[dice.below(std::size(kKeysOfActions))];
    const Texts actions = entries_of(row.actions);
    if (!is_among(actions[0].substr(actions[0].find(':') + 1), type.actions)) continue;
    statement.actions = {actions};
    statement.conditions.push_back(draw_clause(dice, row));
    break;
  }
  return statement;
}

// Makes the statement match no request. Returns whether its policy must then be refused.
bool make_idle(Dice& dice, const ResourceType& type, Statement& statement) {
  const bool is_of_resource = !statement.principals.entries.empty();
  const bool is_of_bucket = is_of_resource && type.service == "s3";
  statement.conditions.clear();
  statement.resources.is_negated = false;
  statement.actions = {{concat({type.service, ":", dice.one_of(type.actions)})}};
  switch (dice.below(is_of_resource ? 8 : 6)) {
    case 0:
      statement.actions = {{dice.one_of("s3:PutObjekt|sqs:Sent*|sts:GetCallerIdentity")}};
      return statement.denies || is_of_bucket;
    case 1:
      statement.actions = {{dice.one_of("kms:Decrypt|ec2:RunInstances")}};
      statement.resources = {{"*"}};
      return is_of_bucket ? statement.actions.entries[0] != "kms:Decrypt"
                          : is_of_resource && statement.denies;
    case 2:
      statement.resources = {{dice.one_of(
          "arn:aws:sqs:*:111111111111:a|arn:aws:iam::000000000000:role/a|arn:aws:s3:::")}};
      return statement.denies || is_of_bucket;
    case 3:
      statement.conditions = {
          {"StringEquals", dice.one_of("aws:CalledViaLast|aws:SourceOrgID"), {"a"}}};
      return false;
    case 4:
    case 5: {
      const ConditionRow& row = kImpossible[dice.below(std::size(kImpossible))];
      statement.conditions = {
          {dice.one_of(row.tests), std::string(row.key), {dice.one_of(row.values)}}};
      return statement.denies;
    }
    case 6:
      statement.principals = {{dice.one_of("111111111111|arn:aws:iam::000000000000:role/a")}};
      return statement.denies;
    default:
      statement.principals = {{"cloudtrail.amazonaws.com"}};
      return false;
  }
}

Statement statement_about(const Question& question) {
  return {false, {}, {{question.action}}, {{question.resource}}, {}};
}

// Prefers the keys that the request has.
std::vector<Condition> draw_conditions_for(Dice& dice, const Question& question) {
  std::vector<const ConditionRow*> rows = {nullptr, nullptr,
                                           &kGlobalKeys[dice.below(std::size(kGlobalKeys))]};
  for (const ConditionRow& row : kKeysOfActions) {
    if (is_among(question.action, row.actions) &&
        (!get(question.facts, row.key).empty() || dice.one_in(3)))
      rows.push_back(&row);
  }
  const ConditionRow* const row = rows[dice.below(rows.size())];
  return row == nullptr ? std::vector<Condition>() : std::vector{draw_clause(dice, *row)};
}

// The first question gets a Deny or a condition, and the others are allowed by name. So a node
// that asks one question less, one more or another one gives another answer.
std::vector<Statement> draw_aimed_statements(Dice& dice, const std::vector<Question>& aims) {
  const Question& aim = aims.front();
  std::vector<Statement> statements = {statement_about(aim)};
  statements[0].denies = !dice.one_in(5);
  statements[0].conditions = draw_conditions_for(dice, aim);
  Texts named = {when(!statements[0].denies, aim.action + aim.resource)};
  for (const Question& each : aims) {
    if (contains(named, each.action + each.resource) || named.size() > 12) continue;
    named.push_back(each.action + each.resource);
    statements.push_back(statement_about(each));
  }
  return statements;
}

std::string one_or_list(Texts entries) {
  for (std::string& each : entries) each = quote(each);
  return entries.size() == 1 ? entries[0] : array_if_any(entries);
}

std::string json_of_statement(Dice& dice, const Statement& statement) {
  Texts callers;
  Texts services;
  for (const std::string& each : statement.principals.entries)
    (each.ends_with(".com") ? services : callers).push_back(each);
  std::string principal =
      object({{"AWS", one_or_list(callers)}, {"Service", one_or_list(services)}});
  if (contains(callers, "*") && dice.one_in(2)) principal = quote("*");
  std::map<std::string, Fields> keys;
  for (const auto& [test, key, values] : statement.conditions)
    keys[test][dice.one_in(4) ? to_lower(key) : key] = one_or_list(values);
  Fields tests;
  for (const auto& [test, its_keys] : keys) tests[test] = object_of(its_keys);
  return object({{"Effect", quote(statement.denies ? "Deny" : "Allow")},
                 {statement.principals.is_negated ? "NotPrincipal" : "Principal",
                  when(principal != "{}", principal)},
                 {statement.actions.is_negated ? "NotAction" : "Action",
                  one_or_list(statement.actions.entries)},
                 {statement.resources.is_negated ? "NotResource" : "Resource",
                  one_or_list(statement.resources.entries)},
                 {"Condition", when(!tests.empty(), object_of(tests))}});
}

}  // namespace

bool Policy::allows(const Question& question) const {
  for (const Statement& each : statements) {
    if (!each.denies && applies(each, question)) return true;
  }
  return false;
}

bool Policy::denies(const Question& question) const {
  for (const Statement& each : statements) {
    if (each.denies && applies(each, question)) return true;
  }
  return false;
}

bool Policy::is_public() const {
  for (const Statement& each : statements) {
    bool is_open = !each.denies && contains(each.principals.entries, "*");
    for (const Condition& condition : each.conditions) is_open &= !narrows_callers(condition);
    if (is_open) return true;
  }
  return false;
}

bool Policy::names_senders() const {
  for (const Statement& each : statements) {
    if (each.denies) continue;
    if (contains(each.principals.entries, "sns.amazonaws.com")) return true;
    for (const Condition& condition : each.conditions) {
      if (contains(each.principals.entries, "*") && condition.key.starts_with("aws:SourceA"))
        return true;
    }
  }
  return false;
}

// Draws policies from the elements and keys of docs/reference/permissions.md.

Policy draw_policy(Dice& dice, Text services, Text name, bool is_of_resource,
                   std::vector<Question> aims) {
  std::erase_if(aims, [&](const Question& each) {
    return is_of_resource &&
           !is_like(each.resource + "/", concat({"arn:aws:", services, ":*:", name, "/*"}));
  });
  Policy policy;
  if (!aims.empty()) policy.statements = draw_aimed_statements(dice, aims);
  for (Statement& each : policy.statements) {
    if (is_of_resource) each.principals = draw_principals(dice, each.denies);
  }
  // Most requests should get past the permissions, and a Deny shows only beside an Allow.
  if (aims.empty() && dice.below(4) < (is_of_resource ? 1U : 3U))
    policy.statements.push_back(
        {false, {is_of_resource ? Texts{"*"} : Texts()}, {{"*"}}, {{"*"}}, {}});
  for (const std::size_t count = 2 + dice.below(3);
       aims.empty() && policy.statements.size() < count;) {
    const ResourceType& type = kResourceTypes[dice.below(std::size(kResourceTypes))];
    if (!is_among(type.service, services)) continue;
    Statement& statement = policy.statements.emplace_back(draw_statement(dice, type, name));
    if (is_of_resource) statement.principals = draw_principals(dice, statement.denies);
    if (dice.one_in(8)) policy.is_refused |= make_idle(dice, type, statement);
  }
  Texts statements;
  for (const Statement& each : policy.statements)
    statements.push_back(json_of_statement(dice, each));
  policy.text = object({{"Version", quote("2012-10-17")}, {"Statement", array(statements)}});
  return policy;
}

}  // namespace keelson::scenarios::requests
