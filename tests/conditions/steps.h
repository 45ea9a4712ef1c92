// The steps that races are made of.
#pragma once

#include <string>
#include <string_view>

#include "tests/conditions/race.h"

namespace keelson::races {

//   s3 METHOD TARGET [| BODY [| NAME: VALUE]...]
//   dynamodb ACTION JSON [| NAME: VALUE]...        JSON has ' for ", and lacks its outer braces
//   sqs ACTION JSON
//   abandoned sqs ACTION JSON                      the client goes away when the node first writes
//   ignore STEP                                    its answer is no part of the outcome
//   sns FORM
//   sleep SECONDS
//   remember                                       notes all rows
//   roll_back GLOB                                 these keys go back to that moment, or vanish
//   repair SERVICE                                 users, tables, queues or buckets
//   do NAME                                        a job or another call; see steps.cc
// In requests, "$1" is the first id that an answer has given, and "{N}" stands for N bytes.
// Anything else throws std::runtime_error when it is run.
Step parse_step(const std::string& text);

Step as_one_step(Steps steps);

// Removes the text up to and including `separator`, or all of it. Returns what came before.
std::string take_until(std::string& text, std::string_view separator);

}  // namespace keelson::races
