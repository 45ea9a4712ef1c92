// Tested by tests/tools/simulate/fingerprint_test.cc and printed_text_test.cc.
#include "scenarios/base/fingerprint.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/base/printed_text.h"
#include "scenarios/base/promise_table.h"

namespace keelson::scenarios {

namespace {

constexpr std::size_t kMaxGistBytes = 240;

// A quote counts only at the start of a word, so that "can't" is none.
std::string without_quoted(std::string_view line) {
  std::string rest;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const bool begins_word = i == 0 || std::string_view(" =([").contains(line[i - 1]);
    const bool opens = begins_word && (line[i] == '\'' || line[i] == '"');
    const std::size_t close = opens ? line.find(line[i], i + 1) : std::string_view::npos;
    // A log in JSON or logfmt quotes its whole message, which is no value.
    if (close == std::string_view::npos || line.substr(i, close - i).contains(' ')) {
      rest += line[i];
    } else {
      i = close;
    }
  }
  return rest;
}

// Returns the condition of a failed assertion. It is source text, so its numbers are no values.
std::string_view condition_in(std::string_view line) {
  constexpr std::pair<std::string_view, std::string_view> kMarks[] = {
      {"Assertion `", "' failed"}, {"Assertion '", "' failed"}, {"`assert", "`"}};
  for (const auto& [opening, closing] : kMarks) {
    const std::size_t begin = line.find(opening);
    const std::size_t close = begin == std::string_view::npos
                                  ? std::string_view::npos
                                  : line.find(closing, begin + opening.size());
    if (close != std::string_view::npos)
      return line.substr(begin, line.find(' ', close + closing.size()) - begin);
  }
  return {};
}

bool has_letter(std::string_view word) {
  return std::ranges::any_of(
      word, [](unsigned char each) { return each >= 0x80 || std::isalpha(each) != 0; });
}

// Returns "server.c:*:7" for "src/server.c:41:7". New lines above a place do not change its column.
std::string without_line(std::string_view word, std::string_view place) {
  const std::string_view rest = word.substr(place.data() + place.size() - word.data());
  const std::string_view column = rest.substr(0, rest.find_first_not_of(kDecimalDigits, 1));
  const bool has_column = column.size() > 1 && column.starts_with(':');
  return fmt::format("{}:*{}", place.substr(0, place.rfind(':')), has_column ? column : "");
}

// `has_condition` says that the line identifies its statement without the place.
std::vector<std::string> lasting_words(const std::vector<std::string_view>& words,
                                       bool has_condition) {
  constexpr std::string_view kMethods[] = {"GET", "PUT", "POST", "DELETE", "PATCH", "HEAD"};
  std::vector<std::string> kept;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if (const std::string_view place = place_in_word(word); !place.empty()) {
      const bool has_function = i + 2 < words.size() && words[i + 1] == "in" &&
                                !kDecimalDigits.contains(words[i + 2].substr(0, 1));
      if (has_function) kept.emplace_back(words[i += 2]);
      if (!has_function && !has_condition) kept.push_back(without_line(word, place));
      continue;
    }
    const bool is_route = i > 0 && std::ranges::count(kMethods, words[i - 1]) > 0;
    const bool is_value =
        word.find_first_of(kDecimalDigits) != std::string_view::npos || !has_letter(word);
    if (!is_value && (is_route || !looks_like_path(word))) kept.emplace_back(word);
  }
  return kept;
}

using FingerprintWords = std::vector<std::string>;

// The first word is the promise.
FingerprintWords words_of_fingerprint(std::string_view fingerprint) {
  const std::size_t slash = fingerprint.find('/');
  FingerprintWords words = {std::string(fingerprint.substr(0, slash))};
  std::string kind(fingerprint.substr(slash + 1));
  if (promise_has(words.front(), PromiseRow::names_replica)) {
    std::erase_if(kind, [](unsigned char each) { return std::isdigit(each) != 0; });
  }
  std::istringstream rest(kind);
  for (std::string word; rest >> word;) {
    if (word.ends_with(':')) word.pop_back();
    words.push_back(word);
  }
  return words;
}

FingerprintWords without_places(FingerprintWords words) {
  for (std::string& word : words) {
    if (looks_like_path(word) && word.contains('.')) word.erase(0, word.rfind('/') + 1);
    word = word.substr(0, std::min(word.find("+0x"), word.find(":*")));
  }
  return words;
}

// A word such as "n1" or "test_2" is a name, and still stands in a fingerprint.
bool is_no_longer_kept(const std::string& word) {
  const bool is_place = word.contains("+0x") || gist_of(word).ends_with(":*");
  const bool has_digit = word.find_first_of("0123456789") != word.npos;
  return is_place || (!has_digit && gist_of(word) != word);
}

}  // namespace

bool looks_like_path(std::string_view word) {
  const std::size_t slash = word.find('/');
  if (slash == std::string_view::npos) return false;
  return slash == 0 || std::isalnum(word[slash - 1] & 0xff) == 0 ||
         word.find('.', slash) < word.size() - 1;
}

std::string gist_of(std::string_view line) {
  const std::string whole = printable_text(line);
  const bool is_json = whole.starts_with('{');
  const std::string_view condition = is_json ? "" : condition_in(whole);
  std::string text = whole;
  if (!condition.empty()) text.erase(condition.data() - whole.data(), condition.size());
  const bool may_quote_source = text.contains("ssert") && !text.contains("AssertionError");
  if (!is_json && !may_quote_source) text = without_quoted(text);
  std::vector<std::string> words =
      lasting_words(nonblank_parts(text, is_json ? " \t\n,\"" : " \t\n"), !condition.empty());
  for (const std::string_view word : nonblank_parts(condition, " \t\n")) words.emplace_back(word);
  std::string gist;
  for (const std::string& word : words) {
    if (gist.size() + word.size() <= kMaxGistBytes) gist += (gist.empty() ? "" : " ") + word;
  }
  return gist;
}

Likeness likeness_of(std::string_view recorded, std::string_view present) {
  const FingerprintWords then = words_of_fingerprint(recorded);
  const FingerprintWords now = words_of_fingerprint(present);
  if (then == now) return Likeness::same;
  return without_places(then) == without_places(now) ? Likeness::moved : Likeness::different;
}

Likeness likeness_to_former(std::string_view recorded, std::string_view present) {
  const Likeness plain = likeness_of(recorded, present);
  if (plain != Likeness::different) return plain;
  const FingerprintWords now = words_of_fingerprint(present);
  auto next = now.begin();
  for (const std::string& word : words_of_fingerprint(recorded)) {
    if (is_no_longer_kept(word)) continue;
    next = std::find(next, now.end(), word);
    if (next == now.end()) return Likeness::different;
    ++next;
  }
  return Likeness::same;
}

bool is_listed_as(std::string_view entry, std::string_view fingerprint) {
  const bool is_test =
      fingerprint.starts_with("command/test ") || fingerprint.starts_with("command/unfinished ");
  return likeness_of(entry, fingerprint) >= (is_test ? Likeness::same : Likeness::moved);
}

}  // namespace keelson::scenarios
