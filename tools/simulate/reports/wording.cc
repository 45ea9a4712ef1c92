#include "tools/simulate/reports/wording.h"

#include <fmt/format.h>

namespace keelson::simulate {

std::string counted(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string listed(const std::vector<std::string>& parts) {
  std::string text;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (i > 0) text += i + 1 == parts.size() ? " and " : ", ";
    text += parts[i];
  }
  return text;
}

std::string first_lines(const std::string& text, std::size_t count) {
  std::size_t end = 0;
  for (std::size_t line = 0; line < count && end != std::string::npos; ++line)
    end = text.find('\n', end + 1);
  return end == std::string::npos ? text : text.substr(0, end) + " ...";
}

std::string at_most(std::size_t count, const std::vector<std::string>& texts) {
  std::string text;
  for (std::size_t i = 0; i < texts.size() && i < count; ++i) text += texts[i];
  if (texts.size() <= count) return text;
  return text + fmt::format("  ... and {} more; --verbose prints all\n", texts.size() - count);
}

}  // namespace keelson::simulate
