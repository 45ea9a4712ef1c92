// Only programs that were written for 0.7.0 call this function.
// Tested by tests/scenarios/protocols/contradiction_test.cc.
#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "core/base/number.h"
#include "scenarios/programs/protocols/base/timed_operations.h"

namespace keelson::programs {

namespace {

// A place where an explanation says "line 12" or "lines 7 and 9".
struct Mention {
  std::size_t begin = 0;
  std::size_t end = 0;
  std::size_t first = 0;
  std::size_t last = 0;
};

// Reads `words` and a number at `position`, and moves it past them.
std::optional<std::size_t> number_after(std::string_view words, std::string_view text,
                                        std::size_t& position) {
  if (!text.substr(position).starts_with(words)) return std::nullopt;
  const std::size_t begin = position + words.size();
  const std::size_t end = std::min(text.find_first_not_of("0123456789", begin), text.size());
  const auto number = parse_number<std::size_t>(text.substr(begin, end - begin));
  if (number) position = end;
  return number;
}

// Strings are values of the history, which may have any words.
std::vector<Mention> mentions_in(std::string_view text) {
  std::vector<Mention> mentions;
  bool is_in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '"' || text[i] == '\n') is_in_string = text[i] == '"' && !is_in_string;
    if (is_in_string && text[i] == '\\') ++i;
    if (is_in_string) continue;
    std::size_t end = i;
    if (const auto line = number_after("line ", text, end)) {
      mentions.push_back({i, end, *line, *line});
    } else if (const auto first = number_after("lines ", text, end)) {
      const std::size_t last = number_after(" and ", text, end).value_or(*first);
      mentions.push_back({i, end, *first, last});
    }
  }
  return mentions;
}

}  // namespace

std::string TimedOperations::with_times(std::string_view explanation) const {
  std::string text;
  std::size_t copied = 0;
  for (const Mention& mention : mentions_in(explanation)) {
    if (!lines_.contains(mention.first) || !lines_.contains(mention.last)) continue;
    text += explanation.substr(copied, mention.begin - copied);
    copied = mention.end;
    if (text.ends_with(" in ")) text.erase(text.rfind("in "));
    const std::string first = scenarios::say_rounded(lines_.at(mention.first).at);
    const std::string last = scenarios::say_rounded(lines_.at(mention.last).at);
    text += first == last ? "at " + first : fmt::format("{} to {}", first, last);
  }
  return text.append(explanation.substr(copied));
}

}  // namespace keelson::programs
