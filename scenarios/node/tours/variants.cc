// Tested by tests/scenarios/node/tours/tours_test.cc.
#include "scenarios/node/tours/variants.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/base/text.h"
#include "core/http/json.h"
#include "core/http/xml.h"

namespace keelson::scenarios::tours {

namespace {

namespace json = boost::json;

constexpr const char* kOddWords[] = {
    "", "x", "0", "-1", "1.5", "1e200", "1000000", "99999999999999999999", "true", "*", "é", "%zz"};
constexpr const char* kOddTokens[] = {"(",  ")", ",", ".", "[",     "]",     "'",
                                      "\"", "=", "-", "+", "?",     ":x",    "#x",
                                      "/",  "7", "x", "é", " NOT ", " AND ", "size("};
constexpr const char* kOddJson[] = {"null", "true",  "0",  "-1",  "1.5",  "1000000", "1e30",
                                    "\"\"", "\"?\"", "[]", "[7]", "[{}]", "{}",      R"({"x":7})"};
constexpr std::size_t kLongSizes[] = {90, 300, 1100, 4200};

std::string varied(const std::string& text, sim::ChoiceStream& chance);

std::vector<std::string> tokens_of(std::string_view text) {
  constexpr std::string_view kMarks = " \r\n\"'(),/;<=>[]{}&*+?.:-";
  std::vector<std::string> tokens;
  while (!text.empty()) {
    // The last three marks may be inside a tour's name, and a placeholder begins with a colon.
    const std::size_t marks = kMarks.size() - (text.starts_with(kTourPrefix) ? 3 : 0);
    const std::size_t end = text.find_first_of(kMarks.substr(0, marks), text[0] == ':' ? 1 : 0);
    tokens.emplace_back(text.substr(0, std::max<std::size_t>(1, end)));
    text.remove_prefix(tokens.back().size());
  }
  return tokens;
}

std::string with_varied_token(const std::string& text, sim::ChoiceStream& chance) {
  std::vector<std::string> tokens = tokens_of(text);
  if (tokens.empty()) return "x";
  const std::size_t at = chance.choose(tokens.size());
  std::string& token = tokens[at];
  switch (token.starts_with(kTourPrefix) ? 0 : chance.choose(5)) {
    case 0:
      token += pick(chance, kOddTokens);
      break;
    case 1:
      token = pick(chance, kOddTokens);
      break;
    case 2:
      token = tokens[chance.choose(tokens.size())];
      break;
    case 3:
      token.clear();
      break;
    default:
      tokens.resize(at);
  }
  std::string joined;
  for (const std::string& each : tokens) joined += each;
  return joined;
}

void collect(json::value& value, std::vector<json::value*>& all) {
  all.push_back(&value);
  if (value.is_array()) {
    for (json::value& each : value.get_array()) collect(each, all);
  } else if (value.is_object()) {
    for (auto& each : value.get_object()) collect(each.value(), all);
  }
}

void vary_json(json::value& root, sim::ChoiceStream& chance) {
  std::vector<json::value*> all;
  collect(root, all);
  // An expression or a policy has more places for a mistake than a flag has.
  std::vector<std::uint32_t> weights;
  weights.reserve(all.size());
  for (const json::value* each : all) {
    const bool is_phrase = each->is_string() && each->get_string().find(' ') != json::string::npos;
    weights.push_back(is_phrase || each == &root ? 4 : 1);
  }
  json::value& value = *all[chance.choose_weighted(weights)];
  const bool keeps_type = !chance.chance(250'000);
  if (keeps_type && value.is_string()) {
    value = varied(std::string(value.get_string()), chance);
  } else if (auto* const list = value.if_array(); keeps_type && list != nullptr && !list->empty()) {
    const json::value first = list->front();
    list->resize(pick<std::size_t>(chance, {list->size() + 1, list->size() - 1, 26}), first);
  } else if (auto* const map = value.if_object(); keeps_type && map != nullptr && !map->empty()) {
    auto* const place = map->begin() + chance.choose(map->size());
    const json::key_value_pair member = *place;
    map->erase(place);
    if (chance.chance(300'000)) (*map)[varied(std::string(member.key()), chance)] = member.value();
  } else {
    value = *api::parse_json(pick(chance, kOddJson));
  }
}

// Writes the element, and changes the one at which `countdown` is zero.
std::string varied_xml(const api::XmlElement& element, std::int64_t& countdown,
                       sim::ChoiceStream& chance) {
  const bool is_chosen = countdown-- == 0;
  std::string content = element.text;
  for (const api::XmlElement& child : element.children)
    content += varied_xml(child, countdown, chance);
  const auto around = [&](const std::string& inner) {
    return "<" + element.name + ">" + inner + "</" + element.name + ">";
  };
  if (!is_chosen) return around(content);
  switch (chance.choose(6)) {
    case 0:
      return "";
    case 1:
      return around(content) + around(content);
    case 2:
      return "<Other>" + content + "</Other>";
    default:
      return around(element.children.empty() ? varied(content, chance) : "");
  }
}

std::string varied(const std::string& text, sim::ChoiceStream& chance) {
  const std::uint64_t kind = chance.choose_weighted({1, 8, 3, 6});
  if (kind == 0) return with_varied_token(text, chance);
  if (auto value = api::parse_json(text); value && value->is_structured()) {
    vary_json(*value, chance);
    return json::serialize(*value);
  }
  if (const auto root = api::parse_xml(text)) {
    auto countdown =
        static_cast<std::int64_t>(chance.choose((std::ranges::count(text, '<') + 1) / 2));
    return varied_xml(*root, countdown, chance);
  }
  if (kind == 1) return with_varied_token(text, chance);
  if (kind == 2) return text + std::string(pick(chance, kLongSizes), 'x');
  return text.starts_with(kTourPrefix) ? "" : pick(chance, kOddWords);
}

void vary_field(std::vector<HttpField>& fields, sim::ChoiceStream& chance) {
  const auto field = fields.begin() + static_cast<std::ptrdiff_t>(chance.choose(fields.size()));
  switch (chance.choose(10)) {
    case 0:
    case 1:
      fields.erase(field);
      break;
    case 2:
      fields.push_back(*field);
      break;
    case 3:
      field->name += "x";
      break;
    default:
      field->value = without_margins(varied(field->value, chance));
  }
}

}  // namespace

void vary(Request& request, sim::ChoiceStream& chance) {
  const auto weight = [](std::size_t size) {
    return static_cast<std::uint32_t>(std::min<std::size_t>(size, 3) * 10);
  };
  switch (
      chance.choose_weighted({weight(request.body.size() / 10), weight(request.parameters.size()),
                              weight(request.headers.size()), 1})) {
    case 0:
      request.body = varied(request.body, chance);
      break;
    case 1:
      vary_field(request.parameters, chance);
      break;
    case 2:
      vary_field(request.headers, chance);
      break;
    default:
      // Only a path with the tour's name is sure to remain the tour's own.
      if (request.path.find(kTourPrefix) == std::string::npos) break;
      request.path += pick<std::string>(chance, {"x", "_", "\xff", std::string(1100, 'x')});
  }
}

void vary(HttpRequest& request, sim::ChoiceStream& chance) {
  const std::size_t query = request.target.find('?');
  const std::uint64_t part = chance.choose(3);
  if (part == 1 && !request.body.empty()) {
    request.body = with_varied_token(request.body, chance);
  } else if (part == 2 && query != std::string::npos) {
    request.target = request.target.substr(0, query + 1) +
                     with_varied_token(request.target.substr(query + 1), chance);
  } else {
    vary_field(request.headers, chance);
  }
}

}  // namespace keelson::scenarios::tours
