// What operators call the row of a key, for reports of damage.
#pragma once

#include <string>

#include "core/kv/store.h"

namespace keelson::admin {

// Returns a text such as "object photos/cat.jpg" or "item people: ann", in printable ASCII. It
// reads catalogues for a second at most, and falls back on the key itself.
std::string name_of_row(const Clock& clock, kv::Store& store, BytesView key);

}  // namespace keelson::admin
