// Tested by tests/scenarios/programs/test_deployment.py and test_scenario_errors.py.
#include "scenarios/programs/readers/toml/variables.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>

#include "core/base/text.h"

namespace keelson::programs {

namespace {

struct Member {
  std::string name;
  std::string address;
};

Error variable_error(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

// Replaces the variables in a text for one member of a group.
class Expander {
 public:
  Expander(const std::vector<Member>& group, std::size_t self) : group_(group), self_(self) {}

  Result<std::string> expand(std::string_view text) const {
    std::string result;
    while (true) {
      const std::size_t close = text.find("}}", text.find("{{"));
      if (close == std::string_view::npos) return result.append(text);
      const std::size_t open = text.rfind("{{", close);  // The innermost, as in {{{name}}}.
      const std::string_view tag = text.substr(open + 2, close - open - 2);
      result += text.substr(0, open);
      text.remove_prefix(close + 2);
      TRY(const std::string value, tag.starts_with('#') ? repeat(tag, text) : value_of(tag));
      result += value;
    }
  }

 private:
  Result<std::string> value_of(std::string_view tag) const {
    const std::string_view name = without_margins(tag);
    if (name == "name") return group_[self_].name;
    if (name == "address") return group_[self_].address;
    if (name == "number") return std::to_string(self_ + 1);
    if (name == "count") return std::to_string(group_.size());
    if (name == "peers" || name == "others") return for_each(name, "{{name}}", ",");
    return foreign(tag, {"name", "address", "number", "count", "peers", "others"});
  }

  // Takes the loop's body and its end from `rest`.
  Result<std::string> repeat(std::string_view tag, std::string_view& rest) const {
    const std::size_t blank = std::min(tag.find(' '), tag.size());
    const std::string_view list = tag.substr(1, blank - 1);
    if (list != "peers" && list != "others") return foreign(tag, {"#peers", "#others"});
    const std::string end_tag = fmt::format("{{{{/{}}}}}", list);
    const std::size_t end = rest.find(end_tag);
    if (end == std::string_view::npos) {
      return variable_error(fmt::format("has {{{{{}}}}} without {}", tag, end_tag));
    }
    const std::string_view body = rest.substr(0, end);
    rest.remove_prefix(end + end_tag.size());
    return for_each(list, body, tag.substr(std::min(blank + 1, tag.size())));
  }

  Result<std::string> for_each(std::string_view list, std::string_view body,
                               std::string_view separator) const {
    Texts parts;
    for (std::size_t member = 0; member < group_.size(); ++member) {
      if (list == "others" && member == self_) continue;
      TRY(std::string part, Expander(group_, member).expand(body));
      parts.push_back(std::move(part));
    }
    return fmt::format("{}", fmt::join(parts, separator));
  }

  // Programs have templates of their own, such as {{.Name}}. Those stay; a likely typo is refused.
  static Result<std::string> foreign(std::string_view tag, const Texts& known) {
    const std::string_view trimmed = without_margins(tag);
    const std::string_view word = trimmed.substr(0, trimmed.find(' '));
    const bool is_other_language = word.find_first_of("./$(\"") != std::string_view::npos;
    const std::string meant = is_other_language ? "" : nearest(word, known);
    if (meant.empty()) return fmt::format("{{{{{}}}}}", tag);
    return variable_error(fmt::format("has {{{{{}}}}}; is {{{{{}}}}} meant?", tag, meant));
  }

  const std::vector<Member>& group_;
  const std::size_t self_;
};

}  // namespace

bool has_room_for(const Keys& keys, std::size_t position) {
  if (position <= kMaxHosts) return true;
  keys.complaints().add(keys.line(),
                        fmt::format("'machine' and 'client' are more than {}", kMaxHosts));
  return false;
}

std::string default_address(std::size_t position) {
  return fmt::format("10.0.0.{}", position);
}

std::vector<Keys> expand_count(const Keys& keys, std::size_t position) {
  if (!keys.has("count")) return {keys};
  const auto count = static_cast<std::size_t>(keys.number("count", 1));
  const auto group = std::make_shared<std::vector<Member>>(count);
  std::vector<Keys> members;
  for (std::size_t i = 0; i < count; ++i) {
    members.push_back(keys.with_variables(
        [group, i](const std::string& text) { return Expander(*group, i).expand(text); }));
    (*group)[i].name = members[i].text("name");
    (*group)[i].address = members[i].text("address", default_address(position + i));
  }
  if (count > 1 && keys.has("name") && (*group)[0].name == (*group)[1].name) {
    keys.refuse("name", fmt::format("must tell the {} copies apart, such as \"{}{{{{number}}}}\"",
                                    count, (*group)[0].name));
    return {members.front()};
  }
  return members;
}

}  // namespace keelson::programs
