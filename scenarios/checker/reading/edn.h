// Reads EDN, the notation of Clojure in which Jepsen writes its histories, into JSON values.
//
// Keywords, symbols and characters become strings, and lists and sets become arrays. The key of a
// map becomes its text. Tags and metadata are dropped, so a record is read as a map. Numbers are
// kept as json_values.h says.
#pragma once

#include <string_view>

#include "core/base/result.h"
#include "scenarios/checker/reading/json_values.h"

namespace keelson::checker {

// Removes blanks, commas, comments and discarded values (#_) from the start of `text`.
Result<void> skip_edn_blanks(std::string_view& text);

// Removes one value from the start of `text`. Errors: invalid_argument; `text` then begins near the
// mistake.
Result<boost::json::value> take_edn(std::string_view& text);

}  // namespace keelson::checker
