// Tested by tests/scenarios/programs/programs_test.py and tests/scenarios/programs/test_keys.py.
#include "scenarios/programs/readers/toml/toml_keys.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/check.h"
#include "core/base/text.h"
#include "scenarios/base/time_grammar.h"
#include "scenarios/programs/readers/toml/key_table.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

// A storm divides its times by hundreds, and adds them up, so neither end of the range is safe.
std::optional<Duration> to_time(std::string_view text) {
  const Result<Duration> time = scenarios::parse_time(text);
  return time && *time >= 1ms && *time <= 24h * 10'000 ? std::optional(*time) : std::nullopt;
}

// Arguments may be numbers, too.
std::optional<std::string> to_text(const toml::node& node) {
  if (const auto* const text = node.as_string()) return **text;
  if (const auto* const number = node.as_integer()) return std::to_string(**number);
  return std::nullopt;
}

std::optional<Texts> to_texts(const toml::node& node) {
  if (!node.is_array()) return std::nullopt;
  Texts texts;
  for (const toml::node& each : *node.as_array()) {
    const auto text = to_text(each);
    if (!text) return std::nullopt;
    texts.push_back(*text);
  }
  return texts;
}

// Other tools use these names for our keys.
constexpr std::pair<std::string_view, std::string_view> kSynonyms[] = {
    {"command", "program"},
    {"cmd", "program"},
    {"entrypoint", "program"},
    {"exec", "program"},
    {"program", "command"},
    {"cmd", "command"},
    {"run", "command"},
    {"args", "arguments"},
    {"argv", "arguments"},
    {"env", "environment"},
    {"cwd", "working_directory"},
    {"workdir", "working_directory"},
    {"working_dir", "working_directory"},
    {"hostname", "name"},
    {"host", "name"},
    {"ip", "address"},
    {"replicas", "count"},
    {"depends_on", "after"},
    {"healthcheck", "ready"},
    {"interval", "every"},
    {"duration", "length"},
    {"node", "machine"},
    {"nodes", "machine"},
    {"server", "machine"},
    {"programs", "service"},
    {"process", "service"},
    {"source", "from"},
    {"content", "text"},
    {"stdin", "input"},
    {"init", "setup"},
    {"machine", "on"},
    {"machines", "on"}};

std::string nearest_key(std::string_view key, const Texts& known) {
  for (const auto& [other, ours] : kSynonyms) {
    if (other == key && std::find(known.begin(), known.end(), ours) != known.end()) {
      return std::string(ours);
    }
  }
  return nearest(key, known);
}

}  // namespace

std::string time_text(Duration time) {
  constexpr std::pair<Duration, const char*> kUnits[] = {
      {24h, "d"}, {1h, "h"}, {1min, "m"}, {1s, "s"}};
  for (const auto& [unit, name] : kUnits) {
    if (time % unit == Duration{}) return fmt::format("{}{}", time / unit, name);
  }
  return fmt::format("{}ms", time / 1ms);
}

void Complaints::add_unknown_key(std::uint32_t line, const std::string& what) {
  if (!is_of_unknown_key_) first_.reset();
  is_of_unknown_key_ = false;
  add(line, what);
  is_of_unknown_key_ = true;
}

void Complaints::add(std::uint32_t line, const std::string& what) {
  if (is_of_unknown_key_ || (first_ && line_ <= line)) return;
  line_ = line;
  text_ = what;
  first_ = Error{ErrorCode::invalid_argument, fmt::format("{}, line {}: {}", file_, line, what)};
}

Keys::Keys(const toml::table& table, std::string title, const Texts& known, Complaints& complaints)
    : table_(table), title_(std::move(title)), complaints_(complaints) {
  for (const auto& [key, node] : table_) {
    if (std::find(known.begin(), known.end(), key.str()) != known.end()) continue;
    const std::string meant = nearest_key(key.str(), known);
    const std::string help = meant.empty() ? fmt::format("it has {}", fmt::join(known, ", "))
                                           : fmt::format("is '{}' meant?", meant);
    complaints_.add_unknown_key(key.source().begin.line,
                                fmt::format("there is no '{}' in {}; {}", key.str(), title_, help));
  }
}

Keys::Keys(const toml::table& table, const KeyTable& known, Complaints& complaints)
    : Keys(table, known, known.title, complaints) {}

