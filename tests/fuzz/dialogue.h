// Dialogue: turns the parts of an input into HTTP requests, and checks their answers.
//
//   part = method " " target LF { header LF } [ LF body ]
//
// Tokens and ids come from earlier answers, because a fuzzer cannot guess them:
//
//   $(Name)           the latest JSON member, XML element or cookie of that name
//   $(Name 5 text)    the same, with the text in the place of its bytes from the sixth on
//   $(base64 text)    the text in base64
#pragma once

#include <string>
#include <string_view>

#include "core/http/http.h"
#include "tests/fuzz/fuzz.h"

namespace keelson::fuzz {

class Dialogue {
 public:
  // Returns the request as it goes over the wire.
  std::string to_wire(std::string_view part) const;

  // No input makes an internal error, or a document that a client cannot parse.
  void check_answer(std::string_view part, const api::HttpResponse& answer);

 private:
  std::string expand(std::string_view text) const;
  std::string value_of(std::string_view words) const;
  std::string latest(const std::string& name) const;

  std::string heard_;
};

}  // namespace keelson::fuzz
