// AWS Signature Version 4: verifying what clients signed, in the header or in a presigned query,
// and signing as a client does. The signature covers method, path, query, the client's
// SignedHeaders, and a hash of the payload. What differs between services is sigv4_canonical.h:
// what S3 clients say of the payload is verified by the head alone, before the body is read, and
// that the body is what they said is core/s3/wire/body.h.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <variant>

#include "core/aws/credentials.h"
#include "core/aws/sigv4_canonical.h"
#include "core/digest/digest.h"
#include "core/http/http.h"
#include "core/runtime/clock.h"

namespace keelson::api {

enum class AuthError {
  missing,           // Neither header nor query carries a signature.
  ambiguous,         // Both do.
  unsupported,       // Another way of signing than AWS4-HMAC-SHA256.
  malformed,         // Not as it should be.
  no_date,           // Neither X-Amz-Date nor Date is there and valid.
  no_payload_hash,   // x-amz-content-sha256 is missing, or
  bad_payload_hash,  // none of what it may say.
  wrong_region,
  wrong_scope,  // Another service, or a date that differs from the request's.
  unknown_key,
  skewed,           // More than 15 minutes from our clock.
  expired,          // A presigned request whose time is over.
  unsigned_header,  // An header that the signature must cover, and does not.
  mismatch,
  // Of keys that are in the store (core/access/callers.h):
  wrong_token,    // Not the token of the session whose key has signed.
  ended_session,  // The client has to ask for a new one.
  store_failed,   // The key could not be looked up.
};

struct AuthFailure {
  AuthError error;
  std::string message;
};

// What x-amz-content-sha256 says of the body.
enum class PayloadKind {
  whole,  // Its SHA-256.
  unsigned_payload,
  chunks_signed,            // STREAMING-AWS4-HMAC-SHA256-PAYLOAD
  chunks_signed_trailer,    // STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER
  chunks_unsigned_trailer,  // STREAMING-UNSIGNED-PAYLOAD-TRAILER
  unknown,
};

PayloadKind payload_kind(std::string_view declared);

// Who signed, and what is needed to verify the body that follows (core/s3/wire/body.h).
struct Authentication {
  std::string access_key;  // Empty on an open listener.
  bool presigned = false;
  PayloadKind payload = PayloadKind::unsigned_payload;
  std::string payload_sha256;  // In hex, if `payload` is whole.
  Bytes signing_key;
  std::string amz_date;
  std::string scope;  // "20130524/us-east-1/s3/aws4_request"
  std::string seed_signature;
};

// Of an S3 request that nobody has to have signed: only what it says of its body.
Authentication unauthenticated(const HttpRequest& request);

// The access key that the request says it was signed with, before anything is verified. Empty if it
// names none.
std::string claimed_access_key(const HttpRequest& request);

// Keeps the key of one secret and scope, because deriving it costs twice as much as a signature.
class SigningKey {
 public:
  // Does nothing if both are as before. A scope is "20130524/us-east-1/s3/aws4_request".
  void derive(std::string_view secret, std::string_view scope);

  // REQUIRES: derive() was called.
  const Bytes& bytes() const { return bytes_; }
  HmacSha256& hmac() { return *hmac_; }

 private:
  std::string secret_;
  std::string scope_;
  Bytes bytes_;
  std::unique_ptr<HmacSha256> hmac_;
};

class SigV4Verifier {
 public:
  struct Options {
    std::string region = "us-east-1";  // Empty: whatever region the client signs for.
    std::string service = "s3";        // Selects the row of sigv4_canonical.h.
  };

  // The references outlive this object; credentials may change between calls.
  SigV4Verifier(const Credentials& credentials, const Clock& clock, Options options);

  // Verifies the head. For S3 the body is still to be compared with what the head says of it; for
  // every other service the signature covers the body itself. REQUIRES then: it has been read.
  // `secret`: that of the claimed key, if it is not among the credentials.
  std::variant<Authentication, AuthFailure> verify(const HttpRequest& request,
                                                   const std::string* secret = nullptr);

  // Of a form that uploads an object (core/s3/objects/form_post.h): its fields as they came.
  struct SignedPolicy {
    std::string algorithm;
    std::string credential;
    std::string date;
    std::string policy;  // In base64: that is what was signed.
    std::string signature;
  };
  // Why it does not count; nothing if it does. How long it holds, the policy says itself.
  std::optional<AuthFailure> verify_policy(const SignedPolicy& signed_policy,
                                           const std::string* secret = nullptr);

 private:
  struct Claim;  // What the client says it signed.

  std::variant<Claim, AuthFailure> header_claim(const HttpRequest& request) const;
  std::variant<Claim, AuthFailure> query_claim(
      const HttpRequest& request, const std::vector<QueryParameter>& parameters) const;
  std::optional<AuthFailure> take_scope(std::string_view credential, Claim& claim) const;
  std::optional<AuthFailure> take_signed_headers(std::string_view list, Claim& claim) const;
  std::optional<AuthFailure> check_time(const Claim& claim) const;
  std::optional<AuthFailure> check_covered(const HttpRequest& request, const Claim& claim) const;
  bool signature_matches(const HttpRequest& request, const std::vector<QueryParameter>& parameters,
                         const Claim& claim, HmacSha256& key) const;
  SigningKey& signing_key(const Claim& claim, const std::string& secret);

  const Credentials& credentials_;
  const Clock& clock_;
  const Options options_;
  const SigV4Rules& rules_;

  // By access key; a new date, region or secret replaces the key of the old one.
  std::map<std::string, SigningKey, std::less<>> derived_keys_;
};

// --- for clients ---

struct SigV4Signer {
  std::string access_key;
  std::string secret_key;
  std::string region = "us-east-1";
  std::string service = "s3";
};

// Adds X-Amz-Date, X-Amz-Content-Sha256 (of the body, unless it is there already) and
// Authorization, which covers Host and all headers that are there. REQUIRES: Host is set.
void sign_request(HttpRequest& request, const SigV4Signer& signer, std::int64_t wall_ms);
// A client that signs many requests passes the same `key` each time.
void sign_request(HttpRequest& request, const SigV4Signer& signer, std::int64_t wall_ms,
                  SigningKey& key);

// Appends the signature to the request's target, valid for `seconds`. REQUIRES: Host is set.
void presign_request(HttpRequest& request, const SigV4Signer& signer, std::int64_t wall_ms,
                     int seconds);

// --- for aws_chunked.cc and tests ---

Bytes derive_signing_key(std::string_view secret_key, std::string_view date,
                         std::string_view region, std::string_view service);

}  // namespace keelson::api
