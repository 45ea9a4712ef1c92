#include "scenarios/node/clients/s3_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/clients/s3_client.h"
#include "scenarios/node/clients/exchange.h"
#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

namespace {

// "PUT /bucket/a, If-None-Match: *".
std::string line_of(const HttpRequest& request) {
  std::string words = request.method + " " + request.target;
  for (const HttpField& field : request.headers) words += ", " + field.name + ": " + field.value;
  return words;
}

// The status, what an error is called, and the ETag: "404 NoSuchKey".
std::string say_answer(const HttpResponse& response, const std::string& error) {
  const std::string* const etag = response.header("ETag");
  return fmt::format("{}{}{}", response.status, error.empty() ? "" : " " + error,
                     etag == nullptr ? "" : ", ETag " + *etag);
}

// A copy that takes long is answered 200 before it is known how it ends.
void heed_late_error(S3Told& told) {
  if (told.response.body.find("<Error>") == Bytes::npos) return;
  told.failed_late = true;
  told.error = s3_error_code(told.response.body);
  const bool is_missing = told.error == "NoSuchKey" || told.error == "NoSuchBucket";
  const bool is_refused = is_missing || told.error == "PreconditionFailed";
  told.status = is_missing ? 404 : is_refused ? 412 : 503;
  told.outcome = is_refused ? Outcome::fail : Outcome::unknown;
}

bool has_cause(const S3Told& told, sim::World& world) {
  const auto may_damage = [](const auto& fault) {
    return fault.first.starts_with("disk.") && fault.first != "disk.slow";
  };
  if (told.status == 500) return std::ranges::any_of(world.ledger().counts(), may_damage);
  constexpr std::string_view kPossible[] = {"NoSuchKey",      "NoSuchVersion",
                                            "NoSuchUpload",   "InvalidPart",
                                            "RequestTimeout", "RequestTimeTooSkewed"};
  return (told.status != 400 && told.status != 403 && told.status != 404) ||
         std::ranges::count(kPossible, told.error) > 0;
}

}  // namespace

S3Told ask_s3(const S3Asking& asking, S3Session& session, const HttpRequest& request,
              const Manners& manners) {
  S3Told told;
  const auto read = [&](Exchange& got) {
    told = {.outcome = got.outcome, .status = got.status, .response = std::move(got.response)};
    if (!got.violation.empty())
      asking.report.fail("s3 protocol", "not HTTP", got.violation, asking.world.now());
    if (told.status >= 300) told.error = s3_error_code(told.response.body);
    if (told.status == 200 && request.method != "GET") heed_late_error(told);
    got.outcome = told.outcome;
    return told.status == 0 ? got.why : say_answer(told.response, told.error);
  };
  const Exchange result =
      send_request(session.env, {asking.world, session.node, kS3Port}, request,
                   Deadline::in(session.env.clock, asking.patience),
                   {manners, &session.connections[session.node], line_of(request), read});
  if (asking.are_requests_valid && !has_cause(told, asking.world))
    asking.report.fail("s3 protocol", told.error, line_of(request) + " got " + told.response.body,
                       asking.world.now());
  const bool is_bad = told.status == 0 || told.status >= 500;
  if (!is_bad) return told;
  session.failure =
      fmt::format("{} at n{} got {}", line_of(request), session.node,
                  told.status == 0 ? "no whole answer: " + result.why
                                   : fmt::format("{} {}", told.status, told.response.body));
  session.node = 1 + session.node % asking.nodes;
  return told;
}

std::string bare_etag(BytesView body) {
  return unquoted_etag(S3Client::etag_of(body));
}

std::string unquoted_etag(std::string_view etag) {
  return std::string(etag.size() < 2 ? etag : etag.substr(1, etag.size() - 2));
}

HttpRequest set_versioning(const std::string& bucket, std::string_view status) {
  const Bytes xml =
      fmt::format("<VersioningConfiguration><Status>{}</Status></VersioningConfiguration>", status);
  return {"PUT", "/" + bucket + "?versioning", {}, xml};
}

}  // namespace keelson::scenarios
