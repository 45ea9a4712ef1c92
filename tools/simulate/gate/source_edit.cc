// Tested by tests/tools/simulate/source_edit_test.cc and tests/tools/test_renames.py.
#include "tools/simulate/gate/source_edit.h"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <iomanip>
#include <sstream>
#include <string_view>

#include "tools/common/files.h"
#include "tools/engine/workers/inputs.h"

namespace keelson::simulate {

namespace {

using Tokens = std::vector<std::string>;
using Renames = std::set<std::pair<std::string, std::string>>;

constexpr std::ptrdiff_t kLinesAround = 5;
constexpr int kPointsOfSameLine = 3;

bool is_in_word(char letter) {
  return std::isalnum(letter & 0xff) != 0 || letter == '_' || (letter & 0x80) != 0;
}

bool is_quote(char letter) {
  return letter == '"' || letter == '\'' || letter == '`';
}

// A token is a word, a quoted text, or one other character.
Tokens tokens_of(std::string_view line) {
  Tokens tokens;
  for (std::size_t begin = 0, end = 1; begin < line.size(); begin = end++) {
    if (std::isspace(line[begin] & 0xff) != 0) continue;
    if (is_quote(line[begin]) && line.find(line[begin], end) != line.npos)
      end = line.find(line[begin], end) + 1;
    while (is_in_word(line[begin]) && end < line.size() && is_in_word(line[end])) ++end;
    tokens.emplace_back(line.substr(begin, end - begin));
  }
  return tokens;
}

bool is_quoted(const std::string& token) {
  return token.size() > 2 && is_quote(token.front());
}

// Many runners name a test by a quoted text.
bool is_name(const std::string& token) {
  return is_quoted(token) || (is_in_word(token.front()) && std::isdigit(token.front() & 0xff) == 0);
}

bool differs_only_in_names(const Tokens& one, const Tokens& other) {
  return std::ranges::equal(one, other, [](const std::string& a, const std::string& b) {
    return a == b || (is_name(a) && is_name(b) && is_quoted(a) == is_quoted(b));
  });
}

bool stands_at(std::string_view text, std::size_t at, std::string_view words) {
  const std::size_t end = at + words.size();
  return text.substr(at).starts_with(words) && (at == 0 || !is_in_word(text[at - 1])) &&
         (end == text.size() || !is_in_word(text[end]));
}

std::size_t count_words(std::string_view text, std::string_view words) {
  std::size_t count = 0;
  for (std::size_t at = text.find(words); at != text.npos; at = text.find(words, at + 1))
    count += stands_at(text, at, words) ? 1 : 0;
  return count;
}

bool has_words(std::string_view text, std::string_view words) {
  return count_words(text, words) > 0;
}

bool has_words(const Sources& sources, std::string_view words) {
  return std::ranges::any_of(sources, [&](const auto& file) {
    return has_words(file.first, words) || has_words(file.second, words);
  });
}

std::string with_letter(std::string text, char old, char replacement) {
  std::ranges::replace(text, old, replacement);
  return text;
}

// A runner may name a file by its path, its module, its last part, or its folder.
void add_renamed_file(const std::filesystem::path& now, const std::filesystem::path& then,
                      Renames& renames) {
  const auto add = [&](const std::string& present, const std::string& earlier) {
    if (present == earlier || present.empty() || earlier.empty()) return;
    renames.emplace(present, earlier);
    renames.emplace(with_letter(present, '/', '.'), with_letter(earlier, '/', '.'));
  };
  add(now, then);
  add(now.parent_path() / now.stem(), then.parent_path() / then.stem());
  add(now.stem(), then.stem());
  add(now.parent_path(), then.parent_path());
  // The runner may begin its names in any folder that both paths share.
  const std::filesystem::path first = *now.begin();
  if (now.has_parent_path() && then.has_parent_path() && first == *then.begin())
    add_renamed_file(now.lexically_relative(first), then.lexically_relative(first), renames);
}

// The same word may stand for several things, so each use may or may not have been renamed.
std::vector<std::string> earlier_forms(const std::string& text, const Renames& renames) {
  constexpr std::size_t kMaxForms = 64;
  std::vector<std::vector<std::string>> forms_from(text.size() + 1);
  forms_from.back() = {""};
  for (std::size_t at = text.size(); at-- > 0;) {
    std::vector<std::string>& forms = forms_from[at];
    const auto add = [&](const std::string& start, std::size_t end) {
      for (const std::string& rest : forms_from[end]) {
        if (std::ranges::count(forms, start + rest) == 0) forms.push_back(start + rest);
      }
    };
    add(text.substr(at, 1), at + 1);
    for (const auto& [present, earlier] : renames) {
      if (stands_at(text, at, present)) add(earlier, at + present.size());
    }
    // The forms with the fewest and with the most renames are the likeliest.
    if (forms.size() > kMaxForms)
      forms.erase(forms.begin() + kMaxForms / 2, forms.end() - kMaxForms / 2);
  }
  return forms_from.front();
}

// unittest has the groups in brackets behind it, and pytest the parameters.
std::string own_name_of(std::string name) {
  name.resize(std::min(name.size(), name.ends_with(')') ? name.find(" (") : name.find('[')));
  for (const std::string_view separator : {" > ", " › ", "::", ".", "/"}) {
    if (const std::size_t at = name.rfind(separator); at != name.npos)
      name.erase(0, at + separator.size());
  }
  return name;
}

// A program knows a source by a longer path, or by one that begins in a folder of its build.
// Returns an empty text unless one file fits.
std::string path_among(const Sources& sources, const std::filesystem::path& known) {
  const std::string given = "/" + known.lexically_normal().string();
  std::string longest;
  std::vector<std::string> deeper;
  for (const auto& [path, text] : sources) {
    if (given.ends_with("/" + path) && path.size() > longest.size()) longest = path;
    if (path.ends_with(given)) deeper.push_back(path);
  }
  return longest.empty() && deeper.size() == 1 ? deeper.front() : longest;
}

constexpr std::string_view kGoModuleFile = "go.mod";

std::string module_named_in(const std::string& go_mod) {
  std::istringstream lines(go_mod);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string first;
    std::string path;
    if (words >> first >> std::quoted(path) && first == "module") return path;
  }
  return {};
}

// Go's runner puts the module's path before the name of each test.
Renames renamed_modules(const Sources& earlier, const Sources& present) {
  Renames renames;
  for (const auto& [path, text] : present) {
    if (std::filesystem::path(path).filename() != kGoModuleFile || !earlier.contains(path))
      continue;
    const std::string now = module_named_in(text);
    const std::string then = module_named_in(earlier.at(path));
    if (now != then && !now.empty() && !then.empty()) renames.emplace(now, then);
  }
  return renames;
}

}  // namespace

