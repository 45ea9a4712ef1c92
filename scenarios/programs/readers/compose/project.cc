// Tested by tests/scenarios/compose/test_reader.py.
#include "scenarios/programs/readers/compose/project.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "core/base/text.h"
#include "scenarios/programs/readers/compose/long_forms.h"
#include "scenarios/programs/readers/compose/values.h"

namespace keelson::compose {

namespace {

using images::Path;

using scenarios::Secrets;

constexpr std::size_t kMaxServices = 1000;
constexpr const char* kSections[] = {"services", "networks", "volumes", "secrets", "configs"};
constexpr std::string_view kStandardNames[] = {"compose.yaml", "compose.yml", "docker-compose.yml",
                                               "docker-compose.yaml"};
// Compose takes the first that exists.
constexpr std::string_view kOverrideNames[] = {"compose.override.yml", "compose.override.yaml",
                                               "docker-compose.override.yml",
                                               "docker-compose.override.yaml"};

// Adds the variables of `files`, or else of the folder's .env. Those that are set already stay.
Result<Variables> with_env_files(Variables variables, const Path& folder, Words files,
                                 Secrets& secrets) {
  if (files.empty() && images::is_file(folder / ".env")) files.push_back(folder / ".env");
  Variables all = variables;
  for (const std::string& file : files) {
    TRY(const Variables more, read_env_file(file, variables, false, all, secrets));
    for (const auto& [name, value] : more) {
      if (!variables.contains(name)) all[name] = value;
    }
  }
  return all;
}

// Like --env-file, COMPOSE_ENV_FILES has paths from the caller's folder.
Result<Variables> project_variables(const Variables& environment, const Path& folder,
                                    Secrets& secrets) {
  Words files = split_at(value_or_empty(environment, "COMPOSE_ENV_FILES"), ',');
  std::erase(files, "");
  const Words yes = {"1", "t", "T", "true", "True", "TRUE"};
  const std::string disables = value_or_empty(environment, "COMPOSE_DISABLE_ENV_FILE");
  if (files.empty() && std::ranges::count(yes, disables) > 0) return environment;
  return with_env_files(environment, folder, std::move(files), secrets);
}

Words one_or_more(const Node& node) {
  return node.is_scalar() ? Words{node.text} : texts_of(node);
}

// A file has a base directory for its paths, and its own variables.
struct FileContext {
  Folders folders;
  Variables variables;
  Secrets& secrets;
};

// In a list, a name without a value takes it from the variables of its own file.
void inherit_listed_variables(Node& service, const FileContext& context) {
  Node* const environment = service.find("environment");
  if (environment == nullptr || !environment->is_list()) return;
  for (Node& item : environment->items) {
    if (item.text.contains('=')) continue;
    const std::string* const value = take_variable(item.text, context.variables, context.secrets);
    if (value != nullptr) item.text += "=" + *value;
  }
}

Result<void> normalize_sections(Node& document, const FileContext& context) {
  const Folders& folders = context.folders;
  TRY(check_keys(document,
                 "version name include services networks volumes secrets configs models"));
  for (const char* const name : kSections) {
    Node* const section = document.find(name);
    if (section == nullptr || section->is_null()) continue;
    if (!section->is_map()) return refusal(*section, "must be a mapping");
    if (section->items.size() > kMaxServices)
      return refusal(*section, "has more than 1000 entries");
    for (Node& entry : section->items) {
      if (!entry.is_null() && !entry.is_map()) return refusal(entry, "must be a mapping");
      if (section->key == "services") {
        inherit_listed_variables(entry, context);
        TRY(to_long_forms(entry, folders));
      } else if (Node* const file = entry.find("file")) {
        file->text = folders.absolute(file->text);
      }
    }
  }
  return {};
}

class Loader {
 public:
  // Reads and merges the files of one project, with all that they extend and include.
  Result<Node> load(const Words& files, const FileContext& context) {
    Node whole;
    for (const std::string& file : files) {
      TRY(Node document, read_document(file, context));
      if (document.is_null() && whole.is_null()) return images::invalid(file + " is empty");
      const Node includes = document["include"];
      document.erase("include");
      Node included;
      for (const Node& include : includes.items) TRY(add_included(include, context, included));
      TRY(resolve_all_extends(document, included["services"], context));
      note_secret_values(document, context);
      if (!included.is_null()) merge(whole, included);
      merge(whole, document);
      drop_resets(whole);
    }
    return whole;
  }

