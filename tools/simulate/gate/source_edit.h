// SourceEdit: what a change has done to the sources of a command. It finds a line again in the
// earlier checkout, and knows what has been renamed. It reads only words and punctuation, so it
// works alike for all languages.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/base/findings.h"

namespace keelson::simulate {

// It has the text of each file, by its relative path.
using Sources = std::map<std::string, std::string>;

// Leaves out the files of `other`, which may lie inside the folder.
Sources sources_in(const std::string& folder, const std::string& other);

class SourceEdit {
 public:
  SourceEdit(Sources earlier, Sources present);

  struct LinePair {
    scenarios::LineInFile now;
    scenarios::LineInFile then;
    bool has_other_neighbours = false;
  };
  // The path may be that which a program knows. Returns nothing for a line that is new, or outside
  // the sources, or if several earlier lines fit equally well.
  std::optional<LinePair> find_again(const scenarios::LineInFile& line) const;

  // These return the forms that a text may have had before the change, and the text itself first.
  // One edited line is enough for a possible name, so that may be the name of another test.
  std::vector<std::string> possible_names(const std::string& test) const;
  // No test has one of these any more, because their words or their files are gone.
  std::vector<std::string> earlier_names(const std::string& test) const;
  // A statement that now uses something else says something else, unless that was renamed.
  std::vector<std::string> earlier_causes(const std::string& cause) const;

  // True if the name of the test has a file or a folder that has taken code from another.
  bool may_have_moved(const std::string& test) const;
  // True if only the present sources have the own name of the test, without its file and groups.
  bool is_new_test(const std::string& test) const;

 private:
  struct Line {
    int number = 0;
    std::vector<std::string> tokens;
  };
  using Files = std::map<std::string, std::vector<Line>>;  // They lack their blank lines.
  struct Place {
    const Files::value_type* file = nullptr;
    std::size_t index = 0;

    const Line& line() const { return file->second[index]; }
  };
  using Rename = std::pair<std::string, std::string>;  // The present words come first.

  static Files edited_files(const Sources& own, const Sources& other);
  static int likeness_of_surroundings(Place now, Place then, int direction);
  std::optional<Place> counterpart_of(Place now) const;
  // Returns the lines that a file has gained, each with the line that it has replaced or moved.
  std::vector<std::pair<Place, Place>> pair_lines();
  void find_renames();
  // Returns those that the text has, and whose earlier words are gone or which are among `sure`.
  std::set<Rename> sure_renames_in(const std::string& text, const std::set<Rename>& sure) const;
  bool may_join_two_names(const Rename& rename) const;

  const Sources earlier_;
  const Sources present_;
  const Files edited_then_;
  const Files edited_now_;
  std::map<std::vector<std::string>, std::vector<Place>> places_then_;  // By their tokens.
  std::map<std::size_t, std::vector<Place>> lost_;  // These lines are gone. By their lengths.
  std::set<Rename> renames_;
  std::set<Rename> moves_;  // These three are also in `renames_`.
  std::set<Rename> of_gone_files_;
  std::set<Rename> redefined_;  // Each was made in a definition and in a use.
  std::map<Rename, std::size_t> replaced_uses_;
};

}  // namespace keelson::simulate
