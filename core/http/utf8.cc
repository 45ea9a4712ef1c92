// Tested by scenarios/node/tours/scripts/admin.tour.
#include "core/http/utf8.h"

#include <boost/locale/utf.hpp>

#include "core/base/text.h"

namespace keelson::api {

std::string to_valid_utf8(std::string text) {
  namespace utf = boost::locale::utf;
  if (is_utf8(text)) return text;
  std::string valid;
  for (auto next = text.begin(); next != text.end();) {
    const auto first = next;
    const utf::code_point point = utf::utf_traits<char>::decode(next, text.end());
    if (point == utf::illegal || point == utf::incomplete) {
      valid += "\xEF\xBF\xBD";
      next = first + 1;
    } else {
      valid.append(first, next);
    }
  }
  return valid;
}

}  // namespace keelson::api
