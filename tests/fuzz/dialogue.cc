#include "tests/fuzz/dialogue.h"

#include <cstdlib>
#include <iostream>

#include <boost/json/value.hpp>

#include "core/base/check.h"
#include "core/base/number.h"
#include "core/digest/checksums.h"
#include "core/http/json.h"
#include "core/http/xml.h"

namespace keelson::fuzz {

std::string Dialogue::to_wire(std::string_view part) const {
  const std::string expanded = expand(part);
  std::string_view body = expanded;
  std::string_view head = take_until(body, "\n\n");
  std::string wire = std::string(take_line(head)) + " HTTP/1.1\r\n";
  if (!head.starts_with("Host:")) wire += "Host: localhost\r\n";
  while (!head.empty()) wire.append(take_line(head)).append("\r\n");
  return wire + "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + std::string(body);
}

void Dialogue::check_answer(std::string_view part, const api::HttpResponse& answer) {
  if (std::getenv("FUZZ_SHOW") != nullptr) {
    std::cerr << answer.status << ' ' << take_line(part) << ' ' << answer.body << '\n';
  }
  CHECK(answer.status != 500);
  for (const auto& [name, value] : answer.headers) {
    if (name == "Set-Cookie") heard_ += value;
  }
  heard_ += answer.body;
  const bool is_object = answer.headers.find("Last-Modified") != nullptr;
  if (is_object || answer.body.empty()) return;
  const std::string_view type = answer.headers.get("Content-Type");
  if (type.find("json") != type.npos) CHECK(api::parse_json(answer.body, 200).has_value());
  if (type.find("xml") != type.npos) CHECK(api::parse_xml(answer.body).has_value());
}

std::string Dialogue::expand(std::string_view text) const {
  std::string expanded(take_until(text, "$("));
  while (!text.empty()) {
    expanded += value_of(take_until(text, ")"));
    expanded += take_until(text, "$(");
  }
  return expanded;
}

std::string Dialogue::value_of(std::string_view words) const {
  const std::string name(take_until(words, " "));
  if (name == "base64") return api::base64_encode(words);
  std::string value = latest(name);
  const auto at = parse_number(take_until(words, " "));
  if (at && *at <= value.size()) value.replace(*at, words.size(), words);
  return value;
}

std::string Dialogue::latest(const std::string& name) const {
  for (const std::string& before : {'"' + name + "\":\"", '<' + name + '>', name + '='}) {
    const std::size_t at = heard_.rfind(before);
    if (at == heard_.npos) continue;
    const std::string_view rest = std::string_view(heard_).substr(at + before.size());
    return std::string(rest.substr(0, rest.find_first_of("\"<;")));
  }
  return {};
}

}  // namespace keelson::fuzz
