// Tested by tests/sim/repro_test.cc.
#include "sim/shrinking/repro.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <utility>

#include "core/base/check.h"
#include "core/base/number.h"
#include "core/base/text.h"

namespace keelson::sim {

namespace {

constexpr std::string_view kFirstLine = "keelson-repro 1";
constexpr std::string_view kPassesWith = "passes with";
constexpr std::string_view kMarkPrefix = "#+";

// Splits off the last word; nothing when there is no other.
std::optional<std::pair<std::string_view, std::string_view>> split_last(std::string_view text) {
  const std::size_t space = text.find_last_of(" \t");
  if (space == std::string_view::npos) return std::nullopt;
  return std::pair{text.substr(0, space), text.substr(space + 1)};
}

// These three return the names of headers, with their fields. `repro` may be constant.
auto single_fields(auto& repro) {
  return std::array{
      std::pair{"scenario", &repro.scenario}, std::pair{"location", &repro.location},
      std::pair{"folder", &repro.folder},     std::pair{"build", &repro.build_id},
      std::pair{"oracle", &repro.oracle},     std::pair{"fingerprint", &repro.fingerprint},
      std::pair{"rules", &repro.rules},       std::pair{"shrunk", &repro.shrunk},
      std::pair{"program", &repro.program}};
}

auto list_fields(auto& repro) {
  return std::array{std::pair{"landmark", &repro.landmarks},
                    std::pair{"variable", &repro.variables},
                    std::pair{"fault", &repro.faults},
                    std::pair{"played script", &repro.played.lines},
                    std::pair{"played with", &repro.played.with},
                    std::pair{"played without", &repro.played.without},
                    std::pair{"script", &repro.script.lines},
                    std::pair{"with", &repro.script.with},
                    std::pair{"without", &repro.script.without}};
}

auto mark_fields(auto& repro) {
  return std::array{std::pair{"reaches", &repro.marks.expected},
                    std::pair{"must reach", &repro.marks.required}};
}

class Parser {
 public:
  explicit Parser(std::string_view text) : rest_(text) {}

  Result<Repro> parse() {
    if (!next_line() || line_ != kFirstLine) {
      return bad(fmt::format("a repro file begins with \"{}\", and then LF or CRLF", kFirstLine));
    }
    while (next_line()) TRY(parse_line());
    if (repro_.scenario.empty()) return lacks_scenario();
    return std::move(repro_);
  }

 private:
  // Skips empty lines and comments.
  bool next_line() {
    while (!rest_.empty()) {
      ++number_;
      const std::size_t end = std::min(rest_.find('\n'), rest_.size());
      line_ = without_margins(rest_.substr(0, end));
      rest_.remove_prefix(std::min(end + 1, rest_.size()));
      if (line_.empty()) has_met_empty_line_ = true;
      if (!line_.empty() && !line_.starts_with('#')) return true;
      if (line_.starts_with(kMarkPrefix)) take_mark(line_.substr(kMarkPrefix.size()));
    }
    return false;
  }

  // People type these lines. Earlier releases took them for comments, so none is refused. One that
  // is not understood counts as an expected mark, whose warning then shows the mistake.
  void take_mark(std::string_view text) {
    const std::size_t colon = std::min(text.find(':'), text.size());
    std::string field(without_margins(text.substr(0, colon)));
    for (char& each : field) each = each == '-' || each == '_' ? ' ' : to_lower_letter(each);
    const std::string_view mark = without_margins(text.substr(std::min(colon + 1, text.size())));
    for (const auto& [name, list] : mark_fields(repro_)) {
      if (field != name || mark.empty()) continue;
      list->emplace_back(mark);
      return;
    }
    // A row of plus signs is a banner.
    if (!field.empty() && !text.starts_with('+'))
      repro_.marks.expected.emplace_back(without_margins(text));
  }

  Error bad(std::string_view what) const {
    return {ErrorCode::invalid_argument,
            fmt::format("line {}: {}", std::max<std::size_t>(number_, 1), what)};
  }
  Error lacks_scenario() const { return bad("the headers end without a scenario"); }

  // Mail and chat add and drop empty lines, so the first choice is what ends the headers.
  Result<void> parse_line() {
    if (!repro_.choices.empty()) return parse_choice(line_, repro_.choices);
    const std::size_t colon = line_.find(": ");
    const std::string_view name = line_.substr(0, colon);
    if (colon != line_.npos) {
      const auto parsed = parse_header(name, without_margins(line_.substr(colon + 1)));
      if (parsed) return *parsed;
    }
    const Result<void> choice =
        repro_.scenario.empty() ? lacks_scenario() : parse_choice(line_, repro_.choices);
    if (choice) return {};
    for (const auto& [known, list] : mark_fields(repro_)) {
      if (name == known) return bad(fmt::format("write a mark as \"{} {}\"", kMarkPrefix, line_));
    }
    if (colon != line_.npos) return bad(fmt::format("unknown header \"{}\"", name));
    if (has_met_empty_line_) return choice.error();
    return bad("neither a header (\"name: value\") nor the empty line that ends them");
  }