  const Variables& secret_values() const { return secret_values_; }

 private:
  void note_secret_values(const Node& document, const FileContext& context) {
    for (const char* const section : {"secrets", "configs"}) {
      for (const Node& entry : document[section].items) {
        const std::string* const value =
            take_variable(entry["environment"].text, context.variables, context.secrets);
        if (value != nullptr) secret_values_[fmt::format("{}/{}", section, entry.key)] = *value;
      }
    }
  }

  // Counts the steps through `extends` and `include`, which may form a loop.
  Result<void> take_step(const Node& place, std::size_t depth) {
    if (depth < 32 && ++steps_ < 5000) return {};
    return refusal(place, "leads back to itself, or through too many files");
  }

  static Result<Node> read_document(const std::string& file, const FileContext& context) {
    TRY(const std::string text, read_text_file(file));
    TRY(std::vector<Node> documents, parse_yaml(text, file));
    Node whole;
    for (Node& document : documents) {
      if (document.is_null()) continue;
      if (!document.is_map()) return document.error("a Compose file must be a mapping");
      TRY(interpolate(document, context.variables, context.secrets));
      TRY(normalize_sections(document, context));
      merge(whole, document);
    }
    return whole;
  }

  Result<void> resolve_all_extends(Node& document, const Node& included,
                                   const FileContext& context) {
    Node* const services = document.find("services");
    if (services == nullptr) return {};
    Node candidates = included;
    merge(candidates, *services);
    for (Node& service : services->items) {
      TRY(service, extended(service, candidates, context, 0));
    }
    return {};
  }

  Result<Node> extended(Node service, const Node& services, const FileContext& context,
                        std::size_t depth) {
    const Node extends = service["extends"];
    if (extends.is_null()) return service;
    TRY(take_step(extends, depth));
    if (!extends.is_scalar()) TRY(check_keys(extends, "file service"));
    service.erase("extends");
    FileContext other_context = context;
    Node other;
    if (extends["file"].is_scalar()) {
      const std::string file = context.folders.absolute(extends["file"].text);
      if (!images::is_file(file)) return refusal(extends["file"], "was not found: " + file);
      other_context.folders.base = folder_of(file);
      TRY(other, read_document(file, other_context));
    }
    const Node& candidates = other.is_null() ? services : other["services"];
    const std::string& name = extends.is_scalar() ? extends.text : extends["service"].text;
    const Node* const found = candidates.find(name);
    if (found == nullptr)
      return refusal(extends, fmt::format("names the unknown service '{}'", name));
    TRY(Node base, extended(*found, candidates, other_context, depth + 1));
    merge(base, service);
    base.key = service.key;
    base.file = service.file;
    base.line = service.line;
    return base;
  }

  Result<void> add_included(const Node& include, const FileContext& context, Node& whole) {
    TRY(take_step(include, include_depth_));
    if (!include.is_scalar()) TRY(check_keys(include, "path env_file project_directory"));
    Words files = one_or_more(include.is_scalar() ? include : include["path"]);
    Words env_files = one_or_more(include["env_file"]);
    if (files.empty()) return refusal(include, "needs a 'path'");
    for (Words* const paths : {&files, &env_files}) {
      for (std::string& path : *paths) {
        path = context.folders.absolute(path);
        if (!images::is_file(path)) return refusal(include, "names a missing file: " + path);
      }
    }
    const Node& directory = include["project_directory"];
    const Path base = directory.is_scalar() ? Path(context.folders.absolute(directory.text))
                                            : folder_of(files[0]);
    TRY(const Variables variables,
        with_env_files(context.variables, base, env_files, context.secrets));
    ++include_depth_;
    TRY(const Node included,
        load(files, {{base, context.folders.home}, variables, context.secrets}));
    --include_depth_;
    Node sections = included.make(Node::Kind::map);
    for (const char* const name : kSections) {
      if (included[name].is_map()) sections.set(name, included[name]);
    }
    merge(whole, sections);
    return {};
  }

