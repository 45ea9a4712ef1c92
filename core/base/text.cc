// Tested by tests/core/base/text_test.cc and tests/tools/test_text_files.py.
#include "core/base/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/locale/utf.hpp>
#include <cstdint>
#include <cstring>
#include <utility>

namespace keelson {

namespace {

// Returns the size of the longest beginning that is UTF-8.
std::size_t size_of_utf8(std::string_view bytes) {
  namespace utf = boost::locale::utf;
  constexpr std::uint64_t kHighBits = 0x8080'8080'8080'8080;
  const char* const end = bytes.data() + bytes.size();
  for (const char* next = bytes.data(); next != end;) {
    // Fast path: a history may have gigabytes, nearly all of them ASCII.
    for (std::uint64_t word = 0; end - next > 8; next += 8) {
      std::memcpy(&word, next, sizeof word);
      if ((word & kHighBits) != 0) break;
    }
    const char* const first = next;
    const utf::code_point point = utf::utf_traits<char>::decode(next, end);
    if (point == utf::illegal || point == utf::incomplete) return first - bytes.data();
  }
  return bytes.size();
}

Error needs_conversion(std::string_view file, std::string_view why, std::string_view command) {
  return {ErrorCode::invalid_argument,
          fmt::format("{}: {}; convert it with `{} < OLD > NEW`", file, why, command)};
}

std::string folded(std::string_view word) {
  std::string plain = to_lower(word);
  std::ranges::replace(plain, '_', '-');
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

Result<std::string> utf8_text(std::string bytes, std::string_view file) {
  TRY(std::string text, bytes_after_signature(std::move(bytes), file));
  // The next three kinds of file can be valid UTF-8, so their readers would misread them.
  if (const std::size_t zero = text.substr(0, 2).find('\0'); zero != text.npos) {
    return needs_conversion(file, "the file has zero bytes, like UTF-16",
                            fmt::format("iconv -f UTF-16{} -t UTF-8", zero == 0 ? "BE" : "LE"));
  }
  // Windows PowerShell appends lines of UTF-16 to any file. Other zero bytes may be in a value.
  if (const std::size_t zero = text.find(std::string_view("\0\n\0", 3)); zero != text.npos) {
    const auto line = 1 + std::ranges::count(std::string_view(text).substr(0, zero), '\n');
    return needs_conversion(file, fmt::format("line {} has zero bytes, like UTF-16", line),
                            R"(tr -d '\0')");
  }
  if (const std::string_view lines = without_margins(text);
      !lines.contains('\n') && lines.contains('\r')) {
    return needs_conversion(file, "the lines end with CR, not with LF or CRLF", R"(tr '\r' '\n')");
  }
  const std::string_view valid(text.data(), size_of_utf8(text));
  if (valid.size() == text.size()) return text;
  const auto line = 1 + std::ranges::count(valid, '\n');
  Error error =
      needs_conversion(file, fmt::format("line {} is not UTF-8", line), "iconv -f LATIN1 -t UTF-8");
  error.message += ", or put its encoding in the place of LATIN1";
  return error;
}

Result<std::string> bytes_after_signature(std::string bytes, std::string_view file) {
  if (bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF")) {
    return needs_conversion(file, "the file begins like UTF-16", "iconv -f UTF-16 -t UTF-8");
  }
  bytes.erase(0, bytes.size() - without_signature(bytes).size());
  return bytes;
}

std::string_view without_signature(std::string_view text) {
  constexpr std::string_view kSignature = "\xEF\xBB\xBF";
  return text.starts_with(kSignature) ? text.substr(kSignature.size()) : text;
}

bool is_utf8(std::string_view bytes) {
  return size_of_utf8(bytes) == bytes.size();
}

std::string to_valid_utf8(std::string text) {
  if (is_utf8(text)) return text;
  std::string valid;
  for (std::string_view rest = text;; rest.remove_prefix(1)) {
    const std::size_t size = size_of_utf8(rest);
    valid += rest.substr(0, size);
    rest.remove_prefix(size);
    if (rest.empty()) return valid;
    valid += "\xEF\xBF\xBD";
  }
}

std::string to_lower(std::string_view text) {
  std::string lower(text);
  for (char& letter : lower) letter = to_lower_letter(letter);
  return lower;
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
