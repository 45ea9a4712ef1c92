// What operators call the row of a key, for reports of damage.
#pragma once

#include <functional>
#include <string>

#include "core/kv/store.h"

namespace keelson::admin {

// The function returns a text such as "object photos/cat.jpg" or "item people: ann", in printable
// ASCII. It reads catalogues for a second at most. The references outlive it.
std::function<std::string(BytesView key)> row_names(const Clock& clock, kv::Store& store);

}  // namespace keelson::admin
