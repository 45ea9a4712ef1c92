// Tested by tests/core/aws/sigv4_test.cc, with the signatures that AWS has published.
#include "core/aws/sigv4.h"

#include <algorithm>

#include "core/aws/sigv4_canonical.h"
#include "core/base/check.h"
#include "core/base/number.h"
#include "core/base/text.h"
#include "core/date/dates.h"
#include "core/digest/checksums.h"
#include "core/http/date.h"
#include "core/runtime/knob.h"

namespace keelson::api {

namespace {

constexpr std::string_view kAlgorithm = kSigV4Algorithm;
constexpr std::string_view kTerminator = "aws4_request";
constexpr std::string_view kUnsignedPayload = "UNSIGNED-PAYLOAD";
constexpr std::size_t kHashDigits = 64;

bool is_signed_header(std::string_view name, std::string_view list) {
  while (!list.empty()) {
    if (equal_without_case(take_list_item(list, ';'), name)) return true;
  }
  return false;
}

// The loop has no branch, so that the compiler tests 16 digits at once.
bool is_hex_hash(std::string_view text) {
  if (text.size() != kHashDigits) return false;
  unsigned char has_other = 0;
  for (std::size_t i = 0; i < kHashDigits; ++i) {
    const auto digit = static_cast<unsigned char>(text[i] - '0');
    const auto letter = static_cast<unsigned char>(text[i] - 'a');
    has_other |= static_cast<unsigned char>((digit > 9) & (letter > 5));
  }
  return has_other == 0;
}

struct AuthorizationParts {
  std::optional<std::string_view> credential, signed_headers, signature;
};

Result<AuthorizationParts, AuthFailure> split_authorization(std::string_view list) {
  AuthorizationParts parts;
  std::optional<std::string_view> unknown;
  bool is_malformed = list.ends_with(',');
  while (!list.empty() && !is_malformed) {
    const std::string_view part = trim(take_list_item(list, ','));
    const std::size_t equals = part.find('=');
    const std::string_view name = part.substr(0, equals);
    auto& value = name == "Credential"      ? parts.credential
                  : name == "SignedHeaders" ? parts.signed_headers
                  : name == "Signature"     ? parts.signature
                                            : unknown;
    is_malformed = equals == part.npos || value.has_value();
    value = part.substr(equals + 1);
  }
  if (is_malformed) {
    return AuthFailure{AuthError::malformed, "the Authorization header is malformed"};
  }
  if (parts.credential && parts.signed_headers && parts.signature && !unknown) return parts;
  return AuthFailure{AuthError::malformed,
                     "the Authorization header needs Credential, SignedHeaders and Signature"};
}

std::string concatenated(std::initializer_list<std::string_view> parts) {
  std::size_t size = 0;
  for (const std::string_view part : parts) size += part.size();
  std::string text(size, '\0');
  char* next = text.data();
  for (const std::string_view part : parts) next = std::ranges::copy(part, next).out;
  return text;
}

}  // namespace

// The views refer to the request, or to its parsed query.
struct SigV4Verifier::Claim {
  bool presigned = false;
  std::string_view access_key;
  std::string_view date;  // Of the scope: "20130524".
  std::string_view scope;
  std::string amz_date;
  std::int64_t signed_at_ms = 0;
  int valid_seconds = 0;  // Presigned only.
  std::string_view signed_headers;
  std::string_view signature;
  std::string payload_hash;  // As in the canonical request.

