// Reads histories of message queues from JSON lines; the format is in docs/testing/checker.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "scenarios/checker/messages/message_history.h"

namespace keelson::checker {

// Whether the first operation in the text is one of message queues, and not of a plain queue.
bool speaks_of_messages(std::string_view text);

// `clock_error_ms`: by how much more than the file's clock the queue's may have gone on between any
// two lines. Errors: invalid_argument, with "FILE:LINE: what is wrong".
Result<MessageHistory> read_messages(std::string_view text, std::int64_t clock_error_ms,
                                     const std::string& file);

}  // namespace keelson::checker
