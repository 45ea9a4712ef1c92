// Tested by tests/scenarios/node/tours/tours_test.cc.
#include "scenarios/node/tours/answers.h"

#include <fmt/format.h>

#include <algorithm>

#include <boost/json.hpp>
#include "core/http/http.h"
#include "core/http/json.h"
#include "core/http/xml.h"

namespace keelson::scenarios::tours {

namespace {

constexpr std::string_view kPlacesOfCodes[] = {"<Code>$>code<", R"("__type":"$>space#$>code")",
                                               R"("__type":"$>code")", R"("error":"$>code")"};

// The manual promises that nothing has changed after these, unless the answer says otherwise.
constexpr std::string_view kCodesOfNothingDone[] = {"ServiceUnavailable",
                                                    "ServiceUnavailableException",
                                                    "ThrottlingException",
                                                    "SlowDown",
                                                    "RequestTimeout",
                                                    "OperationAborted",
                                                    "ConditionalRequestConflict",
                                                    "leader_unavailable"};

// A batch with one of these has succeeded, although the store has failed some of its entries.
constexpr std::string_view kSignsOfFailedEntries[] = {
    R"("UnprocessedItems":{")",         R"("UnprocessedKeys":{")", R"("Code":"Throttling)",
    R"("Code":"InternalServerError)",   R"("SenderFault":false)",  "<SenderFault>false",
    "<Code>ServiceUnavailable",         "<Code>InternalError",     "<Code>OperationAborted",
    "<Code>ConditionalRequestConflict", "<Code>SlowDown"};

std::string error_code_of(const Bytes& body) {
  Variables found;
  for (const std::string_view place : kPlacesOfCodes) {
    if (find_pattern(place, body, found)) return found["code"];
  }
  return "";
}

Answer::Kind kind_of(const Answer& answer) {
  using enum Answer::Kind;
  const auto has = [&](std::string_view sign) { return answer.text.find(sign) != Bytes::npos; };
  if (has("x-keelson-outcome: unknown") || has(R"("outcome":"unknown")")) return unknown;
  if (std::ranges::count(kCodesOfNothingDone, answer.code) > 0) return not_done;
  if (answer.status == 408) return not_done;  // The network has held a part of the request back.
  if (answer.status >= 500 && answer.status != 501) return unknown;
  if (answer.status != 200) return final;
  // A long copy sends its status before it knows how it ends.
  const bool failed_late = has("<Error>") && !has("<DeleteResult");
  return failed_late || std::ranges::any_of(kSignsOfFailedEntries, has) ? unknown : final;
}

std::string flaw_of(const HttpResponse& response, const std::string& code) {
  constexpr std::size_t kJsonLevelsMax = 200;
  const std::string* const type = response.header("Content-Type");
  // A shared port cannot tell the service of a request that is not even HTTP.
  if (type != nullptr && type->starts_with("text/plain")) return "";
  if (response.status >= 400 && code.empty()) return "the error has no code";
  if (type == nullptr || response.body.empty()) return "";
  if (type->find("json") != Bytes::npos && !api::parse_json(response.body, kJsonLevelsMax)) {
    return "the body is not JSON";
  }
  if (type->ends_with("/xml") && !api::parse_xml(response.body)) return "the body is not XML";
  return "";
}

}  // namespace

std::string Answer::summary() const {
  return status == 0 ? "no answer: " + text : fmt::format("{} {}", status, body.substr(0, 1000));
}

Answer read_answer(const Request& request, const CallResult& result) {
  using End = CallResult::End;
  if (result.end == End::malformed) return {.text = result.why, .flaw = "it is not HTTP/1.1"};
  if (result.end == End::never_sent) return {.kind = Answer::Kind::not_done, .text = result.why};
  if (result.end == End::unknown) return {.text = result.why};
  const HttpResponse& response = result.response;
  Answer answer{.status = response.status, .body = response.body};
  for (const auto& [name, value] : response.headers)
    answer.text += api::to_lower(name) + ": " + value + "\n";
  answer.text += "\n" + response.body;
  if (response.status >= 400) answer.code = error_code_of(response.body);
  answer.kind = kind_of(answer);
  if (request.method != "HEAD") answer.flaw = flaw_of(response, answer.code);
  return answer;
}

std::string unmet_demand(const Expectation& expected, const Answer& answer, Variables& variables) {
  if (answer.status != expected.status ||
      (!expected.code.empty() && answer.code != expected.code)) {
    return fmt::format("gets {}{}{}", expected.status, expected.code.empty() ? "" : " ",
                       expected.code);
  }
  if (expected.body && answer.body != *expected.body) return "is " + *expected.body;
  for (const std::string& pattern : expected.has) {
    if (!find_pattern(pattern, answer.text, variables)) return "has " + pattern;
  }
  for (const std::string& pattern : expected.lacks) {
    if (find_pattern(pattern, answer.text, variables)) return "lacks " + pattern;
  }
  return "";
}

}  // namespace keelson::scenarios::tours
