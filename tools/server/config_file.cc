// Tested by tests/tools/server/settings_test.cc.
#include "tools/server/config_file.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/text.h"
#include "core/base/toml.h"
#include "tools/server/file_flag.h"

namespace keelson::server {

namespace {

using Arguments = std::vector<std::string>;

Error must_be(const char* expected) {
  return {ErrorCode::invalid_argument, expected};
}

Result<Arguments> arguments_of_list(const cli::Flag& flag, const toml::array& list) {
  // A flag such as --peers takes its whole list as one value, which its help shows as "ITEM,...".
  if (!flag.is_list && !flag.value_name.ends_with(",...")) return must_be("one value, not a list");
  Arguments items;
  for (const toml::node& item : list) {
    if (!item.is_string()) return must_be("a list of strings");
    items.push_back(**item.as_string());
  }
  if (items.empty()) return items;
  return Arguments{flag.name, fmt::format("{}", fmt::join(items, ","))};
}

// The message of an error says what the value must be.
Result<Arguments> arguments_of_value(const cli::Flag& flag, const toml::node& value) {
  const auto boolean = value.value_exact<bool>();
  if (boolean && !*boolean) return Arguments{};  // This also turns off a listener or a file.
  if (flag.value_name.empty()) {
    if (!boolean) return must_be("true or false, without quotes");
    return Arguments{flag.name};
  }
  if (const auto* list = value.as_array()) return arguments_of_list(flag, *list);
  if (const auto* text = value.as_string()) return Arguments{flag.name, **text};
  if (const auto* number = value.as_integer()) {
    return Arguments{flag.name, std::to_string(**number)};
  }
  return must_be("a string or a whole number");
}

std::string hint_for_key(std::string_view key, const std::vector<cli::Flag>& flags) {
  std::vector<std::string> keys;
  for (const cli::Flag& flag : flags) keys.push_back(flag.name.substr(2));
  const std::string meant = nearest(key, keys);
  if (meant.empty()) return "the keys are the flags of `keelson serve --help`";
  return fmt::format("did you mean '{}'?", meant);
}

}  // namespace

Result<Settings> read_config_file(const std::string& path, const std::vector<cli::Flag>& flags) {
  const auto place = [&path](const toml::source_region& source) {
    return fmt::format("{}, line {}", path, source.begin.line);
  };
  const auto wrong_at = [&place](const toml::source_region& source, std::string_view what) {
    return Error{ErrorCode::invalid_argument, fmt::format("--config: {}: {}", place(source), what)};
  };
  TRY(const std::string text, read_text_file({path, "--config"}));
  const toml::parse_result parsed = toml::parse(text);
  if (!parsed) return wrong_at(parsed.error().source(), parsed.error().description());
  Settings settings;
  for (const auto& [key, value] : parsed.table()) {
    if (key == "config") return wrong_at(key.source(), "including another file is not supported");
    const auto flag = std::ranges::find(flags, "--" + std::string(key.str()), &cli::Flag::name);
    if (flag == flags.end()) {
      return wrong_at(key.source(),
                      fmt::format("unknown key '{}'; {}", key.str(), hint_for_key(key, flags)));
    }
    auto arguments = arguments_of_value(*flag, value);
    if (!arguments) {
      return wrong_at(key.source(),
                      fmt::format("'{}' must be {}", key.str(), arguments.error().message));
    }
    settings[flag->name] = {.origin = place(key.source()), .arguments = *std::move(arguments)};
  }
  return settings;
}

}  // namespace keelson::server
