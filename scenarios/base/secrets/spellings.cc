// Tested by tests/tools/simulate/secrets_test.cc.
#include "scenarios/base/secrets/spellings.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/locale/encoding_utf.hpp>
#include <cctype>
#include <utility>
#include <vector>

#include "core/base/text.h"
#include "scenarios/base/fingerprint.h"
#include "scenarios/base/printed_text.h"

namespace keelson::scenarios {

namespace {

// Returns the digits that depend on the value alone, if the first of them begins at `first_bit`.
std::string base64_from(std::string_view value, std::size_t first_bit) {
  constexpr std::string_view kDigits =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string text;
  for (std::size_t start = first_bit; start + 6 <= 8 * value.size(); start += 6) {
    std::size_t digit = 0;
    for (std::size_t bit = start; bit < start + 6; ++bit)
      digit = 2 * digit + ((static_cast<unsigned char>(value[bit / 8]) >> (7 - bit % 8)) & 1U);
    text += kDigits[digit];
  }
  return text;
}

// Python and Java write JSON so.
std::string with_unicode_escapes(std::string_view value) {
  std::string text;
  for (const char16_t unit : boost::locale::conv::utf_to_utf<char16_t>(std::string(value))) {
    text += unit < 0x80 ? std::string(1, static_cast<char>(unit))
                        : fmt::format("\\u{:04x}", static_cast<unsigned>(unit));
  }
  return text;
}

bool begins_in_any_case(std::string_view text, std::string_view lower) {
  return std::ranges::equal(text.substr(0, lower.size()), lower, {}, to_lower_letter);
}

// No encoding escapes these.
bool is_letter_or_digit(char byte) {
  return std::isalnum(static_cast<unsigned char>(byte)) != 0;
}

// Adds the size of each escape of `byte` with which the text begins.
void add_escapes(std::string_view text, char byte, std::vector<std::size_t>& sizes) {
  constexpr std::pair<char, std::string_view> kNamed[] = {
      {'&', "&amp;"},   {'<', "&lt;"},   {'>', "&gt;"},     {'"', "&quot;"},
      {'\'', "&apos;"}, {'\'', "'\\''"}, {'\'', "'\"'\"'"}, {' ', "+"}};
  for (const auto& [named, escape] : kNamed) {
    if (named == byte && text.starts_with(escape)) sizes.push_back(escape.size());
  }
  if (text.substr(0, 1).find_first_of("%&\\") != 0) return;
  const unsigned code = static_cast<unsigned char>(byte);
  const auto add = [&](std::size_t skipped, const std::string& escape) {
    if (begins_in_any_case(text.substr(skipped), escape)) sizes.push_back(skipped + escape.size());
  };
  add(0, fmt::format("%{:02x}", code));
  add(0, fmt::format("&#{};", code));
  add(0, fmt::format("&#x{:x};", code));
  // Each further encoding doubles the backslashes.
  constexpr std::size_t kMostBackslashes = 8;
  constexpr std::string_view kControls = "\b\f\n\r\t", kTheirLetters = "bfnrt";
  for (std::size_t count = 1; count <= kMostBackslashes && text.substr(count - 1, 1) == "\\";
       ++count) {
    add(count, std::string(1, byte));
    if (kControls.contains(byte)) add(count, std::string(1, kTheirLetters[kControls.find(byte)]));
    add(count, fmt::format("x{:02x}", code));
    add(count, fmt::format("u{:04x}", code));
    add(count, fmt::format("x{{{:x}}}", code));
  }
}

constexpr std::string_view kEllipsis = "...";

std::size_t size_of_ending(std::string_view text, std::string_view form) {
  for (; form.size() >= kShortestSecret; form.remove_prefix(1)) {
    if (text.starts_with(form)) return form.size();
  }
  return 0;
}

// A backslash may be itself or begin an escape, so this follows all readings at once.
std::size_t size_of_beginning(std::string_view text, std::string_view form) {
  std::set<std::size_t> ends = {0};
  std::size_t longest_cut = 0;
  for (std::size_t matched = 0; matched < form.size(); ++matched) {
    std::set<std::size_t> next;
    for (const std::size_t end : ends) {
      const std::string_view rest = text.substr(end);
      const bool is_cut = rest.starts_with(kEllipsis) || rest.starts_with("\"...");
      if (is_cut && matched >= kShortestSecret) longest_cut = end;
      std::vector<std::size_t> sizes;
      if (rest.starts_with(form[matched])) sizes.push_back(1);
      if (!is_letter_or_digit(form[matched])) add_escapes(rest, form[matched], sizes);
      for (const std::size_t size : sizes) next.insert(end + size);
    }
    if (next.empty()) return longest_cut;
    ends = std::move(next);
  }
  return *ends.rbegin();
}

}  // namespace

std::set<std::string> forms_of(std::string_view value) {
  std::set<std::string> forms = {std::string(value), printable_text(value),
                                 with_unicode_escapes(value)};
  for (const std::string_view line : nonblank_parts(value, "\r\n")) {
    std::string gist = gist_of(line);
    forms.insert({std::string(line), gist});
    std::erase(gist, ';');  // The cause of a failure has none.
    forms.insert(gist);
  }
  for (const std::size_t first_bit : {0, 2, 4}) forms.insert(base64_from(value, first_bit));
  std::erase_if(forms, [](const std::string& form) {
    return form.size() < kShortestSecret || without_margins(form).empty();
  });
  return forms;
}

std::size_t size_of_spelling(std::string_view text, std::size_t at, std::string_view form) {
  const std::string_view rest = text.substr(at);
  const std::size_t ending =
      text.substr(0, at).ends_with(kEllipsis) ? size_of_ending(rest, form) : 0;
  // Fast path: every byte of a trace comes through here.
  const bool may_be_escape =
      !is_letter_or_digit(form.front()) && std::string_view("%&\\'+").contains(rest.front());
  if (rest.front() != form.front() && !may_be_escape) return ending;
  return std::max(ending, size_of_beginning(rest, form));
}

}  // namespace keelson::scenarios
