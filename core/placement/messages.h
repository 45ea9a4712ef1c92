// The calls between the planner and the nodes, and the encoding of the directory. All are records
// in protobuf's wire format; messages.cc has the field numbers.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "core/base/result.h"
#include "core/placement/directory.h"
#include "core/placement/steps.h"
#include "core/placement/survey.h"

namespace keelson::placement {

// Asks a node for its reports, and tells it what the last roll call found.
struct RollCall {
  bool is_on = false;
  std::vector<GroupReport> groups = {};
};
// Asks the planner for its survey.
struct SurveyRequest {
  bool is_fresh = false;  // True asks for a new roll call first.
};
struct Request {
  std::variant<RollCall, Step, SurveyRequest> what;
};

struct Reply {
  // After a roll call this has the node's own machine and the groups that it leads.
  Survey survey = {};
  std::string refusal = {};  // Is empty if the request was carried out.
};

Bytes encode(const Directory& directory);
Bytes encode(const std::vector<NewGroup>& groups);
Bytes encode(const Request& request);
Bytes encode(const Reply& reply);
// Errors: corrupt.
Result<Directory> decode_directory(BytesView bytes);
Result<std::vector<NewGroup>> decode_new_groups(BytesView bytes);
Result<Request> decode_request(BytesView bytes);
Result<Reply> decode_reply(BytesView bytes);

}  // namespace keelson::placement
