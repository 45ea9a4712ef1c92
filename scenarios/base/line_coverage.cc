// Tested by tests/tools/test_coverage.py.
#include "scenarios/base/line_coverage.h"

#include <algorithm>

namespace keelson::scenarios {

void SourceCoverage::add_function(int line, const std::string& name) {
  std::string& known = functions.try_emplace(line, name).first->second;
  if (name < known) known = name;
}

void LineCoverage::add(const LineCoverage& other) {
  for (const auto& [path, more] : other.sources) {
    SourceCoverage& sum = sources[path];
    sum.lines.resize(std::max(sum.lines.size(), more.lines.size()));
    for (std::size_t line = 0; line < more.lines.size(); ++line) {
      sum.lines[line] = std::max(sum.lines[line], more.lines[line]);
    }
    for (const auto& [line, name] : more.functions) sum.add_function(line, name);
  }
  without_lines.insert(other.without_lines.begin(), other.without_lines.end());
  interpreters.insert(other.interpreters.begin(), other.interpreters.end());
}

LineCoverage LineRecord::take_news() {
  LineCoverage news{.without_lines = seen.without_lines, .interpreters = seen.interpreters};
  for (const auto& source : seen.sources) {
    if (changed.erase(&source.second) > 0) news.sources.insert(source);
  }
  return news;
}

}  // namespace keelson::scenarios
