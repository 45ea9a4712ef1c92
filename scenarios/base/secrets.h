// Keeps the values of secret variables out of reports and .repro files.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace keelson::scenarios {

// True for a name such as API_TOKEN, and for a URL with a password in it.
bool looks_secret(std::string_view name, std::string_view value);

// Replaces each secret value of `environment` with "$NAME".
std::string without_secrets(std::string text,
                            const std::map<std::string, std::string>& environment);

}  // namespace keelson::scenarios
