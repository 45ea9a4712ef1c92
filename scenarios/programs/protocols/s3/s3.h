// The protocol "s3".
#pragma once

#include "scenarios/programs/protocols/base/store.h"

namespace keelson::programs {

std::unique_ptr<Store> make_s3(Env& env, const StoreRequests& requests, const std::string& server);

}  // namespace keelson::programs
