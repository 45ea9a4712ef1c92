// Makes what programs print fit for reports. They may print any bytes, in any encoding.
#pragma once

#include <string>
#include <string_view>

#include "scenarios/base/failure.h"

namespace keelson::scenarios {

// Returns text that a terminal, JSON and XML all accept. Colours and other escape sequences of
// terminals are dropped, and so is a carriage return before a line end. Bytes that are not UTF-8,
// and control characters other than line ends and tabs, are written as in "caf\xe9".
std::string printable_text(std::string_view bytes);

// Returns the line of `output` that says why a program failed: the last failed assertion, panic or
// exception, with the place in the source if a traceback has it. Empty if there is none.
std::string stated_reason(std::string_view output);

struct StatedReason {
  std::string words = {};  // They lack the place and the statement that a traceback has added.
  std::string place = {};  // "server.c:41".
  std::string text = {};   // It is the result of stated_reason().
};
StatedReason reason_in(std::string_view output);

// Returns what the output of a failed program says: its reason or else its last line, and the place
// of that.
FailureFacts facts_in(std::string_view output);

// Returns the first place that the line names, such as "server.c:41", or an empty text.
std::string place_in_line(std::string_view line);

// Returns the lines below a heading such as "last lines of n1:". Each begins with a line break and
// an indent.
std::string quote_as_text(const Quote& quote, std::string_view heading = "last lines");

// Returns the last line of `output` that is not blank, as printable text.
std::string last_line_of(std::string_view output);

// True for "/srv/state" and "data/log.txt", but not for "I/O".
bool looks_like_path(std::string_view word);

// Returns `line` without what varies between runs and builds with the same bug: numbers, times,
// addresses, paths, quoted values and line numbers. An assertion's condition stays. A place in the
// source becomes its function, if the line names that, or else is like "server.c:*".
std::string gist_of(std::string_view line);

// Returns ": " and the gist of the stated reason, or else of the last line. Empty if there is no
// gist. Append it to the kind of a failure, so that different errors are different failures.
std::string reason_suffix(std::string_view output);

}  // namespace keelson::scenarios
