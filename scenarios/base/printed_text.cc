// Tested by tests/tools/simulate/printed_text_test.cc.
#include "scenarios/base/printed_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/locale/utf.hpp>
#include <vector>

#include "core/base/text.h"

namespace keelson::scenarios {

namespace {

// Returns the size of the escape sequence (ECMA-48) at the start of `text`, or 0.
std::size_t size_of_escape(std::string_view text) {
  if (text.size() < 2 || text[0] != '\x1b') return 0;
  if (text[1] == ']') {  // A title or a link. It ends with a bell, or with the next sequence.
    const std::size_t end = text.find_first_of("\a\x1b\n", 2);
    return end == std::string_view::npos ? 0 : end + (text[end] == '\a' ? 1 : 0);
  }
  const bool has_parameters = text[1] == '[';
  std::size_t end = has_parameters ? 2 : 1;
  while (end < text.size() && text[end] >= ' ' && text[end] <= (has_parameters ? '?' : '/')) ++end;
  return end < text.size() && text[end] > ' ' && text[end] <= '~' ? end + 1 : 0;
}

// Returns the size of the printable character at the start of `text`, or 0.
std::size_t size_of_printable(std::string_view text) {
  namespace utf = boost::locale::utf;
  const char* end = text.data();
  const utf::code_point code = utf::utf_traits<char>::decode(end, text.data() + text.size());
  const bool is_control =
      (code < ' ' && code != '\n' && code != '\t') || (code >= 0x7f && code < 0xa0);
  const bool xml_lacks_it = code == 0xfffe || code == 0xffff;
  if (code == utf::illegal || code == utf::incomplete || is_control || xml_lacks_it) return 0;
  return static_cast<std::size_t>(end - text.data());
}

}  // namespace

std::string printable_text(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    std::size_t size = bytes.starts_with("\r\n") || bytes == "\r" ? 1 : size_of_escape(bytes);
    if (size == 0) {
      size = size_of_printable(bytes);
      text += size > 0 ? std::string(bytes.substr(0, size))
                       : fmt::format("\\x{:02x}", static_cast<unsigned char>(bytes.front()));
    }
    bytes.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return text;
}

std::vector<std::string_view> nonblank_parts(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find_first_of(separators, begin), text.size());
    const std::string_view part = without_margins(text.substr(begin, end - begin));
    if (!part.empty()) parts.push_back(part);
    begin = end + 1;
  }
  return parts;
}

// An address has no letter after its last dot, and a host's name with a port is as constant as a
// place.
std::string_view place_in_word(std::string_view word) {
  for (std::size_t colon = word.find(':'); colon != std::string_view::npos;
       colon = word.find(':', colon + 1)) {
    const std::size_t end =
        std::min(word.find_first_not_of(kDecimalDigits, colon + 1), word.size());
    const std::size_t dot = word.substr(0, colon).find_last_not_of("abcdefghijklmnopqrstuvwxyz");
    if (end == colon + 1 || dot == std::string_view::npos || word[dot] != '.' || dot + 1 == colon)
      continue;
    const std::size_t begin = word.find_last_of("/([\"'=", dot) + 1;  // 0 without one.
    return word.substr(begin, end - begin);
  }
  return {};
}

std::string place_in_line(std::string_view line) {
  for (const std::string_view word : nonblank_parts(line, " \t")) {
    if (!place_in_word(word).empty()) return std::string(place_in_word(word));
  }
  return "";
}

std::string quote_as_text(const Quote& quote, std::string_view heading) {
  if (quote.lines.empty()) return "";
  return fmt::format("\n  {} of {}:\n    {}", heading, quote.source,
                     fmt::join(quote.lines, "\n    "));
}

std::string last_line_of(std::string_view output) {
  const std::string text = printable_text(output);
  const std::vector<std::string_view> lines = nonblank_parts(text, "\n");
  return lines.empty() ? "" : std::string(lines.back());
}

}  // namespace keelson::scenarios
