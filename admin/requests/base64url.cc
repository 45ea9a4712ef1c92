// Tested by tests/admin/session_token_test.cc.
#include "admin/requests/base64url.h"

#include <algorithm>

#include "core/digest/checksums.h"

namespace keelson::admin {

std::string base64url_encode(BytesView bytes) {
  std::string text = api::base64_encode(bytes);
  text.resize(std::min(text.find('='), text.size()));
  std::replace(text.begin(), text.end(), '+', '-');
  std::replace(text.begin(), text.end(), '/', '_');
  return text;
}

std::optional<Bytes> base64url_decode(std::string_view text) {
  if (text.find_first_of("+/=") != std::string_view::npos) return std::nullopt;
  std::string padded(text);
  std::replace(padded.begin(), padded.end(), '-', '+');
  std::replace(padded.begin(), padded.end(), '_', '/');
  padded.append((4 - padded.size() % 4) % 4, '=');
  auto bytes = api::base64_decode(padded);
  // The last character may have bits that no octet needs: one spelling is enough.
  if (!bytes || base64url_encode(*bytes) != text) return std::nullopt;
  return bytes;
}

}  // namespace keelson::admin