  Authentication authentication(PayloadKind payload, const SigningKey& derived) && {
    Authentication by;
    by.access_key = access_key;
    by.presigned = presigned;
    by.payload = payload;
    if (payload == PayloadKind::whole) by.payload_sha256 = std::move(payload_hash);
    // Only signed chunks need the rest, and a request keeps it for as long as it waits.
    if (payload == PayloadKind::whole || payload == PayloadKind::unsigned_payload) return by;
    by.signing_key = derived.bytes();
    by.amz_date = std::move(amz_date);
    by.scope = scope;
    by.seed_signature = signature;
    return by;
  }
};

void SigningKey::derive(std::string_view secret, std::string_view scope) {
  if (hmac_ != nullptr && scope == scope_ && secret == secret_) return;
  secret_ = secret;
  scope_ = scope;
  const std::string_view date = take_list_item(scope, '/');
  const std::string_view region = take_list_item(scope, '/');
  bytes_ = derive_signing_key(secret, date, region, take_list_item(scope, '/'));
  hmac_ = std::make_unique<HmacSha256>(bytes_);
}

PayloadKind payload_kind(std::string_view declared) {
  if (declared.empty() || declared == kUnsignedPayload) return PayloadKind::unsigned_payload;
  if (declared == "STREAMING-AWS4-HMAC-SHA256-PAYLOAD") return PayloadKind::chunks_signed;
  if (declared == "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER") {
    return PayloadKind::chunks_signed_trailer;
  }
  if (declared == "STREAMING-UNSIGNED-PAYLOAD-TRAILER") return PayloadKind::chunks_unsigned_trailer;
  return is_hex_hash(declared) ? PayloadKind::whole : PayloadKind::unknown;
}

Authentication unauthenticated(const HttpRequest& request) {
  Authentication open;
  const std::string_view declared = request.headers.get("x-amz-content-sha256");
  open.payload = payload_kind(declared);
  if (open.payload == PayloadKind::whole) open.payload_sha256 = declared;
  return open;
}

SigV4Verifier::SigV4Verifier(const Credentials& credentials, const Clock& clock, Options options)
    : credentials_(credentials),
      clock_(clock),
      options_(std::move(options)),
      rules_(sigv4_rules(options_.service)) {}

std::optional<AuthFailure> SigV4Verifier::take_scope(std::string_view credential,
                                                     Claim& claim) const {
  std::string_view rest = credential, parts[4];
  for (std::string_view& part : parts) part = take_list_item(rest, '/');
  if (rest != kTerminator || parts[0].empty() || parts[1].size() != 8) {
    return AuthFailure{AuthError::malformed,
                       "the credential must be ACCESS_KEY/DATE/REGION/SERVICE/aws4_request"};
  }
  if (!options_.region.empty() && parts[2] != options_.region) {
    return AuthFailure{
        AuthError::wrong_region,
        "the region '" + std::string(parts[2]) + "' is wrong; expecting '" + options_.region + "'"};
  }
  if (parts[3] != options_.service) {
    return AuthFailure{AuthError::wrong_scope,
                       "the service is wrong; expecting '" + options_.service + "'"};
  }
  claim.access_key = parts[0];
  claim.date = parts[1];
  claim.scope = credential.substr(parts[0].size() + 1);
  return std::nullopt;
}

std::optional<AuthFailure> SigV4Verifier::take_signed_headers(std::string_view list,
                                                              Claim& claim) const {
  const bool has_empty_name =
      list.empty() || list.front() == ';' || list.back() == ';' || list.find(";;") != list.npos;
  if (has_empty_name || std::ranges::any_of(list, [](char c) { return c >= 'A' && c <= 'Z'; })) {
    return AuthFailure{AuthError::malformed, "SignedHeaders must be lower-case names"};
  }
  claim.signed_headers = list;
  if (!is_signed_header("host", list)) {
    return AuthFailure{AuthError::malformed, "SignedHeaders must include host"};
  }
  return std::nullopt;
}

std::variant<SigV4Verifier::Claim, AuthFailure> SigV4Verifier::header_claim(
    const HttpRequest& request) const {
  Claim claim;
  std::string_view rest = request.headers.get("Authorization");
  if (!rest.starts_with(kAlgorithm) || rest.substr(kAlgorithm.size()).find_first_of(" \t") != 0) {
    return AuthFailure{AuthError::unsupported,
                       "The authorization mechanism you have provided is not supported. Please use "
                       "AWS4-HMAC-SHA256."};
  }
  rest.remove_prefix(kAlgorithm.size());
  const auto parts = split_authorization(rest);
  if (!parts) return parts.error();
  if (auto failure = take_scope(*parts->credential, claim)) return *failure;
  if (auto failure = take_signed_headers(*parts->signed_headers, claim)) return *failure;
  claim.signature = *parts->signature;

  claim.amz_date = request.headers.get("x-amz-date");
  auto signed_at = parse_amz_date(claim.amz_date);
  if (claim.amz_date.empty() && (signed_at = parse_http_date(request.headers.get("Date")))) {
    claim.amz_date = amz_date(*signed_at);
  }
  if (!signed_at) {
    return AuthFailure{AuthError::no_date,
                       "AWS authentication requires a valid Date or x-amz-date header"};
  }
  claim.signed_at_ms = *signed_at;
  if (rules_.payload == SigV4Rules::Payload::body) {
    claim.payload_hash = to_hex(sha256(request.body));
    return claim;
  }
  claim.payload_hash = request.headers.get("x-amz-content-sha256");
  if (claim.payload_hash.empty()) {
    return AuthFailure{AuthError::no_payload_hash,
                       "Missing required header for this request: x-amz-content-sha256"};
  }
  return claim;
}

std::variant<SigV4Verifier::Claim, AuthFailure> SigV4Verifier::query_claim(
    const HttpRequest& request, const std::vector<QueryParameter>& parameters) const {
  Claim claim;
  claim.presigned = true;
  std::map<std::string_view, std::string_view> parts;
  for (const QueryParameter& parameter : parameters) {
    if (!parameter.name.starts_with("X-Amz-")) continue;
    if (!parts.emplace(parameter.name, parameter.value).second) {
      return AuthFailure{AuthError::malformed, parameter.name + " occurs twice"};
    }
  }
  for (const std::string_view name : {"X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date",
                                      "X-Amz-Expires", "X-Amz-SignedHeaders", "X-Amz-Signature"}) {
    if (!parts.contains(name) && (name != "X-Amz-Expires" || rules_.requires_expires)) {
      return AuthFailure{AuthError::malformed, std::string(name) + " is missing"};
    }
  }
  if (parts["X-Amz-Algorithm"] != kAlgorithm) {
    return AuthFailure{AuthError::malformed, "X-Amz-Algorithm must be AWS4-HMAC-SHA256"};
  }
  if (auto failure = take_scope(parts["X-Amz-Credential"], claim)) return *failure;
  if (auto failure = take_signed_headers(parts["X-Amz-SignedHeaders"], claim)) return *failure;
  claim.amz_date = parts["X-Amz-Date"];
  const auto signed_at = parse_amz_date(claim.amz_date);
  if (!signed_at) return AuthFailure{AuthError::malformed, "X-Amz-Date is malformed"};
  claim.signed_at_ms = *signed_at;
  claim.valid_seconds = rules_.clock_skew_seconds;
  if (const auto expires = parts.find("X-Amz-Expires"); expires != parts.end()) {
    claim.valid_seconds = parse_number<int>(expires->second).value_or(0);
    if (claim.valid_seconds < 1 || claim.valid_seconds > rules_.presigned_seconds_max) {
      return AuthFailure{AuthError::malformed, "X-Amz-Expires must be 1 to 604800 seconds"};
    }
  }
  claim.signature = parts["X-Amz-Signature"];
  if (rules_.payload == SigV4Rules::Payload::body) {
    claim.payload_hash = to_hex(sha256(request.body));
    return claim;
  }
  // Where the header was not signed, some clients name the hash among the parameters.
  const std::string* const declared = request.headers.find("x-amz-content-sha256");
  const auto parameter = parts.find("X-Amz-Content-Sha256");
  claim.payload_hash = declared != nullptr          ? std::string_view(*declared)
                       : parameter != parts.end() ? parameter->second
                                                    : kUnsignedPayload;
  return claim;
}

std::optional<AuthFailure> SigV4Verifier::check_time(const Claim& claim) const {
  if (!claim.amz_date.starts_with(claim.date)) {
    return AuthFailure{AuthError::wrong_scope, "the credential's date is not that of the request"};
  }
  const std::int64_t age_ms = date::to_show(clock_) - claim.signed_at_ms;
  const std::int64_t skew_ms = rules_.clock_skew_seconds * std::int64_t{1000};
  if (age_ms < -skew_ms || (!claim.presigned && age_ms > skew_ms)) {
    return AuthFailure{
        AuthError::skewed,
        "The difference between the request time and the current time is too large."};
  }
  if (claim.presigned && age_ms > claim.valid_seconds * std::int64_t{1000}) {
    return AuthFailure{AuthError::expired, "Request has expired"};
  }
  return std::nullopt;
}

std::optional<AuthFailure> SigV4Verifier::check_covered(const HttpRequest& request,
                                                        const Claim& claim) const {
  for (const auto& field : request.headers) {
    const std::string_view name = field.name, prefix = rules_.signed_prefix;
    if (!equal_without_case(name.substr(0, prefix.size()), prefix)) continue;
    if (!is_signed_header(name, claim.signed_headers)) {
      return AuthFailure{
          AuthError::unsigned_header,
          "There were headers present in the request which were not signed: " + to_lower(name)};
    }
  }
  return std::nullopt;
}

bool SigV4Verifier::signature_matches(const HttpRequest& request,
                                      const std::vector<QueryParameter>& parameters,
                                      const Claim& claim, HmacSha256& key) const {
  const std::string query = canonical_query(parameters);
  const auto matches_with = [&](const std::string& path) {
    const SignedParts parts{request.method,    path, query, request.headers, claim.signed_headers,
                            claim.payload_hash};
    return equal_in_constant_time(signature_of_parts(parts, claim.amz_date, claim.scope, key),
                                  claim.signature);
  };
  // Nearly all clients sign the path as they send it, which every service accepts.
  return matches_with(request.raw_path) ||
         std::ranges::any_of(canonical_paths(rules_, request.raw_path), [&](const auto& path) {
           return path != request.raw_path && matches_with(path);
         });
}

SigningKey& SigV4Verifier::signing_key(const Claim& claim, const std::string& secret) {
  // Sessions come and go.
  static constexpr Knob<std::size_t> kKeysMax{"aws.sigv4.keys_max", 10'000, 2};
  if (derived_keys_.size() >= kKeysMax()) derived_keys_.clear();
  auto kept = derived_keys_.find(claim.access_key);
  if (kept == derived_keys_.end())
    kept = derived_keys_.try_emplace(std::string(claim.access_key)).first;
  kept->second.derive(secret, claim.scope);
  return kept->second;
}

std::optional<AuthFailure> SigV4Verifier::verify_policy(const SignedPolicy& signed_policy,
                                                        const std::string* secret) {
  if (signed_policy.algorithm != "AWS4-HMAC-SHA256") {
    return AuthFailure{AuthError::unsupported, "x-amz-algorithm must be AWS4-HMAC-SHA256."};
  }
  Claim claim;
  if (auto failure = take_scope(signed_policy.credential, claim)) return failure;
  if (!signed_policy.date.starts_with(claim.date)) {
    return AuthFailure{AuthError::wrong_scope, "the credential's date is not that of x-amz-date"};
  }
  const std::string* const of_file = credentials_.find_secret(claim.access_key);
  if (of_file != nullptr) secret = of_file;
  if (secret == nullptr) {
    return AuthFailure{AuthError::unknown_key,
                       "The access key you provided does not exist in our records."};
  }
  const Bytes& key = signing_key(claim, *secret).bytes();
  const std::string expected = to_hex(hmac_sha256(key, signed_policy.policy));
  if (equal_in_constant_time(expected, signed_policy.signature)) return std::nullopt;
  return AuthFailure{AuthError::mismatch,
                     "The policy's signature we calculated does not match the one you provided."};
}

std::string claimed_access_key(const HttpRequest& request) {
  constexpr std::string_view kInHeader = "Credential=", kInQuery = "X-Amz-Credential=";
  std::string_view text = request.headers.get("Authorization");
  std::string_view name = kInHeader;
  if (text.empty()) {
    text = request.query;
    name = kInQuery;
  }
  const std::size_t begin = text.find(name);
  if (begin == text.npos) return {};
  text.remove_prefix(begin + name.size());
  for (const char end : {',', '&', ' '}) text = text.substr(0, text.find(end));
  if (text.find(kTerminator) == text.npos) return {};  // It is malformed.
  // In a query the slash is mostly escaped.
  return std::string(text.substr(0, std::min(text.find('/'), text.find('%'))));
}

std::variant<Authentication, AuthFailure> SigV4Verifier::verify(const HttpRequest& request,
                                                                const std::string* secret) {
  const bool in_header = request.headers.find("Authorization") != nullptr;
  const bool in_query = request.query.find("X-Amz-Signature") != std::string::npos ||
                        request.query.find("X-Amz-Algorithm") != std::string::npos;
  if (!in_header && !in_query) {
    if (request.query.find("AWSAccessKeyId=") == std::string::npos) {
      return AuthFailure{AuthError::missing, "Access Denied."};
    }
    return AuthFailure{AuthError::unsupported,
                       "This URL is signed by Signature Version 2, which is not supported. Sign it "
                       "by AWS4-HMAC-SHA256: with boto3, Config(signature_version='s3v4')."};
  }
  if (in_header && in_query) {
    return AuthFailure{AuthError::ambiguous,
                       "Only one auth mechanism allowed; only the X-Amz-Algorithm query parameter "
                       "or the Authorization header should be specified"};
  }
  // A "+" is itself here, and a blank among the parameters of S3.
  const auto parameters = parse_query(request.query, /*plus_is_space=*/false);
  if (!parameters) return AuthFailure{AuthError::malformed, "the query is malformed"};
  auto claimed = in_header ? header_claim(request) : query_claim(request, *parameters);
  if (auto* failure = std::get_if<AuthFailure>(&claimed)) return std::move(*failure);
  Claim& claim = std::get<Claim>(claimed);
  const PayloadKind payload = payload_kind(claim.payload_hash);
  if (payload == PayloadKind::unknown) {
    return AuthFailure{AuthError::bad_payload_hash,
                       "x-amz-content-sha256 must be UNSIGNED-PAYLOAD, a STREAMING- form, or a "
                       "valid sha256 value."};
  }
  if (auto failure = check_time(claim)) return *failure;
  const std::string* const of_file = credentials_.find_secret(claim.access_key);
  if (of_file != nullptr) secret = of_file;
  if (secret == nullptr) {
    return AuthFailure{AuthError::unknown_key,
                       "The access key you provided does not exist in our records."};
  }
  SigningKey& derived = signing_key(claim, *secret);
  HmacSha256& key = derived.hmac();
  // Some clients send a space in the query as "+", and sign it as "%20".
  const auto matches_with_spaces = [&] {
    if (request.query.find('+') == std::string::npos) return false;
    const auto with_spaces = parse_query(request.query, /*plus_is_space=*/true);
    return with_spaces && signature_matches(request, *with_spaces, claim, key);
  };
  if (!signature_matches(request, *parameters, claim, key) && !matches_with_spaces()) {
    return AuthFailure{AuthError::mismatch,
                       "The request signature we calculated does not match the signature you "
                       "provided. Check your key and signing method."};
  }
  if (auto failure = check_covered(request, claim)) return *failure;
  return std::move(claim).authentication(payload, derived);
}

Bytes derive_signing_key(std::string_view secret_key, std::string_view date,
                         std::string_view region, std::string_view service) {
  const Bytes date_key = hmac_sha256("AWS4" + std::string(secret_key), date);
  return hmac_sha256(hmac_sha256(hmac_sha256(date_key, region), service), kTerminator);
}

namespace {

std::string all_header_names(const HttpHeaders& headers) {
  std::vector<std::string> names;
  names.reserve(headers.size());
  for (const auto& field : headers) {
    std::string name = to_lower(field.name);
    const auto place = std::ranges::lower_bound(names, name);
    if (place == names.end() || *place != name) names.insert(place, std::move(name));
  }
  return join_names(names);
}

std::string scope_of(const SigV4Signer& signer, std::string_view amz_date) {
  return concatenated(
      {amz_date.substr(0, 8), "/", signer.region, "/", signer.service, "/", kTerminator});
}

std::string path_to_sign(const HttpRequest& request, const SigV4Signer& signer) {
  const SigV4Rules& rules = sigv4_rules(signer.service);
  if (rules.path == SigV4Rules::Path::as_sent) return request.raw_path;
  return canonical_paths(rules, request.raw_path).front();
}

std::string query_to_sign(const HttpRequest& request) {
  const auto parameters = parse_query(request.query, /*plus_is_space=*/false);
  CHECK(parameters.has_value());
  return canonical_query(*parameters);
}

}  // namespace

void sign_request(HttpRequest& request, const SigV4Signer& signer, std::int64_t wall_ms) {
  SigningKey key;
  sign_request(request, signer, wall_ms, key);
}

void sign_request(HttpRequest& request, const SigV4Signer& signer, std::int64_t wall_ms,
                  SigningKey& key) {
  constexpr std::string_view kHash = "X-Amz-Content-Sha256";
  HttpHeaders& headers = request.headers;
  CHECK(headers.find("Host") != nullptr);
  const std::string date = amz_date(wall_ms), scope = scope_of(signer, date);
  headers.set("X-Amz-Date", date);
  if (headers.find(kHash) == nullptr) headers.add(kHash, to_hex(sha256(request.body)));
  const std::string names = all_header_names(headers);
  key.derive(signer.secret_key, scope);
  const std::string signature =
      signature_of_parts({request.method, path_to_sign(request, signer), query_to_sign(request),
                          headers, names, headers.get(kHash)},
                         date, scope, key.hmac());
  headers.add("Authorization",
              concatenated({kAlgorithm, " Credential=", signer.access_key, "/", scope,
                            ", SignedHeaders=", names, ", Signature=", signature}));
}

void presign_request(HttpRequest& request, const SigV4Signer& signer, std::int64_t wall_ms,
                     int seconds) {
  CHECK(request.headers.find("Host") != nullptr);
  const std::string date = amz_date(wall_ms), scope = scope_of(signer, date);
  const std::string names = all_header_names(request.headers);
  std::string target = request.target;
  target += target.find('?') == std::string::npos ? '?' : '&';
  target.append("X-Amz-Algorithm=").append(kAlgorithm);
  target += "&X-Amz-Credential=" + percent_encode(signer.access_key + "/" + scope);
  target += "&X-Amz-Date=" + date + "&X-Amz-Expires=" + std::to_string(seconds) +
            "&X-Amz-SignedHeaders=" + percent_encode(names);
  request.set_target(target);
  const bool covers_body = sigv4_rules(signer.service).payload == SigV4Rules::Payload::body;
  const std::string hash =
      covers_body ? to_hex(sha256(request.body)) : std::string(kUnsignedPayload);
  SigningKey key;
  key.derive(signer.secret_key, scope);
  const std::string signature =
      signature_of_parts({request.method, path_to_sign(request, signer), query_to_sign(request),
                          request.headers, names, hash},
                         date, scope, key.hmac());
  request.set_target(target + "&X-Amz-Signature=" + signature);
}

}  // namespace keelson::api
