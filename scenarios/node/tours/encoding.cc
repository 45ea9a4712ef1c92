// Tested by tests/scenarios/node/tours/tours_test.cc.
#include "scenarios/node/tours/encoding.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "core/base/text.h"
#include "core/digest/checksums.h"
#include "core/http/date.h"
#include "core/http/http.h"
#include "core/http/json.h"
#include "core/http/xml.h"
#include "scenarios/clients/s3_client.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/tours/tour_text.h"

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

namespace {

namespace json = boost::json;

constexpr const char* kOddWords[] = {
    "", "x", "0", "-1", "1.5", "1e200", "1000000", "99999999999999999999", "true", "*", "é", "%zz"};
constexpr const char* kOddTokens[] = {"(",  ")", ",", ".", "[",     "]",     "'",
                                      "\"", "=", "-", "+", "?",     ":x",    "#x",
                                      "/",  "7", "x", "é", " NOT ", " AND ", "size("};
constexpr const char* kOddJson[] = {"null", "true",  "0",  "-1",  "1.5",  "1000000", "1e30",
                                    "\"\"", "\"?\"", "[]", "[7]", "[{}]", "{}",      R"({"x":7})"};
constexpr std::size_t kLongSizes[] = {90, 300, 1100, 4200};

std::string varied(const std::string& text, sim::ChoiceStream& chance);

std::vector<std::string> tokens_of(std::string_view text) {
  constexpr std::string_view kMarks = " \r\n\"'(),/;<=>[]{}&*+?.:-";
  std::vector<std::string> tokens;
  while (!text.empty()) {
    // The last three marks may be inside a tour's name, and a placeholder begins with a colon.
    const std::size_t marks = kMarks.size() - (text.starts_with(kTourPrefix) ? 3 : 0);
    const std::size_t end = text.find_first_of(kMarks.substr(0, marks), text[0] == ':' ? 1 : 0);
    tokens.emplace_back(text.substr(0, std::max<std::size_t>(1, end)));
    text.remove_prefix(tokens.back().size());
  }
  return tokens;
}

std::string with_varied_token(const std::string& text, sim::ChoiceStream& chance) {
  std::vector<std::string> tokens = tokens_of(text);
  if (tokens.empty()) return "x";
  const std::size_t at = chance.choose(tokens.size());
  std::string& token = tokens[at];
  switch (token.starts_with(kTourPrefix) ? 0 : chance.choose(5)) {
    case 0:
      token += pick(chance, kOddTokens);
      break;
    case 1:
      token = pick(chance, kOddTokens);
      break;
    case 2:
      token = tokens[chance.choose(tokens.size())];
      break;
    case 3:
      token.clear();
      break;
    default:
      tokens.resize(at);
  }
  return fmt::to_string(fmt::join(tokens, ""));
}

void collect(json::value& value, std::vector<json::value*>& all) {
  all.push_back(&value);
  if (value.is_array()) {
    for (json::value& each : value.get_array()) collect(each, all);
  } else if (value.is_object()) {
    for (auto& each : value.get_object()) collect(each.value(), all);
  }
}

void vary_json(json::value& root, sim::ChoiceStream& chance) {
  std::vector<json::value*> all;
  collect(root, all);
  // An expression or a policy has more places for a mistake than a flag has.
  std::vector<std::uint32_t> weights;
  weights.reserve(all.size());
  for (const json::value* each : all) {
    const bool is_phrase = each->is_string() && each->get_string().find(' ') != json::string::npos;
    weights.push_back(is_phrase || each == &root ? 4 : 1);
  }
  json::value& value = *all[chance.choose_weighted(weights)];
  const bool keeps_type = !chance.chance(250'000);
  if (keeps_type && value.is_string()) {
    value = varied(std::string(value.get_string()), chance);
  } else if (auto* const list = value.if_array(); keeps_type && list != nullptr && !list->empty()) {
    const json::value first = list->front();
    list->resize(pick<std::size_t>(chance, {list->size() + 1, list->size() - 1, 26}), first);
  } else if (auto* const map = value.if_object(); keeps_type && map != nullptr && !map->empty()) {
    auto* const place = map->begin() + chance.choose(map->size());
    const json::key_value_pair member = *place;
    map->erase(place);
    if (chance.chance(300'000)) (*map)[varied(std::string(member.key()), chance)] = member.value();
  } else {
    value = *api::parse_json(pick(chance, kOddJson));
  }
}

// Writes the element, and changes the one at which `countdown` is zero.
std::string varied_xml(const api::XmlElement& element, std::int64_t& countdown,
                       sim::ChoiceStream& chance) {
  const bool is_chosen = countdown-- == 0;
  std::string content = element.text;
  for (const api::XmlElement& child : element.children)
    content += varied_xml(child, countdown, chance);
  const auto around = [&](const std::string& inner) {
    return "<" + element.name + ">" + inner + "</" + element.name + ">";
  };
  if (!is_chosen) return around(content);
  switch (chance.choose(6)) {
    case 0:
      return "";
    case 1:
      return around(content) + around(content);
    case 2:
      return "<Other>" + content + "</Other>";
    default:
      return around(element.children.empty() ? varied(content, chance) : "");
  }
}

std::string varied(const std::string& text, sim::ChoiceStream& chance) {
  const std::uint64_t kind = chance.choose_weighted({1, 8, 3, 6});
  if (kind == 0) return with_varied_token(text, chance);
  if (auto value = api::parse_json(text); value && value->is_structured()) {
    vary_json(*value, chance);
    return json::serialize(*value);
  }
  if (const auto root = api::parse_xml(text)) {
    auto countdown =
        static_cast<std::int64_t>(chance.choose((std::ranges::count(text, '<') + 1) / 2));
    return varied_xml(*root, countdown, chance);
  }
  if (kind == 1) return with_varied_token(text, chance);
  if (kind == 2) return text + std::string(pick(chance, kLongSizes), 'x');
  return text.starts_with(kTourPrefix) ? "" : pick(chance, kOddWords);
}

void vary_field(std::vector<HttpField>& fields, sim::ChoiceStream& chance) {
  const auto field = fields.begin() + static_cast<std::ptrdiff_t>(chance.choose(fields.size()));
  switch (chance.choose(10)) {
    case 0:
    case 1:
      fields.erase(field);
      break;
    case 2:
      fields.push_back(*field);
      break;
    case 3:
      field->name += "x";
      break;
    default:
      field->value = without_margins(varied(field->value, chance));
  }
}

}  // namespace

void vary(Request& request, sim::ChoiceStream& chance) {
  const auto weight = [](std::size_t size) {
    return static_cast<std::uint32_t>(std::min<std::size_t>(size, 3) * 10);
  };
  switch (
      chance.choose_weighted({weight(request.body.size() / 10), weight(request.parameters.size()),
                              weight(request.headers.size()), 1})) {
    case 0:
      request.body = varied(request.body, chance);
      break;
    case 1:
      vary_field(request.parameters, chance);
      break;
    case 2:
      vary_field(request.headers, chance);
      break;
    default:
      // Only a path with the tour's name is sure to remain the tour's own.
      if (!request.path.contains(kTourPrefix)) break;
      request.path += pick<std::string>(chance, {"x", "_", "\xff", std::string(1100, 'x')});
  }
}

void vary(HttpRequest& request, sim::ChoiceStream& chance) {
  const std::size_t query = request.target.find('?');
  const std::uint64_t part = chance.choose(3);
  if (part == 1 && !request.body.empty()) {
    request.body = with_varied_token(request.body, chance);
  } else if (part == 2 && query != std::string::npos) {
    request.target = request.target.substr(0, query + 1) +
                     with_varied_token(request.target.substr(query + 1), chance);
  } else {
    vary_field(request.headers, chance);
  }
}

}  // namespace keelson::scenarios::tours