Keys::Keys(const toml::table& table, const KeyTable& known, std::string title,
           Complaints& complaints)
    : Keys(table, std::move(title), known.names(), complaints) {
  known_ = &known;
  for (const Key* key : known.all_keys()) {
    if (has(key->name)) {
      check_type(*key);
    } else if (key->otherwise == kRequired) {
      refuse(key->name, "is missing in " + title_);
    }
  }
}

// Words are checked when they are read, after their variables are replaced.
void Keys::check_type(const Key& key) const {
  switch (key.type) {
    case KeyType::text:
    case KeyType::word:
      return (void)text(key.name);
    case KeyType::texts:
    case KeyType::words:
      return (void)texts(key.name);
    case KeyType::text_or_texts:
      return (void)text_or_texts(key.name);
    case KeyType::texts_by_name:
      return (void)texts_by_name(key.name);
    case KeyType::time:
      return (void)time(key.name, {});
    case KeyType::flag:
      return (void)flag(key.name, false);
    case KeyType::number:
      return (void)number(key.name, 0);
    case KeyType::table:
      return (void)table(key.name);
    case KeyType::tables:
      return (void)tables(key.name);
    case KeyType::command:
    case KeyType::other:
      return;
  }
}

const Key& Keys::declared(std::string_view key) const {
  const Key* const found = known_ == nullptr ? nullptr : known_->find(key);
  CHECK(found != nullptr);
  return *found;
}

Keys Keys::with_variables(Expand expand) const {
  Keys keys = *this;
  keys.expand_ = std::move(expand);
  return keys;
}

Keys Keys::nested(const toml::table& table, std::string title, const Texts& known) const {
  return Keys(table, std::move(title), known, complaints_).with_variables(expand_);
}

Keys Keys::nested(const toml::table& table, const KeyTable& known, std::string title) const {
  return Keys(table, known, std::move(title), complaints_).with_variables(expand_);
}

Keys Keys::described_by(const KeyTable& known) const {
  Keys keys = *this;
  keys.known_ = &known;
  return keys;
}

Keys Keys::one(std::string_view key) const {
  const KeyTable& known = *declared(key).table;
  return nested(table(key), known, known.title);
}

std::vector<Keys> Keys::each(std::string_view key) const {
  const KeyTable& known = *declared(key).table;
  std::vector<Keys> all;
  for (const toml::table* const table : tables(key))
    all.push_back(nested(*table, known, known.title));
  return all;
}

std::string Keys::expanded(std::string_view key, const std::string& text) const {
  if (!expand_) return text;
  Result<std::string> result = expand_(text);
  if (result) return *std::move(result);
  refuse(key, result.error().message);
  return text;
}

void Keys::refuse(std::string_view key, const std::string& what) const {
  const toml::node* const node = table_.get(key);
  const std::uint32_t line = (node != nullptr ? node->source() : table_.source()).begin.line;
  complaints_.add(std::max(line, 1U), fmt::format("'{}' {}", key, what));
}

void Keys::refuse_word(std::string_view key, const std::string& word, const Texts& known) const {
  const std::string meant = nearest(word, known);
  refuse(key, meant.empty()
                  ? fmt::format("has '{}', which is none of {}", word, fmt::join(known, ", "))
                  : fmt::format("has '{}'; is '{}' meant?", word, meant));
}

template <typename T, typename Convert>
T Keys::take(std::string_view key, const std::string& rule, T otherwise, Convert convert) const {
  const toml::node* const node = table_.get(key);
  if (node == nullptr) return otherwise;
  if (std::optional<T> value = convert(*node)) return *std::move(value);
  refuse(key, rule);
  return otherwise;
}

std::string Keys::text(std::string_view key, std::string otherwise) const {
  return expanded(
      key, take<std::string>(key, "must be a text in quotes", std::move(otherwise), to_text));
}

std::string Keys::needed_text(std::string_view key) const {
  if (!has(key)) refuse(key, "is missing in " + title_);
  return text(key);
}

Duration Keys::time(std::string_view key, Duration otherwise) const {
  return take<Duration>(
      key, R"(must be a time such as "500ms", "10s" or "2m", from 1ms to 10000d)", otherwise,
      [](const toml::node& node) { return to_time(node.value_or(std::string_view())); });
}

