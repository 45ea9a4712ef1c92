// Makes what programs print fit for reports. They may print any bytes, in any encoding.
// stated_reason.h finds why a program has failed, and fingerprint.h drops what varies from that.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/failure.h"

namespace keelson::scenarios {

// Returns text that a terminal, JSON and XML all accept. Colours and other escape sequences of
// terminals are dropped, and so is a carriage return before a line end. Bytes that are not UTF-8,
// and control characters other than line ends and tabs, are written as in "caf\xe9".
std::string printable_text(std::string_view bytes);

// Returns the parts between `separators` that are not blank, without their margins.
std::vector<std::string_view> nonblank_parts(std::string_view text, std::string_view separators);

inline constexpr std::string_view kDecimalDigits = "0123456789";

// Returns "server.c:41" for "(src/server.c:41:7):", or an empty text.
std::string_view place_in_word(std::string_view word);
// Returns the first place that the line names, such as "server.c:41", or an empty text.
std::string place_in_line(std::string_view line);

// Returns the lines below a heading such as "last lines of n1:". Each begins with a line break and
// an indent.
std::string quote_as_text(const Quote& quote, std::string_view heading = "last lines");

// Returns the last line of `output` that is not blank, as printable text.
std::string last_line_of(std::string_view output);

}  // namespace keelson::scenarios
