// The protocol "http": plain GET, PUT and DELETE.
#pragma once

#include "scenarios/programs/protocols/base/store.h"

namespace keelson::programs {

std::unique_ptr<Store> make_http(Env& env, const StoreRequests& requests,
                                 const std::string& server);

}  // namespace keelson::programs