Sources sources_in(const std::string& folder, const std::string& other) {
  std::set<std::string> paths;
  for (const std::filesystem::path path : list_sources(folder)) {
    paths.insert(path);
    for (auto above = path; path.extension() == ".go" && !above.empty();) {
      above = above.parent_path();
      paths.insert(above / kGoModuleFile);
    }
  }
  Sources sources;
  for (const std::string& path : paths) {
    const std::string whole = std::filesystem::path(folder) / path;
    if (other.starts_with(folder) && whole.starts_with(other + "/")) continue;
    if (Result<std::string> text = files::read(whole)) sources[path] = *std::move(text);
  }
  return sources;
}

SourceEdit::SourceEdit(Sources earlier, Sources present)
    : earlier_(std::move(earlier)),
      present_(std::move(present)),
      edited_then_(edited_files(earlier_, present_)),
      edited_now_(edited_files(present_, earlier_)) {
  for (const auto& file : edited_then_) {
    for (std::size_t i = 0; i < file.second.size(); ++i)
      places_then_[file.second[i].tokens].push_back({&file, i});
  }
  find_renames();
}

SourceEdit::Files SourceEdit::edited_files(const Sources& own, const Sources& other) {
  Files files;
  for (const auto& [path, text] : own) {
    if (other.contains(path) && other.at(path) == text) continue;
    std::vector<Line>& lines = files[path];
    std::istringstream all(text);
    int number = 1;
    for (std::string line; std::getline(all, line); ++number) {
      if (Tokens tokens = tokens_of(line); !tokens.empty())
        lines.push_back({number, std::move(tokens)});
    }
  }
  return files;
}

