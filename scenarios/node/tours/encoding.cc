// Tested by tests/scenarios/node/tours/tours_test.cc.
#include "scenarios/node/tours/encoding.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/digest/checksums.h"
#include "core/http/date.h"
#include "core/http/http.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/tours/tour_text.h"
#include "scenarios/protocols/s3/signature.h"

namespace keelson::scenarios::tours {

namespace {

constexpr const char* kAlgorithm = "AWS4-HMAC-SHA256";

struct Protocol {
  int port;
  const char* signed_as;
  const char* target = nullptr;  // Only the JSON protocols have this prefix of their actions.
  const char* version = "";
};
// These are in the order of Service.
constexpr Protocol kProtocols[] = {{kS3Port, "s3"},
                                   {kS3Port, "sts", nullptr, "2011-06-15"},
                                   {kDynamodbPort, "dynamodb", "DynamoDB_20120810."},
                                   {kDynamodbPort, "dynamodb", "DynamoDBStreams_20120810."},
                                   {kSqsPort, "sqs", "AmazonSQS."},
                                   {kSqsPort, "sqs", nullptr, "2012-11-05"},
                                   {kSqsPort, "sns", nullptr, "2010-03-31"},
                                   {kAdminPort, ""}};

const Protocol& protocol_of(Service service) {
  return kProtocols[static_cast<std::size_t>(service)];
}

// Signs the chunks, forms and URLs of S3.
struct Signer {
  explicit Signer(const Sender& sender)
      : date(api::amz_date(sender.wall_ms)),
        scope(fmt::format("{:.8}/{}/s3/aws4_request", date, sender.keys.region)),
        credential(sender.keys.access_key + "/" + scope),
        key("AWS4" + sender.keys.secret_key) {
    for (const std::string& part : split(scope, "/")) key = hmac_sha256(key, part);
  }

  std::string sign(std::string_view kind, std::string_view lines, BytesView content) const {
    return to_hex(hmac_sha256(key, fmt::format("{}{}\n{}\n{}\n{}{}", kAlgorithm, kind, date, scope,
                                               lines, to_hex(sha256(content)))));
  }

