// Tested by tests/admin/key_text_test.cc.
#include "admin/requests/key_text.h"

#include <fmt/format.h>

#include "core/aws/characters.h"
#include "core/http/http.h"

namespace keelson::admin {

namespace {

bool is_escape(std::string_view text) {
  return text.size() == 3 && text[0] == '%' && api::percent_decode(text).has_value();
}

}  // namespace

std::string key_text(BytesView key) { return api::percent_encode(key); }

Result<Bytes> parse_key_text(std::string_view text) {
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (api::has_only_letters_digits_and("-._~", text.substr(i, 1))) continue;
    if (!is_escape(text.substr(i, 3))) {
      return Error{ErrorCode::invalid_argument,
                   fmt::format("no percent-encoded key: character {} is neither a letter, a digit "
                               "or one of -._~ nor % with two hex digits",
                               i + 1)};
    }
    i += 2;
  }
  return *api::percent_decode(text);
}

}  // namespace keelson::admin
