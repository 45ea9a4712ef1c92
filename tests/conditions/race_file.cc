#include "tests/conditions/race_file.h"

#include <map>
#include <stdexcept>

#include "tests/conditions/steps.h"

namespace keelson::races {

namespace {

using Macros = std::map<std::string, std::string>;

std::string replaced(std::string text, const std::string& from, const std::string& to) {
  for (std::size_t at = text.find(from); at != std::string::npos;
       at = text.find(from, at + to.size())) {
    text.replace(at, from.size(), to);
  }
  return text;
}

// Works from the right, so that arguments are expanded before the macro that takes them.
std::string expanded(std::string text, const Macros& macros) {
  for (std::size_t at = text.rfind('@'); at != std::string::npos; at = text.rfind('@')) {
    std::size_t end =
        std::min(text.find_first_not_of("abcdefghijklmnopqrstuvwxyz_", at + 1), text.size());
    const auto macro = macros.find(text.substr(at + 1, end - at - 1));
    if (macro == macros.end()) throw std::runtime_error("unknown macro: " + text.substr(at));
    std::string body = macro->second;
    if (text[end] == '(') {
      const std::size_t close = text.find(')', end);
      if (close == std::string::npos) throw std::runtime_error("missing ): " + text);
      std::string arguments = text.substr(end + 1, close - end - 1);
      body = replaced(body, "%1", take_until(arguments, ","));
      body = replaced(body, "%2", arguments);
      end = close + 1;
    }
    text.replace(at, end - at, body);
  }
  return text;
}

void add_line(Family& family, std::string line) {
  const std::string keyword = take_until(line, " ");
  Steps steps;
  while (!line.empty()) steps.push_back(parse_step(take_until(line, " ; ")));
  if (keyword == "step" || keyword == "intruder") steps = {as_one_step(std::move(steps))};
  const std::map<std::string, Steps*> lists = {{"set_up", &family.set_up},
                                               {"step", &family.steps},
                                               {"intruder", &family.intruders},
                                               {"read", &family.reads},
                                               {"clean_up", &family.clean_up}};
  if (!lists.contains(keyword)) throw std::runtime_error("unknown keyword: " + keyword);
  lists.at(keyword)->insert(lists.at(keyword)->end(), steps.begin(), steps.end());
}

std::vector<std::string> statements_of(const std::vector<std::string>& lines) {
  std::vector<std::string> statements;
  for (const std::string& line : lines) {
    const std::size_t first = line.find_first_not_of(' ');
    if (first == std::string::npos || line[first] == '#') continue;
    if (first == 0 || statements.empty()) statements.emplace_back();
    statements.back() += (statements.back().ends_with(" ;") ? " " : "") + line.substr(first);
  }
  return statements;
}

}  // namespace

std::vector<Family> parse_families(const std::vector<std::string>& lines) {
  std::vector<Family> families;
  std::map<std::size_t, std::string> variants;  // It maps positions in `families` to variants.
  Macros macros;
  for (const std::string& statement : statements_of(lines)) {
    std::string rest = statement;
    const std::string keyword = take_until(rest, " ");
    if (keyword == "let") {
      const std::string name = take_until(rest, " ");
      macros[name] = expanded(rest, macros);
    } else if (keyword == "family") {
      const std::string name = take_until(rest, " | ");
      variants.clear();
      do {
        const std::string& variant = variants[families.size()] = take_until(rest, " ");
        families.emplace_back().name = variant.empty() ? name : (name + " ").append(variant);
      } while (!rest.empty());
    } else {
      for (const auto& [position, variant] : variants) {
        add_line(families[position], expanded(replaced(statement, "%0", variant), macros));
      }
    }
  }
  return families;
}

}  // namespace keelson::races