  std::size_t steps_ = 0;
  std::size_t include_depth_ = 0;
  Variables secret_values_;
};

// The name is a variable for the rest of the files, so it is read before them.
Result<std::string> project_name(const Words& files, const Variables& variables, Secrets& secrets) {
  std::string name = folder_of(files[0]).filename();
  for (const std::string& file : files) {
    TRY(const std::string text, read_text_file(file));
    TRY(const std::vector<Node> documents, parse_yaml(text, file));
    for (const Node& document : documents) {
      Node given = document["name"];
      TRY(interpolate(given, variables, secrets));
      if (!given.text.empty()) name = given.text;
    }
  }
  const std::string forced = value_or_empty(variables, "COMPOSE_PROJECT_NAME");
  std::string plain;
  for (const char given : forced.empty() ? name : forced) {
    const auto letter = static_cast<unsigned char>(given);
    const bool fits =
        std::isalnum(letter) != 0 || (!plain.empty() && (given == '-' || given == '_'));
    if (fits) plain += to_lower_letter(given);
  }
  return plain.empty() ? "default" : plain;
}

void drop_inactive(Node& services, const Variables& variables) {
  Words active;
  for (const std::string& word : split_at(value_or_empty(variables, "COMPOSE_PROFILES"), ',')) {
    active.emplace_back(without_margins(word));
  }
  std::erase_if(services.items, [&](const Node& service) {
    const Words profiles = texts_of(service["profiles"]);
    return !profiles.empty() && std::ranges::count(active, "*") == 0 &&
           std::ranges::find_first_of(profiles, active) == profiles.end();
  });
}

Result<void> resolve_environment(Node& service, const Variables& variables, Secrets& secrets) {
  Node environment = service.make(Node::Kind::map);
  Variables known = variables;
  for (const Node& item : service["environment"].items) {
    if (!item.is_null()) known.emplace(item.key, item.text);
  }
  Variables earlier;
  if (!service["env_file"].items.empty()) secrets.note_file_of_variables();
  for (const Node& file : service["env_file"].items) {
    const std::string& path = file["path"].text;
    if (!images::is_file(path)) {
      if (file["required"].text == "false" || path == "/dev/null") continue;
      return refusal(file, "names a missing file: " + path);
    }
    TRY(const Variables read,
        read_env_file(path, known, file["format"].text == "raw", earlier, secrets));
    for (const auto& [name, value] : read) {
      environment.set(name, file.make_text(value));
      earlier[name] = value;
      (void)take_variable(name, read, secrets);  // CI often writes its secrets to such a file.
    }
  }
  for (const Node& item : service["environment"].items) {
    const std::string* const inherited =
        item.is_null() ? take_variable(item.key, variables, secrets) : nullptr;
    environment.set(item.key, inherited != nullptr ? item.make_text(*inherited) : item);
  }
  service.erase("env_file");
  if (!environment.items.empty()) service.set("environment", std::move(environment));
  return {};
}

// `links` and `volumes_from` also say what must start first.
void add_implied(Node& service) {
  Node dependencies = service["depends_on"];
  for (const char* const key : {"links", "volumes_from"}) {
    for (const Node& item : service[key].items) {
      const std::string name = split_at(item.text, ':')[0];
      if (dependencies.find(name) != nullptr || name == "container") continue;
      Node& dependency = dependencies.set(name, item.make(Node::Kind::map));
      dependency.set("condition", item.make_text("service_started"));
      dependency.set("required", item.make(Node::Kind::flag, "true"));
    }
  }
  if (!dependencies.is_null()) service.set("depends_on", std::move(dependencies));
  if (service["networks"].items.empty() && service["network_mode"].text.empty()) {
    service.set("networks", service.make(Node::Kind::map)).set("default", {});
  }
}

Result<void> check_references(const Node& service, const Node& document) {
  const auto check = [&](const Node& place, const std::string& name, const char* section) {
    if (document[section].find(name) != nullptr) return Result<void>();
    return Result<void>(place.error(
        fmt::format("'{}' uses '{}', which is not among the {}", service.key, name, section)));
  };
  if (service["image"].text.empty() && service["build"].is_null()) {
    return refusal(service, "needs an 'image' or a 'build'");
  }
  if (!service["network_mode"].text.empty() && !service["networks"].items.empty()) {
    return refusal(service["network_mode"], "and 'networks' exclude each other");
  }
  for (const Node& other : service["depends_on"].items) {
    if (other["required"].text == "true") TRY(check(other, other.key, "services"));
  }
  for (const Node& network : service["networks"].items) {
    if (network.key != "default") TRY(check(network, network.key, "networks"));
  }
  for (const char* const section : {"volumes", "secrets", "configs"}) {
    for (const Node& item : service[section].items) {
      const bool is_named = item["type"].is_null() || item["type"].text == "volume";
      if (is_named && !item["source"].text.empty()) TRY(check(item, item["source"].text, section));
    }
  }
  return {};
}

// Returns what makes two items of a list the same. Empty: they never are.
const std::string& identity_of(const Node& item) {
  return item.is_map() ? item["target"].text : item.text;
}

void join_lists(Node& base, const Node& later) {
  for (const Node& item : later.items) {
    const auto same = std::ranges::find(base.items, identity_of(item), identity_of);
    if (same != base.items.end() && !identity_of(item).empty()) {
      *same = item;
    } else {
      base.items.push_back(item);
    }
  }
}

}  // namespace

Path folder_of(const Path& file) {
  std::error_code ignored;
  return std::filesystem::absolute(file, ignored).lexically_normal().parent_path();
}

Result<Words> with_override_files(const std::string& file, const Variables& environment) {
  const Path beside = Path(file).parent_path();
  Secrets unused;  // read_project() reads the variables again.
  TRY(const Variables variables, project_variables(environment, folder_of(file), unused));
  if (const std::string listed = value_or_empty(variables, "COMPOSE_FILE"); !listed.empty()) {
    const std::string separator = value_or_empty(variables, "COMPOSE_PATH_SEPARATOR") + ":";
    Words files = split_at(listed, separator[0]);
    for (std::string& each : files) each = beside / each;
    std::error_code ignored;
    if (!std::filesystem::equivalent(files[0], file, ignored)) files.resize(1);
    files[0] = file;
    return files;
  }
  if (std::ranges::count(kStandardNames, Path(file).filename().string()) == 0) return Words{file};
  for (const std::string_view name : kOverrideNames) {
    if (images::is_file(beside / name)) return Words{file, beside / name};
  }
  return Words{file};
}

Result<Project> read_project(const Words& files, const Variables& environment, Secrets& secrets) {
  CHECK(!files.empty());
  const Path folder = folder_of(files[0]);
  TRY(Variables variables, project_variables(environment, folder, secrets));
  TRY(const std::string name, project_name(files, variables, secrets));
  variables["COMPOSE_PROJECT_NAME"] = name;
  const Folders folders{folder, value_or_empty(variables, "HOME")};
  Loader loader;
  TRY(Node document, loader.load(files, {folders, variables, secrets}));
  document.set("name", document.make_text(name));
  document.erase("version");
  Node* const services = document.find("services");
  if (services != nullptr) drop_inactive(*services, variables);
  if (services == nullptr || services->items.empty()) {
    return document.error("the file has no 'services', or none in an active profile");
  }
  for (Node& service : services->items) {
    TRY(resolve_environment(service, variables, secrets));
    add_implied(service);
    TRY(check_references(service, document));
  }
  return Project{std::move(document), files[0], folder, std::move(variables),
                 loader.secret_values()};
}

void merge(Node& base, const Node& later) {
  const bool merges = later.merging == Node::Merging::merge;
  const bool is_command =
      later.key == "command" || later.key == "entrypoint" || later.key == "test";
  if (merges && later.is_null() && !base.is_scalar() && !is_command) return;
  if (merges && base.is_list() && later.is_list() && !is_command) return join_lists(base, later);
  if (!merges || !base.is_map() || !later.is_map()) {
    base = later;
    return;
  }
  for (const Node& item : later.items) {
    if (Node* const present = base.find(item.key)) {
      merge(*present, item);
    } else {
      base.items.push_back(item);
    }
  }
}

void drop_resets(Node& tree) {
  std::erase_if(tree.items, [](const Node& item) { return item.merging == Node::Merging::reset; });
  for (Node& item : tree.items) drop_resets(item);
}

}  // namespace keelson::compose