  // Returns nothing if no header has this name.
  std::optional<Result<void>> parse_header(std::string_view name, std::string_view value) {
    if (name == "input") return parse_input(value);
    if (name == "rate") return parse_rate(value);
    if (name == kPassesWith) return parse_choice(value, repro_.passes_with);
    for (const auto& [known, list] : list_fields(repro_)) {
      if (name != known) continue;
      list->emplace_back(value);
      return Result<void>();
    }
    if (!headers_.emplace(name).second) return bad(fmt::format("a second \"{}\"", name));
    if (name == "seed") return parse_seed(value);
    for (const auto& [known, field] : single_fields(repro_)) {
      if (name != known) continue;
      *field = value;
      return Result<void>();
    }
    return std::nullopt;
  }

  Result<void> parse_seed(std::string_view value) {
    const auto seed = parse_number(value);
    if (!seed) return bad("the seed is not a number");
    repro_.seed = *seed;
    return {};
  }

  Result<void> parse_input(std::string_view value) {
    const auto input = split_last(value);
    if (!input) return bad("an input is \"name digest\"");
    repro_.inputs[std::string(input->first)] = input->second;
    return {};
  }

  Result<void> parse_rate(std::string_view value) {
    const auto [name, share] = split_last(value).value_or(std::pair{value, std::string_view()});
    const std::size_t slash = share.find('/');
    const auto failed = parse_number(share.substr(0, slash));
    const auto runs = parse_number(share.substr(slash + 1));
    if (slash == share.npos || !failed || !runs || *failed > *runs || *runs > UINT32_MAX) {
      return bad("a rate is like \"script 14/20\"");
    }
    repro_.rates[std::string(name)] = {*failed, *runs};
    return {};
  }

  Result<void> parse_choice(std::string_view text, ChoicesByStream& all) const {
    const auto before_value = split_last(text);
    const auto before_nth = before_value ? split_last(before_value->first) : std::nullopt;
    if (!before_nth || before_nth->first.empty()) return bad("a choice is \"stream nth value\"");
    const auto nth = parse_number(before_nth->second);
    const auto value = parse_number(before_value->second);
    if (!nth || !value) return bad("nth and value of a choice are decimal numbers");
    std::vector<Choice>& choices = all[std::string(before_nth->first)];
    const auto place = std::ranges::lower_bound(choices, *nth, {}, &Choice::nth);
    if (place != choices.end() && place->nth == *nth) {
      return bad(fmt::format("a second choice \"{} {}\"", before_nth->first, *nth));
    }
    choices.insert(place, {*nth, *value});
    return {};
  }

  std::string_view rest_;
  std::string_view line_;
  std::size_t number_ = 0;
  bool has_met_empty_line_ = false;
  std::set<std::string, std::less<>> headers_;
  Repro repro_;
};

void append_header(std::string& text, std::string_view name, std::string_view value) {
  CHECK(value.find('\n') == std::string_view::npos);
  if (!value.empty()) text += fmt::format("{}: {}\n", name, value);
}

}  // namespace

std::string to_text(const Repro& repro) {
  CHECK(!repro.scenario.empty());
  std::string text = fmt::format("{}\n", kFirstLine);
  for (const auto& [name, field] : single_fields(repro)) append_header(text, name, *field);
  append_header(text, "seed", fmt::format("{}", repro.seed));
  for (const auto& [name, digest] : repro.inputs) {
    append_header(text, "input", fmt::format("{} {}", name, digest));
  }
  for (const auto& [name, list] : list_fields(repro)) {
    for (const std::string& value : *list) append_header(text, name, value);
  }
  for (const auto& [name, list] : mark_fields(repro)) {
    for (const std::string& mark : *list)
      append_header(text, fmt::format("{} {}", kMarkPrefix, name), mark);
  }
  for (const auto& [name, rate] : repro.rates) {
    CHECK(rate.failed <= rate.runs);
    append_header(text, "rate", fmt::format("{} {}/{}", name, rate.failed, rate.runs));
  }
  for (const auto& [stream, choices] : repro.passes_with) {
    for (const auto& [nth, value] : choices) {
      append_header(text, kPassesWith, fmt::format("{} {} {}", stream, nth, value));
    }
  }
  text += '\n';
  for (const auto& [stream, choices] : repro.choices) {
    CHECK(!stream.empty() && stream.front() != '#' && stream.find('\n') == std::string::npos);
    for (std::size_t i = 0; i < choices.size(); ++i) {
      CHECK(i == 0 || choices[i - 1].nth < choices[i].nth);
      fmt::format_to(std::back_inserter(text), "{} {} {}\n", stream, choices[i].nth,
                     choices[i].value);
    }
  }
  return text;
}

Result<Repro> parse_repro(std::string_view text) {
  return Parser(text).parse();
}

}  // namespace keelson::sim
