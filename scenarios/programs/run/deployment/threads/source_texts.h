// SourceTexts: reads source lines from this computer, for reports. No run depends on them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sim/kernel/source_line.h"

namespace keelson::programs {

class SourceTexts {
 public:
  // Returns an empty text if the file is not found.
  std::string text_of(const packaged::SourceLine& line);

 private:
  std::map<std::string, std::vector<std::string>> files_;
};

}  // namespace keelson::programs