// Counts the lines on one side that agree. A line that has only moved a little still counts, and a
// line without a name, such as a brace, says nothing.
int SourceEdit::likeness_of_surroundings(Place now, Place then, int direction) {
  const auto tokens_near = [&](Place place, std::ptrdiff_t distance) -> const Tokens* {
    const std::size_t index = place.index + direction * distance;
    return index < place.file->second.size() ? &place.file->second[index].tokens : nullptr;
  };
  int points = 0;
  for (std::ptrdiff_t distance = 1; distance <= kLinesAround; ++distance) {
    const Tokens* const own = tokens_near(now, distance);
    if (own == nullptr && tokens_near(then, distance) == nullptr) return points + kPointsOfSameLine;
    if (own == nullptr || std::ranges::none_of(*own, is_name)) continue;
    int best = 0;
    for (std::ptrdiff_t other = 1; other <= kLinesAround && tokens_near(then, other); ++other) {
      const Tokens& its = *tokens_near(then, other);
      if (its == *own) best = std::max(best, other == distance ? kPointsOfSameLine : 2);
      if (other == distance && differs_only_in_names(its, *own)) best = std::max(best, 2);
    }
    points += best;
  }
  return points;
}

// A definition is known by its body, so a line with other names must agree with the lines below it.
std::optional<SourceEdit::Place> SourceEdit::counterpart_of(Place now) const {
  const Tokens& tokens = now.line().tokens;
  std::optional<Place> best;
  int most = 0;
  const auto consider = [&](Place then, std::size_t rivals) {
    // A generated table has thousands of lines that are alike.
    constexpr std::size_t kMany = 300;
    if (rivals > kMany && std::max(now.index, then.index) - std::min(now.index, then.index) > kMany)
      return;
    if (!differs_only_in_names(then.line().tokens, tokens)) return;
    const bool is_same = then.line().tokens == tokens;
    const int below = likeness_of_surroundings(now, then, 1);
    const int around = below + likeness_of_surroundings(now, then, -1);
    const bool is_only_one = is_same && rivals == 1;
    if (!is_only_one && (is_same ? around : below) < kPointsOfSameLine) return;
    const int points = 1 + around + (is_same ? 2 * kPointsOfSameLine : 0) +
                       (then.file->first == now.file->first ? 1 : 0);
    if (points >= most) best = points > most ? std::optional(then) : std::nullopt;
    most = std::max(most, points);
  };
  if (const auto same = places_then_.find(tokens); same != places_then_.end()) {
    for (const Place then : same->second) consider(then, same->second.size());
  }
  if (const auto lost = lost_.find(tokens.size()); lost != lost_.end()) {
    for (const Place then : lost->second) {
      if (then.line().tokens != tokens) consider(then, lost->second.size());
    }
  }
  return best;
}

std::vector<std::pair<SourceEdit::Place, SourceEdit::Place>> SourceEdit::pair_lines() {
  std::map<Tokens, int> gain;
  std::map<std::string, std::map<Tokens, int>> gain_of_file;
  for (const auto& [files, sign] : {std::pair(&edited_now_, 1), std::pair(&edited_then_, -1)}) {
    for (const auto& [path, lines] : *files) {
      for (const Line& line : lines) {
        gain[line.tokens] += sign;
        gain_of_file[path][line.tokens] += sign;
      }
    }
  }
  for (const auto& [tokens, places] : places_then_) {
    if (gain[tokens] < 0) std::ranges::copy(places, std::back_inserter(lost_[tokens.size()]));
  }
  std::vector<std::pair<Place, Place>> pairs;
  for (const auto& file : edited_now_) {
    for (std::size_t i = 0; i < file.second.size(); ++i) {
      const Tokens& tokens = file.second[i].tokens;
      if (gain_of_file[file.first][tokens] <= 0 || std::ranges::none_of(tokens, is_name)) continue;
      const std::optional<Place> then = counterpart_of({&file, i});
      if (then && gain_of_file[then->file->first][then->line().tokens] < 0)
        pairs.emplace_back(Place{&file, i}, *then);
    }
  }
  return pairs;
}

