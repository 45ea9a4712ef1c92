// Tested by tests/core/base/text_test.cc.
#include "core/base/text.h"

#include <algorithm>
#include <cstdint>

namespace keelson {

namespace {

void append_utf8(std::string& out, std::uint32_t point) {
  if (point < 0x80) {
    out += static_cast<char>(point);
    return;
  }
  const int more = point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
  constexpr unsigned char kLead[] = {0, 0xC0, 0xE0, 0xF0};
  out += static_cast<char>(kLead[more] | (point >> (6 * more)));
  for (int i = more - 1; i >= 0; --i) {
    out += static_cast<char>(0x80 | ((point >> (6 * i)) & 0x3F));
  }
}

Result<std::string> from_utf16(std::string_view bytes, bool is_little_endian) {
  Error malformed{ErrorCode::invalid_argument, "begins as UTF-16 and is none: save it as UTF-8"};
  if (bytes.size() % 2 != 0) return malformed;
  const auto unit_at = [&](std::size_t i) -> std::uint32_t {
    const auto first = static_cast<unsigned char>(bytes[i]);
    const auto second = static_cast<unsigned char>(bytes[i + 1]);
    return is_little_endian ? second << 8 | first : first << 8 | second;
  };
  std::string text;
  for (std::size_t i = 0; i < bytes.size(); i += 2) {
    std::uint32_t point = unit_at(i);
    if (point >= 0xDC00 && point <= 0xDFFF) return malformed;
    if (point >= 0xD800 && point <= 0xDBFF) {
      i += 2;
      const std::uint32_t low = i < bytes.size() ? unit_at(i) : 0;
      if (low < 0xDC00 || low > 0xDFFF) return malformed;
      point = 0x10000 + ((point - 0xD800) << 10) + (low - 0xDC00);
    }
    append_utf8(text, point);
  }
  return text;
}

std::string folded(std::string_view word) {
  std::string plain(word);
  for (char& letter : plain) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
    if (letter == '_') letter = '-';
  }
  return plain;
}

// How many letters have to be added, left out, changed, or exchanged with their neighbour.
std::size_t distance(std::string_view one, std::string_view other) {
  std::vector<std::vector<std::size_t>> steps(one.size() + 1,
                                              std::vector<std::size_t>(other.size() + 1));
  for (std::size_t i = 0; i <= one.size(); ++i) {
    for (std::size_t j = 0; j <= other.size(); ++j) {
      if (i == 0 || j == 0) {
        steps[i][j] = i + j;
        continue;
      }
      const std::size_t change = one[i - 1] == other[j - 1] ? 0 : 1;
      steps[i][j] =
          std::min({steps[i - 1][j] + 1, steps[i][j - 1] + 1, steps[i - 1][j - 1] + change});
      const bool is_exchanged =
          i > 1 && j > 1 && one[i - 1] == other[j - 2] && one[i - 2] == other[j - 1];
      if (is_exchanged) steps[i][j] = std::min(steps[i][j], steps[i - 2][j - 2] + 1);
    }
  }
  return steps[one.size()][other.size()];
}

}  // namespace

Result<std::string> plain_text(std::string bytes) {
  const std::string_view whole = bytes;
  if (whole.starts_with("\xEF\xBB\xBF")) return std::string(whole.substr(3));
  if (whole.starts_with("\xFF\xFE")) return from_utf16(whole.substr(2), true);
  if (whole.starts_with("\xFE\xFF")) return from_utf16(whole.substr(2), false);
  return bytes;
}

std::string_view without_margins(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  const std::size_t first = text.find_first_not_of(kBlanks);
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(kBlanks) - first + 1);
}

std::string nearest(std::string_view word, const std::vector<std::string>& words) {
  constexpr std::size_t kLettersMost = 64;  // Nobody mistypes one that is longer.
  if (word.size() > kLettersMost) return {};
  const std::string meant = folded(word);
  std::string best;
  std::size_t least = std::min<std::size_t>(2, meant.size() / 3) + 1;
  for (const std::string& each : words) {
    if (each.size() > kLettersMost) continue;
    const std::size_t apart = distance(meant, folded(each));
    if (apart >= least) continue;
    least = apart;
    best = each;
  }
  return best;
}

}  // namespace keelson
