// The frame that all batch actions have in common. A single action is a batch of one, without it.
#pragma once

#include <boost/json/fwd.hpp>
#include <functional>
#include <string>
#include <vector>

#include "core/sqs/store/call.h"

namespace keelson::api::sqs {

// What became of one entry: its part of the answer, or why it failed.
using EntryAnswer = Outcome<boost::json::object>;
// All entries of a request, in order, at once; an error of its own is the whole request's.
using AnswerEntries =
    std::function<Outcome<std::vector<EntryAnswer>>(const std::vector<Members>& entries)>;

// Checks the frame, and answers with Successful and Failed.
Answer answer_batch(const Call& call, const AnswerEntries& answer);
// The request itself is the one entry.
Answer answer_single(const Call& call, const AnswerEntries& answer);

}  // namespace keelson::api::sqs
