// base64url without padding (RFC 4648 section 5): what tokens and path segments are written in.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"

namespace keelson::admin {

std::string base64url_encode(BytesView bytes);

// Nothing unless base64url_encode() writes these bytes as this very text.
std::optional<Bytes> base64url_decode(std::string_view text);

}  // namespace keelson::admin
