// Tested by tests/core/aws/service_of_request_test.cc, tests/core/aws/unsigned_calls_test.cc and
// tests/core/access/action_names_test.py.
#include "core/aws/service_of_request.h"

#include <algorithm>
#include <string>
#include <utility>

#include "core/aws/page_access.h"
#include "core/aws/region.h"
#include "core/base/text.h"
#include "core/http/json.h"
#include "core/http/xml.h"

namespace keelson::api {

namespace {

constexpr std::string_view kStsActions[] = {
    "AssumeRole",        "AssumeRoleWithSAML",         "AssumeRoleWithWebIdentity",
    "AssumeRoot",        "DecodeAuthorizationMessage", "GetAccessKeyInfo",
    "GetCallerIdentity", "GetFederationToken",         "GetSessionToken"};

// The names of tools for our services, where they differ from the names in signatures.
constexpr std::pair<std::string_view, std::string_view> kToolNames[] = {
    {"s3api", "s3"},
    {"s3control", "s3"},
    {"s3-control", "s3"},
    {"ddb", "dynamodb"},
    {"dynamodbstreams", "dynamodb"},
    {"dynamodb-streams", "dynamodb"},
    // These commands of the CLI upload to S3, so their names prove nothing.
    {"cloudformation", ""},
    {"deploy", ""}};

struct SigningScope {
  std::string region;
  std::string service;
};

std::string query_value(std::string_view query, std::string_view name) {
  if (!query.contains(name)) return {};
  for (auto& parameter : parse_query(query, false).value_or(std::vector<QueryParameter>())) {
    if (parameter.name == name) return std::move(parameter.value);
  }
  return {};
}

// Parses "KEY/20130524/us-east-1/s3/aws4_request" from its end, as a key may contain slashes.
SigningScope parse_scope(std::string_view credential) {
  const std::size_t end = credential.find("/aws4_request");
  if (end == std::string_view::npos) return {};
  const std::size_t slash = credential.substr(0, end).rfind('/');
  if (slash == std::string_view::npos) return {};
  const std::string_view before = credential.substr(0, slash);
  return {std::string(before.substr(before.rfind('/') + 1)),
          std::string(credential.substr(slash + 1, end - slash - 1))};
}

SigningScope signing_scope(const HttpRequest& head) {
  SigningScope scope = parse_scope(head.headers.get("Authorization"));
  return scope.service.empty() ? parse_scope(query_value(head.query, "X-Amz-Credential")) : scope;
}

std::string service_of_target(std::string_view target) {
  if (target.starts_with("AmazonSQS")) return "sqs";
  if (target.starts_with("DynamoDB")) return "dynamodb";
  return std::string(target.substr(0, target.rfind('.')));
}

// The CLI sends "command/s3.cp" or "md/command#s3.cp", and SDKs send "api/s3#1.2.3".
std::string service_of_user_agent(std::string_view agent) {
  if (!agent.starts_with("aws-cli/") && !agent.starts_with("aws-sdk-")) return {};
  for (const std::string_view marker : {" command/", " md/command#", " api/"}) {
    const std::size_t at = agent.find(marker);
    if (at == std::string_view::npos) continue;
    const std::string_view rest = agent.substr(at + marker.size());
    std::string name = to_lower(rest.substr(0, rest.find_first_of("./# ")));
    std::ranges::replace(name, '_', '-');
    for (const auto& [of_tool, service] : kToolNames) {
      if (name == of_tool) return std::string(service);
    }
    return name;
  }
  return {};
}

bool has_content_type(const HttpRequest& head, std::string_view expected) {
  const std::string_view type = head.headers.get("Content-Type");
  return equal_without_case(trim(type.substr(0, type.find(';'))), expected);
}

bool is_form(const HttpRequest& head) {
  return has_content_type(head, "application/x-www-form-urlencoded");
}

// Returns true for "/" and for "/000000000000/queue". Clients may double the first slash.
bool is_endpoint_or_queue(std::string_view path) {
  constexpr std::size_t kAccountDigits = 12;
  while (path.starts_with('/')) path.remove_prefix(1);
  return path.empty() ||
         (path.find_first_not_of("0123456789") == kAccountDigits && path[kAccountDigits] == '/');
}

bool has_query_protocol_shape(const HttpRequest& head, bool may_be_queue) {
  if (head.query.empty()) return head.method == "POST" && is_form(head);
  if (query_value(head.query, "Action").empty() || has_sts_action(head.query)) return false;
  if (head.method == "POST") return !has_content_type(head, "multipart/form-data");
  return head.method == "GET" && may_be_queue;
}

// The first path segments of the other services' DELETE operations in botocore's models, where they
// could be the name of a bucket. Each has a blank on both sides.
constexpr std::string_view kDeletedCollections =
    " 2012-09-25 2013-04-01 2015-01-01 2015-02-01 2015-03-31 2017-03-31 2017-08-29 2017-10-31 "
    "2018-10-31 2019-09-25 2019-09-30 2020-04-22 2020-05-31 2020-06-30 2020-08-01 2020-11-20 "
    "20200301 2021-01-01 2021-10-31 access-policies accessors account accounts admin alarm-models "
    "allow-lists analyzer api apikeys app app-instance-users app-instances application-instances "
    "applications appmonitor apps assessments asset-models assets assistants associations "
    "attachments attribute-groups audit authorizer backup backup-jobs backup-vaults "
    "billing-groups bot bots cacertificate campaigns canary cells certificates channel "
    "channel-flows channels clientcertificates cluster cluster-registrations cluster-snapshot "
    "clusters config connect-instance connect-peers contact contact-flow-modules contact-flows "
    "controlpanel controls core-networks crl crossaccountauthorizations custom-data-identifiers "
    "custom-metric dashboards datasets datasetsv2 datastores default-authorizer deleteapp "
    "deleteresourceshare deletesimulation deployementstrategies destinations detector "
    "detector-models device-profiles devices dimensions domainnames domains dynamic-thing-groups "
    "earth-observation-jobs environment environments ephemeris experiments exports "
    "extensionassociations extensions findingsfilters fleet-metric fuota-tasks game geofencing "
    "global-networks greengrass group hours-of-operations human-loops identitypools import "
    "imports inputs insights instance intents invitations job-templates jobs jobtemplates ledgers "
    "legal-holds lenses log-levels macie maps media-capture-pipelines meetings members "
    "migrationworkflow missionprofile mitigationactions multicast-groups "
    "network-analyzer-configurations networks outposts packages partner-accounts peerings "
    "permission-group phone-number phone-numbers pipelines places policies policy portals "
    "principal-policies prod profile projects provisioning-templates quick-connects "
    "readinesschecks recipes recoverygroups referencestore registrationcode resource-policy "
    "resourcepolicy resources resourcesets restapis role-aliases routes routingcontrol rules "
    "rulesets rummetrics run safetyrule schedule-groups schedules sdk-media-capture-pipelines "
    "sdk-media-pipelines security-profiles segments sequencestore service-profiles "
    "signing-profiles sip-media-applications sip-rules sites slottypes streams "
    "subscription-notifications tags thing-groups thing-types things tracking "
    "traffic-distribution-group trustanchor usageplans user-hierarchy-groups users v20190125 "
    "vector-enrichment-jobs virtualclusters voice-connector-groups voice-connectors vpclinks "
    "webhooks wireless-devices wireless-gateway-task-definitions wireless-gateways workflow "
    "workflowstep workflowstepgroup workloads workspaces zonalshifts ";

bool is_deleted_collection(std::string_view segment) {
  return kDeletedCollections.contains(" " + std::string(segment) + " ");
}

// botocore's S3 client sends one of these with every PUT to a key that has no query.
bool marks_upload(std::string_view header) {
  const std::string name = to_lower(header);
  return name == "expect" || name == "content-md5" || name == "x-amz-copy-source" ||
         name == "x-amz-sdk-checksum-algorithm" || name.starts_with("x-amz-checksum-");
}

}  // namespace

std::string named_service(const HttpRequest& head) {
  if (SigningScope scope = signing_scope(head); !scope.service.empty()) {
    return std::move(scope.service);
  }
  const std::string_view target = head.headers.get("X-Amz-Target");
  if (!target.empty()) return service_of_target(target);
  return service_of_user_agent(head.headers.get("User-Agent"));
}

std::string signed_region(const HttpRequest& head) {
  const SigningScope scope = signing_scope(head);
  return is_region_name(scope.region) ? scope.region : std::string();
}

Service service_of(const HttpRequest& head, bool host_is_bucket) {
  const std::string name = named_service(head);
  if (name == "dynamodb" || name == "sqs" || name == "sns") {
    // The action counts before the signature, as the client expects an answer to that.
    const std::string of_target = service_of_target(head.headers.get("X-Amz-Target"));
    return (of_target.empty() ? name : of_target) == "dynamodb" ? Service::dynamodb : Service::sqs;
  }
  if (!name.empty()) return Service::s3;
  const bool may_be_queue = !host_is_bucket && is_endpoint_or_queue(head.raw_path);
  if (head.method == "OPTIONS") {
    const bool has_target =
        head.headers.has_token("Access-Control-Request-Headers", "x-amz-target");
    return may_be_queue || has_target ? Service::sqs : Service::s3;
  }
  return has_query_protocol_shape(head, may_be_queue) ? Service::sqs : Service::s3;
}

bool has_sts_action(std::string_view form) {
  return std::ranges::count(kStsActions, std::string_view(query_value(form, "Action"))) > 0;
}

HttpResponse refuse_service(const HttpRequest& head, const std::string& service,
                            const std::string& request_id) {
  const std::string code = "UnsupportedService";
  const std::string message =
      "The service " + percent_encode(service) +
      " is not supported at this address. Keelson serves S3, DynamoDB, SQS, SNS and STS. Nothing "
      "was changed.";
  HttpResponse response{.status = 400, .headers = {{"x-amzn-RequestId", request_id}}};
  const bool reads_xml = is_form(head) || !query_value(head.query, "Action").empty() ||
                         service == "route53" || service == "cloudfront" ||
                         service.starts_with("s3-") || service == "s3express";
  if (reads_xml) {
    response.headers.add("Content-Type", "text/xml");
    response.body = sqs_error_xml("Sender", code, message, request_id);
  } else {
    response.headers.add("Content-Type", "application/json");
    response.headers.add("x-amzn-ErrorType", code);
    response.body = "{\"__type\":" + json_quote(code) + ",\"message\":" + json_quote(message) + "}";
  }
  allow_pages(head, response);
  return response;
}

bool is_for_console(const HttpRequest& head) {
  const std::string_view path = head.raw_path;
  if (path != "/admin" && !path.starts_with("/admin/")) return false;
  const std::string_view authorization = head.headers.get("Authorization");
  if (authorization.starts_with("AWS") || !head.headers.get("X-Amz-Target").empty()) return false;
  for (const auto& [name, value, _] :
       parse_query(head.query, false).value_or(std::vector<QueryParameter>())) {
    if (name == "X-Amz-Credential" || name == "AWSAccessKeyId") return false;
  }
  return true;
}

bool may_be_write_of_other_service(const HttpRequest& head) {
  if (!head.is("PUT") && !head.is("DELETE")) return false;
  if (head.headers.find("Authorization") != nullptr || !head.raw_path.starts_with('/'))
    return false;
  const std::string_view agent = head.headers.get("User-Agent");
  const bool is_botocore = agent.contains("otocore/");
  if (!is_botocore && !agent.starts_with("aws-sdk-")) return false;
  if (head.headers.find("x-amz-glacier-version") != nullptr) return true;
  const std::string_view path = std::string_view(head.raw_path).substr(1);
  const std::string_view first = path.substr(0, path.find('/'));
  if (head.is("DELETE")) return is_deleted_collection(first);
  // S3 refuses a write with a parameter that it does not know.
  if (!is_botocore || !head.query.empty()) return false;
  if (path.size() <= first.size() + 1) {
    return head.headers.get("Content-Type").contains("json");
  }
  return std::ranges::none_of(head.headers,
                              [](const auto& field) { return marks_upload(field.name); });
}

}  // namespace keelson::api
