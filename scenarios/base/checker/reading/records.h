// Splits the text of a history into records. The text is JSON or EDN, and the records stand one
// after the other or inside one array or list.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "scenarios/base/checker/reading/json_values.h"

namespace keelson::checker {

using TakeRecord = std::function<Result<void>(const boost::json::value& record, std::size_t line)>;

// Calls `take` with each record and the line where it begins, until a call fails. If the text has
// only one line, the records are numbered instead. REQUIRES: `text` has passed utf8_text().
// Errors: invalid_argument, with "FILE:LINE: what is wrong".
Result<void> read_records(std::string_view text, const std::string& file, const TakeRecord& take);

// True if the text begins like a history of Jepsen: with EDN, or with JSON that has a "type".
bool is_jepsen_history(std::string_view text);

// Reads EDN, the notation of Clojure in which Jepsen writes its histories, into JSON values.
//
// Keywords, symbols and characters become strings, and lists and sets become arrays. The key of a
// map becomes its text. Tags and metadata are dropped, so a record is read as a map. Numbers are
// kept as json_values.h says.

// Removes blanks, commas, comments and discarded values (#_) from the start of `text`.
Result<void> skip_edn_blanks(std::string_view& text);

// Removes one value from the start of `text`. Errors: invalid_argument; `text` then begins near the
// mistake.
Result<boost::json::value> take_edn(std::string_view& text);

}  // namespace keelson::checker
