// Draws the filter policies of SNS, and the values that they look at. A table says which values
// pass each rule, so no code here repeats the matching of the node.
#pragma once

#include "scenarios/node/requests/account.h"

namespace keelson::scenarios::requests {

// Each key has a list of JSON values. The keys are "x", "y" and, only in a body, "in.z".
using Content = Fields;

Content draw_content(Dice& dice, bool is_body);
std::string json_of_content(const Content& content, Text id);
std::map<std::string, Attribute> attributes_of(const Content& content);

Filter draw_filter(Dice& dice, bool may_nest);
bool passes(const Filter& filter, const Content& content);

}  // namespace keelson::scenarios::requests
