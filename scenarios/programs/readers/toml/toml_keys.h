// The keys of a TOML table, taken as what they must be.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/base/toml.h"
#include "scenarios/programs/readers/toml/key_table.h"
#include "sim/true_time.h"

namespace keelson::programs {

using sim::Duration;
using Texts = std::vector<std::string>;

// Returns a time as a scenario file has it, in its largest whole unit: "90d", "250ms".
std::string time_text(Duration time);

// What the person wrote wrongly, first in the file: tables are not read in its order.
class Complaints {
 public:
  explicit Complaints(std::string file) : file_(std::move(file)) {}

  const std::string& file() const { return file_; }
  void add(std::uint32_t line, const std::string& what);
  // A misspelt key is the likely cause of other complaints, so it comes before them.
  void add_unknown_key(std::uint32_t line, const std::string& what);
  const std::optional<Error>& first() const { return first_; }
  // The parts of first(), for a table that was translated from another format.
  std::uint32_t first_line() const { return line_; }
  const std::string& first_text() const { return text_; }

 private:
  const std::string file_;
  std::uint32_t line_ = 0;
  std::string text_;
  bool is_of_unknown_key_ = false;
  std::optional<Error> first_;
};

class Keys {
 public:
  // Refuses each key that `known` lacks, each value of a wrong type, and each missing key that is
  // required.
  Keys(const toml::table& table, const KeyTable& known, Complaints& complaints);
  // For a table that key_table.cc does not describe. `title` names it in errors. Any key that is
  // not `known` is refused.
  Keys(const toml::table& table, std::string title, const Texts& known, Complaints& complaints);

  // Returns the same keys, with `expand` applied to every text. Its error refuses the key.
  using Expand = std::function<Result<std::string>(const std::string& text)>;
  Keys with_variables(Expand expand) const;
  // Returns the same keys with the types and inner tables of `known`.
  Keys described_by(const KeyTable& known) const;
  // Returns the keys of a table inside this one. They have the same variables.
  Keys nested(const toml::table& table, std::string title, const Texts& known) const;
  Keys nested(const toml::table& table, const KeyTable& known, std::string title) const;
  // The same for [key], which is empty if it is missing, and for each [[key]].
  // REQUIRES: the key has a table in key_table.cc.
  Keys one(std::string_view key) const;
  std::vector<Keys> each(std::string_view key) const;
  // Replaces the variables in a text that belongs to `key`.
  std::string expanded(std::string_view key, const std::string& text) const;

  Complaints& complaints() const { return complaints_; }
  std::uint32_t line() const { return table_.source().begin.line; }
  bool has(std::string_view key) const { return table_.contains(key); }
  // Null if there is no such key.
  const toml::node* node(std::string_view key) const { return table_.get(key); }

  // "'KEY' WHAT", at the line of the key, or of the table if that has no such key.
  void refuse(std::string_view key, const std::string& what) const;
  // The same of a word that is none of the `known` ones: what is probably meant, or all there are.
  void refuse_word(std::string_view key, const std::string& word, const Texts& known) const;
  // Returns the one of the `known` words that is `given` in any letter case, or refuses it.
  std::string one_of(std::string_view key, const std::string& given, const Texts& known) const;

  // Each returns `otherwise` if there is no such key, and if its value is refused.
  std::string text(std::string_view key, std::string otherwise = {}) const;
  std::string needed_text(std::string_view key) const;
  Duration time(std::string_view key, Duration otherwise) const;
  bool flag(std::string_view key, bool otherwise) const;
  std::int64_t number(std::string_view key, std::int64_t least, std::int64_t most,
                      std::int64_t otherwise) const;
  // These three take the range or the words from key_table.cc. REQUIRES: the key is there.
  std::int64_t number(std::string_view key, std::int64_t otherwise) const;
  std::string word(std::string_view key, std::string otherwise = {}) const;
  Texts words(std::string_view key, Texts otherwise = {}) const;
  Texts texts(std::string_view key, Texts otherwise = {}) const;
  // A single text is a list of one.
  Texts text_or_texts(std::string_view key) const;
  std::map<std::string, std::string> texts_by_name(std::string_view key) const;
  // Those under [[key]]; a single [key] is a list of one.
  std::vector<const toml::table*> tables(std::string_view key) const;
  // That under [key]; an empty one if there is none.
  const toml::table& table(std::string_view key) const;

 private:
  Keys(const toml::table& table, const KeyTable& known, std::string title, Complaints& complaints);
  const Key& declared(std::string_view key) const;
  void check_type(const Key& key) const;
  template <typename T, typename Convert>
  T take(std::string_view key, const std::string& rule, T otherwise, Convert convert) const;

  const toml::table& table_;
  const std::string title_;
  Complaints& complaints_;
  Expand expand_;
  const KeyTable* known_ = nullptr;
};

}  // namespace keelson::programs
