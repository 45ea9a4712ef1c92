// Tested by tests/scenarios/programs/test_deployment.py.
#include "scenarios/run/deployment/output/last_lines.h"

#include <algorithm>
#include <vector>

#include "core/base/text.h"
#include "scenarios/stage/printed_text.h"

namespace keelson::programs {

namespace {

constexpr std::size_t kKeptOutputBytes = std::size_t{32} << 10;

std::vector<std::string_view> lines_with_text(std::string_view text) {
  std::vector<std::string_view> lines;
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find('\n', begin), text.size());
    const std::string_view line = text.substr(begin, end - begin);
    if (!without_margins(line).empty()) lines.push_back(line);
    begin = end + 1;
  }
  return lines;
}

}  // namespace

void LastLines::add(std::string_view output) {
  output_ += output;
  if (output_.size() > 2 * kKeptOutputBytes) output_.erase(0, output_.size() - kKeptOutputBytes);
}

std::string LastLines::show(const std::string& program) const {
  return show(program, kShownLines);
}

std::string LastLines::show(const std::string& program, std::size_t count) const {
  return quote_as_text(quote(program, count));
}

scenarios::Quote LastLines::quote(const std::string& program, std::size_t count) const {
  const std::vector<std::string_view> lines = lines_with_text(output_);
  const auto shown = static_cast<std::ptrdiff_t>(std::min(lines.size(), count));
  return {program, {lines.end() - shown, lines.end()}};
}

std::string LastLines::last() const {
  const std::vector<std::string_view> lines = lines_with_text(output_);
  return lines.empty() ? "" : std::string(lines.back());
}

scenarios::FailureFacts facts_of_command(const std::string& name, const std::string& machine,
                                         std::string_view output) {
  LastLines lines;
  lines.add(output);
  scenarios::FailureFacts facts = scenarios::facts_in(output);
  facts.machines = {machine};
  facts.output = {lines.quote(name)};
  return facts;
}

}  // namespace keelson::programs
