// Joins the simulated AWS to the tester, which itself links nothing of the node.
#pragma once

#include "scenarios/programs/description/system.h"

namespace keelson::programs {

// If the system has settings for AWS, its runs get the service, and its programs what they need to
// find it: host names, variables and a certificate authority.
System with_aws(System system);

}  // namespace keelson::programs