bool Keys::flag(std::string_view key, bool otherwise) const {
  return take<bool>(key, "must be true or false, without quotes", otherwise,
                    [](const toml::node& node) { return node.value_exact<bool>(); });
}

std::int64_t Keys::number(std::string_view key, std::int64_t least, std::int64_t most,
                          std::int64_t otherwise) const {
  return take<std::int64_t>(key, fmt::format("must be a number from {} to {}", least, most),
                            otherwise, [&](const toml::node& node) {
                              auto given = node.value_exact<std::int64_t>();
                              if (given && (*given < least || *given > most)) given.reset();
                              return given;
                            });
}

std::int64_t Keys::number(std::string_view key, std::int64_t otherwise) const {
  return number(key, declared(key).least, declared(key).most, otherwise);
}

std::string Keys::one_of(std::string_view key, const std::string& given, const Texts& known) const {
  const auto found = std::ranges::find(known, to_lower(given), to_lower);
  if (found != known.end()) return *found;
  refuse_word(key, given, known);
  return given;
}

std::string Keys::word(std::string_view key, std::string otherwise) const {
  const std::string given = text(key, std::move(otherwise));
  return has(key) ? one_of(key, given, declared(key).words) : given;
}

Texts Keys::words(std::string_view key, Texts otherwise) const {
  if (!has(key)) return otherwise;
  Texts all = texts(key);
  for (std::string& given : all) given = one_of(key, given, declared(key).words);
  return all;
}

Texts Keys::texts(std::string_view key, Texts otherwise) const {
  Texts texts = take<Texts>(key, R"(must be a list of texts, such as ["-p", "80"])",
                            std::move(otherwise), to_texts);
  for (std::string& text : texts) text = expanded(key, text);
  return texts;
}

Texts Keys::text_or_texts(std::string_view key) const {
  Texts texts = take<Texts>(key, "must be a text in quotes, or a list of them", {},
                            [](const toml::node& node) -> std::optional<Texts> {
                              if (const auto text = to_text(node)) return Texts{*text};
                              return to_texts(node);
                            });
  for (std::string& text : texts) text = expanded(key, text);
  return texts;
}

std::map<std::string, std::string> Keys::texts_by_name(std::string_view key) const {
  using ByName = std::map<std::string, std::string>;
  return take<ByName>(key, R"(must be a table of texts, such as { "a" = "b" })", {},
                      [&](const toml::node& node) -> std::optional<ByName> {
                        if (!node.is_table()) return std::nullopt;
                        ByName texts;
                        for (const auto& [name, each] : *node.as_table()) {
                          const auto text = to_text(each);
                          if (!text) return std::nullopt;
                          texts.emplace(name.str(), expanded(key, *text));
                        }
                        return texts;
                      });
}

std::vector<const toml::table*> Keys::tables(std::string_view key) const {
  const toml::node* const node = table_.get(key);
  if (node == nullptr) return {};
  if (node->is_table()) return {node->as_table()};
  std::vector<const toml::table*> tables;
  if (node->is_array_of_tables()) {
    for (const toml::node& each : *node->as_array()) tables.push_back(each.as_table());
  }
  if (tables.empty()) refuse(key, fmt::format("must be a table: [[{}]]", key));
  return tables;
}

const toml::table& Keys::table(std::string_view key) const {
  static const toml::table kEmpty;
  const toml::node* const node = table_.get(key);
  if (node == nullptr) return kEmpty;
  if (node->is_table()) return *node->as_table();
  refuse(key, fmt::format("must be one table: [{}]", key));
  return kEmpty;
}

// Finds the keys of a table.

std::vector<const Key*> KeyTable::all_keys() const {
  std::vector<const Key*> all;
  for (const KeyTable* shared : shares) {
    for (const Key* key : shared->all_keys()) all.push_back(key);
  }
  for (const Key& key : keys) all.push_back(&key);
  return all;
}

const Key* KeyTable::find(std::string_view name) const {
  for (const Key* key : all_keys()) {
    if (key->name == name) return key;
  }
  return nullptr;
}

std::vector<std::string> KeyTable::names() const {
  std::vector<std::string> all;
  for (const Key* key : all_keys()) all.push_back(key->name);
  return all;
}

}  // namespace keelson::programs
