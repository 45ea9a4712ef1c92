// Orders the effects of one fault by their bearing on the failure, and folds them without losing
// any.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace keelson::show {

struct Effect {
  std::string machine;
  std::string words;
  std::string path = {};  // Set if the words tell the fate of this file.

  // Returns "n1: /data/log lost writes".
  std::string text() const { return machine + ": " + (path.empty() ? words : path + " " + words); }
};

// Effects whose file `failure` names come first, by its path and then by its last part. Equal ones
// are counted. In a long list, the other files that met the same fate share an entry.
std::vector<Effect> rank_effects(const std::vector<Effect>& effects, std::string_view failure);

}  // namespace keelson::show