  std::string date;
  std::string scope;
  std::string credential;
  Bytes key;
};

void add_default(std::vector<HttpField>& fields, const std::string& name,
                 const std::string& value) {
  if (std::ranges::none_of(fields, [&](const HttpField& each) { return each.has_name(name); })) {
    fields.push_back({name, value});
  }
}

std::string query_of(const std::vector<HttpField>& parameters) {
  std::string query;
  for (const auto& [name, value] : parameters) {
    query +=
        (query.empty() ? "" : "&") + api::percent_encode(name) + "=" + api::percent_encode(value);
  }
  return query;
}

void add_action(Request& request) {
  const Protocol& protocol = protocol_of(request.service);
  if (protocol.target != nullptr) {
    add_default(request.headers, "Content-Type", "application/x-amz-json-1.0");
    add_default(request.headers, "X-Amz-Target", protocol.target + request.action);
    return;
  }
  add_default(request.headers, "Content-Type", "application/x-www-form-urlencoded");
  request.parameters.insert(request.parameters.begin(),
                            {{"Action", request.action}, {"Version", protocol.version}});
  request.body = query_of(std::exchange(request.parameters, {}));
}

void presign(Request& request, const Sender& sender) {
  const Signer signer(sender);
  std::vector<HttpField>& query = request.parameters;
  add_default(query, "X-Amz-Algorithm", kAlgorithm);
  add_default(query, "X-Amz-Credential", signer.credential);
  add_default(query, "X-Amz-Date", signer.date);
  add_default(query, "X-Amz-Expires", "3600");
  add_default(query, "X-Amz-SignedHeaders", "host");
  std::ranges::stable_sort(query, {}, &HttpField::name);
  const std::string canonical =
      fmt::format("{}\n{}\n{}\nhost:{}\n\nhost\nUNSIGNED-PAYLOAD", request.method, request.path,
                  query_of(query), sender.host);
  query.push_back({"X-Amz-Signature", signer.sign("", "", canonical)});
}

// The headers become the form's fields, and the body its file.
void wrap_in_form(Request& request, const Sender& sender) {
  std::vector<HttpField> fields =
      std::exchange(request.headers, {{"Content-Type", "multipart/form-data; boundary=next"}});
  if (const auto policy = std::ranges::find(fields, "policy", &HttpField::name);
      policy != fields.end()) {
    const Signer signer(sender);
    policy->value = api::base64_encode(policy->value);
    add_default(fields, "x-amz-signature", to_hex(hmac_sha256(signer.key, policy->value)));
    add_default(fields, "x-amz-algorithm", kAlgorithm);
    add_default(fields, "x-amz-credential", signer.credential);
    add_default(fields, "x-amz-date", signer.date);
  }
  constexpr std::string_view kPart = "--next\r\nContent-Disposition: form-data; name=";
  Bytes form;
  for (const auto& [name, value] : fields)
    form += fmt::format("{}\"{}\"\r\n\r\n{}\r\n", kPart, name, value);
  request.body = fmt::format("{}{}\"file\"; filename=\"cat.txt\"\r\n\r\n{}\r\n--next--\r\n", form,
                             kPart, request.body);
}

// Moves a checksum out of the headers. Returns it as a trailer's line, or "" if there is none.
std::string take_trailer(HttpRequest& http) {
  for (HttpField& field : http.headers) {
    if (!field.name.starts_with("x-amz-checksum-")) continue;
    const HttpField checksum = std::exchange(field, {"x-amz-trailer", field.name});
    return checksum.name + ":" + checksum.value;
  }
  return "";
}

void wrap_in_chunks(HttpRequest& http, const Sender& sender, bool are_signed) {
  constexpr std::size_t kChunkBytes = 8192;
  const std::string trailer = take_trailer(http);
  add_default(http.headers, "Content-Encoding", "aws-chunked");
  add_default(http.headers, "x-amz-decoded-content-length", std::to_string(http.body.size()));
  add_default(http.headers, "x-amz-content-sha256",
              fmt::format("STREAMING-{}-PAYLOAD{}", are_signed ? kAlgorithm : "UNSIGNED",
                          trailer.empty() ? "" : "-TRAILER"));
  add_signature(http, sender.keys, "s3", sender.wall_ms);

  const Signer signer(sender);
  std::string signature = cut(http.headers.back().value, "Signature=").second;
  const auto head_of = [&](BytesView chunk) {
    signature = signer.sign("-PAYLOAD", signature + "\n" + to_hex(sha256("")) + "\n", chunk);
    return fmt::format("{:x}{}\r\n", chunk.size(),
                       are_signed ? ";chunk-signature=" + signature : "");
  };
  const Bytes content = std::exchange(http.body, {});
  for (std::size_t at = 0; at < content.size(); at += kChunkBytes) {
    const Bytes chunk = content.substr(at, kChunkBytes);
    http.body += head_of(chunk) + chunk + "\r\n";
  }
  http.body += head_of("");
  if (!trailer.empty()) http.body += trailer + "\r\n";
  if (!trailer.empty() && are_signed) {
    http.body +=
        "x-amz-trailer-signature:" + signer.sign("-TRAILER", signature + "\n", trailer + "\n") +
        "\r\n";
  }
  http.body += "\r\n";
}

}  // namespace

int port_of(Service service) {
  return protocol_of(service).port;
}

HttpRequest encode(Request request, const Sender& sender) {
  request.path = api::percent_encode(request.path, /*keep_slash=*/true);
  if (!request.action.empty()) add_action(request);
  if (request.style == Style::presigned) presign(request, sender);
  if (request.style == Style::form) wrap_in_form(request, sender);
  HttpRequest http{request.method, request.path, request.headers, request.body};
  if (!request.parameters.empty()) http.target += "?" + query_of(request.parameters);
  add_default(http.headers, "Host", sender.host);
  // S3 demands a checksum of some XML documents.
  if (http.body.starts_with('<')) {
    add_default(http.headers, "Content-MD5", api::base64_encode(api::md5(http.body)));
  }
  if (request.style == Style::chunks || request.style == Style::unsigned_chunks) {
    wrap_in_chunks(http, sender, request.style == Style::chunks);
  }
  if (request.style != Style::plain) return http;
  if (request.service == Service::admin) {
    add_default(http.headers, "Authorization", "Bearer " + sender.admin_token);
    add_default(http.headers, "Content-Type", "application/json");
  } else {
    add_signature(http, sender.keys, protocol_of(request.service).signed_as, sender.wall_ms);
  }
  return http;
}

}  // namespace keelson::scenarios::tours
