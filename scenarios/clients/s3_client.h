// An S3 client for fibers of simulated client machines: one object operation a call, and what its
// answer says happened, in the terms of a history.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/runtime/env.h"
#include "scenarios/base/history.h"
#include "scenarios/clients/signing_keys.h"
#include "scenarios/programs/protocols/http/http_client.h"

namespace keelson::scenarios {

struct S3Answer {
  Outcome outcome = Outcome::unknown;
  Answer answer;           // When outcome is ok.
  int status = 0;          // 0: none was received.
  std::string error_code;  // "NoSuchBucket"; empty unless the answer is an error.
  std::string why;         // For people, unless ok.
  // What is wrong with the answer itself, whatever else is true: not HTTP, an ETag that is not the
  // MD5 of the body. Empty if nothing is.
  std::string violation;
};

class S3Client {
 public:
  // `env` is that of the client's machine and outlives it. Without keys, requests are not signed.
  S3Client(Env& env, Address server, std::string bucket, std::optional<S3Keys> keys = {},
           HttpClient::Replies replies = HttpClient::Replies::strict);

  S3Answer perform(const std::string& key, const Call& call, Deadline deadline,
                   const Manners& manners = {});
  // The same facts as a get, by HEAD: whether the object is there. The answer's value is the ETag.
  S3Answer head(const std::string& key, Deadline deadline);
  // ok also when the bucket is there already and is ours.
  S3Answer create_bucket(Deadline deadline);

  void close() { http_.close(); }

  // The ETag that S3 demands for a value: its MD5 in quotes.
  static std::string etag_of(BytesView value);

 private:
  HttpRequest object_request(const std::string& key, const Call& call) const;
  void sign(HttpRequest& request) const;
  S3Answer exchange(HttpRequest request, Deadline deadline, const Manners& manners,
                    HttpResponse& response);

  Env& env_;
  HttpClient http_;
  const std::string bucket_;
  const std::optional<S3Keys> keys_;
  mutable SigningKeys signing_keys_;
};

// What a whole answer to a request says happened; pure. `is_write`: whether the request could have
// changed anything.
Outcome classify_s3(const HttpResponse& response, bool is_write);
// The same for a call that may have got no whole answer.
Outcome classify_call(const CallResult& result, bool is_write);

// The text of <Code> in an XML error body; empty if there is none.
std::string s3_error_code(const Bytes& body);

// Signs the requests of simulated clients by AWS's Signature Version 4.
// `service` is "s3" or "sts". REQUIRES: the request has a Host and no X-Amz-Date, its path is
// percent-encoded, and no header has blanks at its ends or two in a row.
void add_signature(HttpRequest& request, const S3Keys& keys, const std::string& service,
                   std::int64_t wall_ms, SigningKeys* kept = nullptr);

}  // namespace keelson::scenarios
