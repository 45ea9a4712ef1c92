// Tested by tests/core/base/secret_list_test.cc.
#include "core/base/secret_list.h"

#include <algorithm>

#include "core/base/text.h"

namespace keelson {

std::vector<std::string> split_secrets(std::string_view text) {
  std::vector<std::string> secrets(1);
  while (!text.empty()) {
    const std::string_view line = text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1);
    text.remove_prefix(line.size());
    if (without_margins(line) == "---") {
      secrets.emplace_back();
    } else {
      secrets.back() += line;
    }
  }
  for (std::string& secret : secrets) secret = std::string(without_margins(secret));
  std::erase(secrets, "");
  return secrets;
}

}  // namespace keelson
