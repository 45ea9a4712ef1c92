// A tour is a script of requests, with the answers that AWS's documentation and the manual demand.
// README.md describes its text.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/clients/http_response.h"
#include "scenarios/clients/signing_keys.h"

namespace keelson::scenarios::tours {

enum class Service : std::uint8_t { s3, sts, dynamodb, streams, sqs, sqs_query, sns, admin };

// Says where the signature is, and how the body is wrapped.
enum class Style : std::uint8_t { plain, anonymous, presigned, form, chunks, unsigned_chunks };

enum class Need : std::uint8_t { keys, no_keys, admin, small_parts, calm };

// The request is not yet encoded or signed.
struct Request {
  Service service = Service::s3;
  Style style = Style::plain;
  std::string method = "POST";
  std::string path = "/";
  std::string action = {};  // Empty if the script gives the method and the path.
  std::vector<HttpField> parameters = {};
  std::vector<HttpField> headers = {};
  Bytes body = {};
  std::optional<S3Keys> keys = {};  // Without them, root signs.
  std::int64_t age = 0;             // It was signed so many seconds ago.
  std::string altered = {};         // After the signing, the byte that follows this text changes.
};

struct Expectation {
  int status = 200;
  std::string code = {};  // Empty: any.
  std::optional<std::string> body = {};
  std::vector<std::string> has = {};
  std::vector<std::string> lacks = {};
};

// Its texts still have their variables and functions.
struct Step {
  std::size_t line = 0;
  Request request = {};
  Expectation expected = {};
  std::string until = {};  // The step is repeated while it succeeds without this pattern.
  bool only_reads = false;
  bool waits_for_users = false;
  bool goes_to_n2 = false;
  std::int64_t leap = 0;  // All clocks first leap by so many seconds.
};

struct Tour {
  std::string file;
  std::string name;
  std::set<Need> needs = {};
  std::vector<Step> steps = {};
};

}  // namespace keelson::scenarios::tours
