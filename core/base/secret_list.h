// The text of a file with a shared secret. While the secret is being replaced the file has several,
// with a line "---" between them. A line end alone does not separate, as a secret may contain one.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace keelson {

// Returns the secrets without their margins, in order. Empty ones are left out.
std::vector<std::string> split_secrets(std::string_view text);

}  // namespace keelson
