// Tested by tests/tools/simulate/fingerprint_test.cc.
#include "scenarios/base/fingerprint.h"

#include <algorithm>
#include <cctype>
#include <sstream>
#include <string>
#include <vector>

#include "scenarios/base/printed_text.h"
#include "scenarios/base/promise_table.h"

namespace keelson::scenarios {

namespace {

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
