// Makes what programs print fit for reports. They may print any bytes, in any encoding.
#pragma once

#include <string>
#include <string_view>

namespace keelson::scenarios {

// Returns text that a terminal, JSON and XML all accept. Colours and other escape sequences of
// terminals are dropped, and so is a carriage return before a line end. Bytes that are not UTF-8,
// and control characters other than line ends and tabs, are written as in "caf\xe9".
std::string printable_text(std::string_view bytes);

// Returns the line of `output` that says why a program failed: the last failed assertion, panic or
// exception, with the place in the source if a traceback has it. Empty if there is none.
std::string stated_reason(std::string_view output);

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
