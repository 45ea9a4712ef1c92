// Tested by tests/scenarios/compose/test_reader.py.
#include "scenarios/programs/readers/compose/long_forms.h"

#include <fmt/format.h>

#include <utility>

#include "scenarios/programs/readers/compose/service_keys.h"
#include "scenarios/programs/readers/compose/values.h"

namespace keelson::compose {

namespace {

using Kind = Node::Kind;

Node list_of(const Node& place, const Words& words) {
  Node list = place.make(Kind::list);
  for (const std::string& word : words) list.items.push_back(place.make_text(word));
  return list;
}

Node map_with(const Node& value, std::string_view key) {
  Node map = value.make(Kind::map);
  map.set(key, value);
  return map;
}

Result<void> need_text(const Node& map, std::string_view key) {
  if (map[key].is_scalar() && !map[key].text.empty()) return {};
  return refusal(map, fmt::format("needs a '{}'", key));
}

Result<void> normalize_flag(Node& map, std::string_view key) {
  if (map[key].is_null()) return {};
  TRY(const bool value, as_flag(map[key]));
  map.set(key, map[key].make(Kind::flag, value ? "true" : "false"));
  return {};
}

Result<Node> long_text(const Node& node, const Folders&) {
  if (!node.is_scalar()) return refusal(node, "must be a string");
  return node.make_text(node.text);
}

Result<Node> long_texts(const Node& node, const Folders&) {
  if (node.is_scalar()) return list_of(node, {node.text});
  Node list = node.make(Kind::list);
  for (const Node& item : node.items) {
    if (node.is_map() || !item.is_scalar()) return refusal(node, "must be a list of strings");
    list.items.push_back(item.make_text(item.text));
  }
  return list;
}

Result<Node> long_command(const Node& node, const Folders& folders) {
  if (!node.is_scalar()) return long_texts(node, folders);
  TRY(const Words words, split_command(node));
  return list_of(node, words);
}

Result<Node> long_environment(const Node& node, const Folders&) {
  if (node.is_scalar()) return refusal(node, "must be a mapping, or a list of NAME=VALUE");
  Node map = node.make(Kind::map);
  for (const Node& item : node.items) {
    if (item.is_list() || item.is_map()) return refusal(item, "must have strings as values");
    if (node.is_map()) {
      map.set(item.key, item.is_null() ? item : item.make_text(item.text)).merging = item.merging;
      continue;
    }
    const std::size_t equals = item.text.find('=');
    if (item.text.empty() || equals == 0) continue;  // As ${DEBUG:+NAME=VALUE} may leave it.
    map.set(item.text.substr(0, equals), equals == std::string::npos
                                             ? item.make(Kind::null)
                                             : item.make_text(item.text.substr(equals + 1)));
  }
  return map;
}

// Turns a list of names into a mapping from these names to null.
Result<Node> map_by_name(const Node& node, std::string_view keys) {
  if (node.is_scalar()) return refusal(node, "must be a list of names, or a mapping");
  Node map = node.is_map() ? node : node.make(Kind::map);
  for (const Node& item : node.items) {
    if (node.is_map()) {
      TRY(check_keys(item, keys));
    } else if (item.is_scalar()) {
      map.set(item.text, item.make(Kind::null));
    } else {
      return refusal(item, "must be a list of names, or a mapping");
    }
  }
  return map;
}

Result<Node> long_dependencies(const Node& node, const Folders&) {
  TRY(Node map, map_by_name(node, "condition required restart"));
  for (Node& item : map.items) {
    if (item["condition"].is_null()) item.set("condition", item.make_text("service_started"));
    if (item["required"].is_null()) item.set("required", item.make(Kind::flag, "true"));
    TRY(normalize_flag(item, "required"));
    const std::string& condition = item["condition"].text;
    if (condition != "service_started" && condition != "service_healthy" &&
        condition != "service_completed_successfully") {
      return refusal(item["condition"],
                     "must be service_started, service_healthy or service_completed_successfully");
    }
  }
  return map;
}

Result<Node> long_networks(const Node& node, const Folders& folders) {
  TRY(Node map, map_by_name(node,
                            "aliases ipv4_address ipv6_address link_local_ips mac_address priority "
                            "gw_priority driver_opts interface_name"));
  for (Node& item : map.items) {
    if (Node* const aliases = item.find("aliases")) {
      TRY(*aliases, long_texts(*aliases, folders));
    }
  }
  return map;
}

Result<Node> long_health_check(const Node& node, const Folders& folders) {
  TRY(check_keys(node, "test interval timeout retries start_period start_interval disable"));
  Node check = node;
  TRY(normalize_flag(check, "disable"));
  Node* const test = check.find("test");
  if (test == nullptr || test->is_null()) return check;
  if (test->is_scalar()) *test = list_of(*test, {"CMD-SHELL", test->text});
  TRY(*test, long_texts(*test, folders));
  const Words words = texts_of(*test);
  if (words.empty() || words[0] == "NONE") return check;
  if (words.size() > 1 && (words[0] == "CMD" || words[0] == "CMD-SHELL")) return check;
  return refusal(*test, "must be NONE, or CMD or CMD-SHELL and a command");
}

Result<Node> long_extra_hosts(const Node& node, const Folders& folders) {
  Node list = node.make(Kind::list);
  if (node.is_scalar()) return refusal(node, "must be a mapping, or a list of NAME=ADDRESS");
  for (const Node& item : node.items) {
    TRY(const Node texts, long_texts(item, folders));
    for (std::string text : texts_of(texts)) {
      if (node.is_map()) text.insert(0, item.key + "=");
      const std::size_t end = text.find(text.contains('=') ? '=' : ':');
      if (end == text.npos) return refusal(item, "must have the form NAME=ADDRESS");
      text[end] = '=';
      std::erase_if(text, [](char letter) { return letter == '[' || letter == ']'; });
      list.items.push_back(item.make_text(text));
    }
  }
  return list;
}

// "[SOURCE:]TARGET[:OPTIONS]"
Result<Node> parse_short_volume(const Node& item) {
  const Words parts = split_at(item.text, ':');
  if (parts.size() > 3 || parts[0].empty() || parts.back().empty()) {
    return refusal(item, fmt::format("has '{}', which is not SOURCE:TARGET[:OPTIONS]", item.text));
  }
  const bool is_bind = parts.size() > 1 && parts[0].find_first_of("./~") == 0;
  Node volume = map_with(item.make_text(is_bind ? "bind" : "volume"), "type");
  if (parts.size() > 1) volume.set("source", item.make_text(parts[0]));
  volume.set("target", item.make_text(parts[parts.size() > 1 ? 1 : 0]));
  const Node yes = item.make(Kind::flag, "true");
  for (const std::string& option : split_at(parts.size() > 2 ? parts[2] : "", ',')) {
    if (option == "ro") volume.set("read_only", yes);
    if (option == "nocopy") volume.set("volume", map_with(yes, "nocopy"));
  }
  return volume;
}

Result<Node> long_volume(const Node& item, const Folders& folders) {
  TRY(Node volume, item.is_scalar() ? parse_short_volume(item) : item);
  TRY(check_keys(volume, "type source target read_only consistency bind volume tmpfs image"));
  TRY(need_text(volume, "type"));
  TRY(need_text(volume, "target"));
  TRY(normalize_flag(volume, "read_only"));
  std::string& target = volume.find("target")->text;
  target = images::Path(target).lexically_normal();
  if (target.size() > 1 && target.ends_with('/')) target.pop_back();
  if (volume["type"].text == "bind") {
    TRY(need_text(volume, "source"));
    volume.find("source")->text = folders.absolute(volume["source"].text);
  }
  return volume;
}

Result<Node> long_env_file(const Node& item, const Folders& folders) {
  Node file = item.is_scalar() ? map_with(item, "path") : item;
  TRY(check_keys(file, "path required format"));
  TRY(need_text(file, "path"));
  TRY(normalize_flag(file, "required"));
  file.find("path")->text = folders.absolute(file["path"].text);
  return file;
}

// A secret or a config.
Result<Node> long_provided_file(const Node& item, const Folders&) {
  Node file = item.is_scalar() ? map_with(item, "source") : item;
  TRY(check_keys(file, "source target uid gid mode"));
  TRY(need_text(file, "source"));
  std::string target = file[file["target"].text.empty() ? "source" : "target"].text;
  if (!target.starts_with('/')) target.insert(0, item.key == "secrets" ? "/run/secrets/" : "/");
  file.set("target", item.make_text(target));
  return file;
}

Result<Node> long_hook(const Node& item, const Folders& folders) {
  TRY(check_keys(item, "command user privileged working_dir environment"));
  Node hook = item;
  if (Node* const command = hook.find("command"); command != nullptr && !command->is_null()) {
    TRY(*command, long_command(*command, folders));
  }
  if (hook["command"].items.empty()) return refusal(item, "needs a 'command'");
  if (Node* const variables = hook.find("environment")) {
    TRY(*variables, long_environment(*variables, folders));
  }
  TRY(normalize_flag(hook, "privileged"));
  return hook;
}

Result<Node> long_flag(const Node& node, const Folders&) {
  TRY(const bool value, as_flag(node));
  return node.make(Kind::flag, value ? "true" : "false");
}

using Rewrite = Result<Node> (*)(const Node& node, const Folders& folders);

template <Rewrite kRewriteItem>
Result<Node> each_item(const Node& node, const Folders& folders) {
  if (node.is_map()) return refusal(node, "must be a list");
  Node list = node.make(Kind::list);
  for (const Node& item : node.is_list() ? node.items : std::vector{node}) {
    TRY(list.items.emplace_back(), kRewriteItem(item, folders));
  }
  return list;
}

constexpr std::pair<std::string_view, Rewrite> kRewrites[] = {
    {"cap_add", long_texts},
    {"cap_drop", long_texts},
    {"command", long_command},
    {"configs", each_item<long_provided_file>},
    {"container_name", long_text},
    {"depends_on", long_dependencies},
    {"dns", long_texts},
    {"dns_opt", long_texts},
    {"dns_search", long_texts},
    {"domainname", long_text},
    {"entrypoint", long_command},
    {"env_file", each_item<long_env_file>},
    {"environment", long_environment},
    {"extra_hosts", long_extra_hosts},
    {"group_add", long_texts},
    {"healthcheck", long_health_check},
    {"hostname", long_text},
    {"image", long_text},
    {"init", long_flag},
    {"links", long_texts},
    {"network_mode", long_text},
    {"networks", long_networks},
    {"post_start", each_item<long_hook>},
    {"pre_stop", each_item<long_hook>},
    {"privileged", long_flag},
    {"profiles", long_texts},
    {"read_only", long_flag},
    {"restart", long_text},
    {"secrets", each_item<long_provided_file>},
    {"security_opt", long_texts},
    {"sysctls", long_environment},
    {"tmpfs", long_texts},
    {"user", long_text},
    {"volumes", each_item<long_volume>},
    {"volumes_from", long_texts},
    {"working_dir", long_text},
};

}  // namespace

std::string Folders::absolute(const std::string& path) const {
  const bool is_at_home = path == "~" || path.starts_with("~/");
  std::string whole = (is_at_home ? home / ("." + path.substr(1)) : base / path).lexically_normal();
  if (whole.size() > 1 && whole.ends_with('/')) whole.pop_back();
  return whole;
}

Result<void> to_long_forms(Node& service, const Folders& folders) {
  TRY(check_keys(service, service_keys()));
  for (const auto& [key, rewrite] : kRewrites) {
    const Node* const value = service.find(key);
    if (value == nullptr || value->is_null()) continue;
    TRY(Node rewritten, rewrite(*value, folders));
    rewritten.merging = value->merging;
    service.set(key, std::move(rewritten));
  }
  return {};
}

}  // namespace keelson::compose
