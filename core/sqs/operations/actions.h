// The 23 actions of SQS, by name.
#pragma once

#include <string_view>

#include "core/sqs/store/call.h"

namespace keelson::api::sqs {

struct NamedAction {
  std::string_view name;
  Answer (*carry_out)(const Context& context, const Call& call);
  bool has_result = true;  // False: the XML answer has no result element.
};

// nullptr if there is none of that name.
const NamedAction* find_action(std::string_view name);

}  // namespace keelson::api::sqs