void SourceEdit::find_renames() {
  constexpr int kLinesOfMovedTest = 3;
  std::map<Rename, int> moved_lines;
  std::map<Rename, std::multiset<std::string>> tokens_before;
  for (const auto& [now, then] : pair_lines()) {
    if (++moved_lines[{now.file->first, then.file->first}] == kLinesOfMovedTest) {
      add_renamed_file(now.file->first, then.file->first, moves_);
      if (!present_.contains(then.file->first))
        add_renamed_file(now.file->first, then.file->first, of_gone_files_);
    }
    const Tokens& tokens = now.line().tokens;
    for (std::size_t at = 0; at < tokens.size(); ++at) {
      const std::string& earlier = then.line().tokens[at];
      if (tokens[at] != earlier)
        tokens_before[{tokens[at], earlier}].insert(at == 0 ? "" : tokens[at - 1]);
    }
  }
  for (const Rename& module : renamed_modules(earlier_, present_)) {
    moves_.insert(module);
    of_gone_files_.insert(module);
  }
  renames_ = moves_;
  for (const auto& [tokens, before] : tokens_before) {
    const auto inside = [](const std::string& token) {
      return is_quoted(token) ? token.substr(1, token.size() - 2) : token;
    };
    const Rename rename(inside(tokens.first), inside(tokens.second));
    renames_.insert(rename);
    replaced_uses_[rename] += before.size();
    // Go's runner prints a name without its blanks.
    if (is_quoted(tokens.first) && rename.first != with_letter(rename.first, ' ', '_') &&
        !has_words(present_, rename.second))
      renames_.emplace(with_letter(rename.first, ' ', '_'), with_letter(rename.second, ' ', '_'));
    // A definition and a call follow different tokens.
    if (*before.begin() != *before.rbegin()) redefined_.insert(rename);
  }
}

std::optional<SourceEdit::LinePair> SourceEdit::find_again(
    const scenarios::LineInFile& line) const {
  const std::string path = path_among(present_, line.file);
  if (path.empty()) return std::nullopt;
  const scenarios::LineInFile here{path, line.number};
  const auto file = edited_now_.find(path);
  if (file == edited_now_.end()) return LinePair{here, here};
  const auto found = std::ranges::find(file->second, line.number, &Line::number);
  if (found == file->second.end()) return std::nullopt;
  const Place now{&*file, static_cast<std::size_t>(found - file->second.begin())};
  const std::optional<Place> then = counterpart_of(now);
  if (!then) return std::nullopt;
  const auto neighbours_of = [](Place place) {
    const std::vector<Line>& lines = place.file->second;
    return std::pair(lines[std::max<std::size_t>(place.index, 1) - 1].tokens,
                     lines[std::min(place.index + 1, lines.size() - 1)].tokens);
  };
  return LinePair{
      here, {then->file->first, then->line().number}, neighbours_of(now) != neighbours_of(*then)};
}

Renames SourceEdit::sure_renames_in(const std::string& text, const Renames& sure) const {
  Renames found;
  for (const Rename& each : renames_) {
    if (has_words(text, each.first) && (sure.contains(each) || !has_words(present_, each.second)))
      found.insert(each);
  }
  return found;
}

// A change may delete a test, and put the name of another in its place in a comment or a list.
bool SourceEdit::may_join_two_names(const Rename& rename) const {
  if (!replaced_uses_.contains(rename) || of_gone_files_.contains(rename)) return false;
  std::size_t uses = 0;
  for (const auto& [path, text] : earlier_) uses += count_words(text, rename.second);
  return replaced_uses_.at(rename) < uses && has_words(earlier_, rename.first);
}

std::vector<std::string> SourceEdit::possible_names(const std::string& test) const {
  return earlier_forms(test, renames_);
}

std::vector<std::string> SourceEdit::earlier_names(const std::string& test) const {
  Renames sure = sure_renames_in(test, of_gone_files_);
  std::erase_if(sure, [this](const Rename& each) { return may_join_two_names(each); });
  return earlier_forms(test, sure);
}

std::vector<std::string> SourceEdit::earlier_causes(const std::string& cause) const {
  return earlier_forms(cause, sure_renames_in(cause, redefined_));
}

bool SourceEdit::may_have_moved(const std::string& test) const {
  return earlier_forms(test, moves_).size() > 1;
}

bool SourceEdit::is_new_test(const std::string& test) const {
  const std::string name = own_name_of(test);
  // A checkout may have only its programs.
  return !earlier_.empty() && !name.empty() && is_name(name) && has_words(present_, name) &&
         std::ranges::none_of(possible_names(test), [&](const std::string& each) {
           return has_words(earlier_, own_name_of(each));
         });
}

}  // namespace keelson::simulate
