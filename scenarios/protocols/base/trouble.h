// Trouble: why a request did not succeed. It is empty if the request did.
#pragma once

#include <string>
#include <string_view>
#include <utility>

namespace keelson::programs {

// The string is a sentence for people, and programs read the fields. It is the base class because
// released headers have a string in each place of a Trouble. A copy into a string loses the fields.
struct Trouble : std::string {
  Trouble() = default;
  Trouble(const char* sentence) : std::string(sentence) {}
  Trouble(std::string sentence, std::string said = {})
      : std::string(std::move(sentence)), reply(std::move(said)) {}

  // Returns this trouble with `words` in front of its sentence. An empty one stays empty.
  Trouble prefixed(std::string_view words) const {
    Trouble longer = *this;
    if (!empty()) longer.insert(0, words);
    return longer;
  }

  // The server's refusal, or the last line of a command. Fingerprints have its words, so this is a
  // stored format: "'-ERR no space'", or "with status 500: no space".
  std::string reply;
  bool may_be_lag = false;  // A replica may only be late, so it gets more time than a request.
};

}  // namespace keelson::programs
