// Tested by tests/scenarios/compose/test_containers.py and test_failures.py.
#include "scenarios/programs/readers/compose/description.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "core/base/text.h"
#include "scenarios/base/verdict/recorder.h"
#include "scenarios/programs/readers/compose/emulators.h"
#include "scenarios/programs/readers/compose/translation.h"
#include "scenarios/programs/readers/compose/values.h"
#include "scenarios/programs/readers/compose/volumes.h"
#include "scenarios/programs/readers/toml/storm_keys.h"
#include "scenarios/programs/readers/toml/system_file.h"

namespace keelson::compose {

namespace {

bool is_list_of_maps(const Node& node) {
  return node.is_list() && !node.items.empty() && std::ranges::all_of(node.items, &Node::is_map);
}

std::string inline_value(const Node& node) {
  if (node.kind == Node::Kind::number || node.kind == Node::Kind::flag) return node.text;
  if (!node.is_list() && !node.is_map()) return quoted_string(node.text);
  std::string text;
  for (const Node& item : node.items) {
    if (!text.empty()) text += ", ";
    if (node.is_map()) text += quoted_string(item.key) + " = ";
    text += inline_value(item);
  }
  return node.is_map() ? "{" + text + "}" : "[" + text + "]";
}

// The section as TOML. Only TOML's parser can give lines to a table's keys, so this is a text, and
// it knows the node that each of its lines came from.
class TomlText {
 public:
  void add_table(const Node& map, const std::string& prefix) {
    for (const Node& item : map.items) {
      if (item.is_null() || item.is_map() || is_list_of_maps(item)) continue;
      add_line(item, fmt::format("{} = {}", quoted_string(item.key), inline_value(item)));
    }
    for (const Node& item : map.items) {
      const std::string name = prefix + quoted_string(item.key);
      if (item.is_map()) {
        add_line(item, fmt::format("[{}]", name));
        add_table(item, name + ".");
      }
      if (!is_list_of_maps(item)) continue;
      for (const Node& entry : item.items) {
        add_line(entry, fmt::format("[[{}]]", name));
        add_table(entry, name + ".");
      }
    }
  }

  const std::string& text() const { return text_; }
  const Node& origin(std::size_t line, const Node& otherwise) const {
    return line >= 1 && line <= origins_.size() ? *origins_[line - 1] : otherwise;
  }

 private:
  void add_line(const Node& origin, const std::string& line) {
    text_ += line + "\n";
    origins_.push_back(&origin);
  }

  std::string text_;
  std::vector<const Node*> origins_;
};

}  // namespace

Result<std::filesystem::path> cache_folder(const Variables& environment) {
  constexpr std::pair<const char*, const char*> kPlaces[] = {
      {"KEELSON_CACHE", ""}, {"XDG_CACHE_HOME", "keelson"}, {"HOME", ".cache/keelson"}};
  for (const auto& [variable, below] : kPlaces) {
    const std::string folder = value_or_empty(environment, variable);
    std::error_code ignored;
    if (!folder.empty()) return std::filesystem::absolute(folder, ignored) / below;
  }
  return images::invalid("set KEELSON_CACHE to a folder in which images can be unpacked");
}

namespace {

Result<images::ImageStore> image_store(const Project& project, const Variables& environment) {
  TRY(const images::Path cache, cache_folder(environment));
  images::ImageStore::Settings settings{.cache = cache, .project = project.folder};
  settings.folder = value_or_empty(environment, "KEELSON_IMAGES");
  settings.recalls_images = settings.folder.empty();
  const images::Path beside = project.folder / "images";
  if (settings.folder.empty() && images::is_folder(beside)) settings.folder = beside;
  return images::ImageStore(std::move(settings));
}

// Containers have their programs in their images. Other machines take them from this computer.
void add_program(const programs::Host& host, const std::string& path, InputDigests& digests) {
  if (host.program.container || path.empty()) return;
  if (const auto given = host.program.files.find(path); given != host.program.files.end()) {
    digests[fmt::format("program {} of {}", path, host.name)] =
        images::digest_of_bytes(given->second);
    return;
  }
  const std::string name = "program " + path;
  if (digests.contains(name)) return;
  Result<std::string> digest = images::digest_of_file(host.program.root + path);
  if (!digest) digest = images::digest_of_file(path);
  if (digest) digests[name] = *digest;  // Otherwise the machine's `prepare` makes it.
}

void add_host(const programs::Host& host, InputDigests& digests) {
  add_program(host, host.program.path, digests);
  if (!host.prepare.empty()) add_program(host, host.prepare.front(), digests);
  for (const packaged::Program& command : host.commands) add_program(host, command.path, digests);
  if (!host.program.files.empty()) {
    digests["files of " + host.name] =
        images::digest_of_bytes(fmt::format("{}", host.program.files));
  }
  for (const programs::Service& service : host.services) {
    const packaged::Program& program = service.program;
    add_program(host, program.path, digests);
    if (service.check) add_program(host, service.check->command.path, digests);
    if (service.upgrade) add_program(host, service.upgrade->path, digests);
    if (!program.container) continue;
    // The caller's variables and the folder's name can change these, although no file changes.
    digests["settings of " + host.name] = images::digest_of_bytes(
        fmt::format("{} {} {} {} {} {}", host.address, host.aliases, program.path,
                    program.arguments, program.environment, program.user));
  }
}

InputDigests digests_of(const Translation& read, const images::Path& folder) {
  InputDigests digests;
  for (const auto& [name, digest] : read.image_digests) digests["image " + name] = digest;
  for (const auto& [path, tree] : read.bind_sources) {
    const std::string relative = images::Path(path).lexically_relative(folder);
    digests["mount " + (relative.starts_with("..") ? path : relative)] = digest_of_tree(tree);
  }
  for (const programs::Host& host : read.system.machines) add_host(host, digests);
  for (const programs::Client& client : read.system.clients) add_host(client.host, digests);
  if (const auto& aws = read.system.aws; aws && !aws->initialization.scripts.empty()) {
    digests["files of LocalStack"] =
        images::digest_of_bytes(fmt::format("{}", aws->initialization.files));
  }
  return digests;
}

Description describe(Translation read, const images::Path& folder) {
  programs::System system = read.system;
  return {std::move(system), [read = std::move(read), folder] { return digests_of(read, folder); }};
}

// Returns the list `replace` of a scenario file's [aws], with its place in that file.
Node emulators_named_in(const programs::Keys& keys, const std::string& path) {
  const programs::Keys aws = keys.one("aws");
  Node list{.kind = Node::Kind::list, .file = std::make_shared<const std::string>(path)};
  if (aws.has("replace")) list.line = aws.node("replace")->source().begin.line;
  for (const std::string& name : aws.texts("replace")) {
    list.items.emplace_back(list.make_text(name)).key = "replace";
  }
  return list;
}

using SharedRecorder = std::shared_ptr<scenarios::Recorder>;

// Unless the files are the whole description, the .toml file that names them sets the defaults.
Result<Translation> read_compose_files(const Words& files, const Variables& environment,
                                       const SharedRecorder& recorder, bool is_whole,
                                       Node emulators = {}) {
  TRY(Project project, read_project(files, environment, recorder->secrets));
  if (emulators.items.empty()) emulators = project.document["x-keelson"]["aws"]["replace"];
  TRY(const auto aws, replace_emulators(emulators, project));
  Translation read;
  // Many projects have only an emulator in their Compose file, and run their tests beside it.
  if (!aws || !project.document["services"].items.empty()) {
    TRY(images::ImageStore store, image_store(project, environment));
    TRY(read, translate(project, store));
    programs::allow_occasional_faults(read.system);
  }
  read.system.aws = aws;
  read.system.recorder = recorder;
  if (is_whole || !project.document["x-keelson"].is_null()) {
    TRY(apply_own_section(project, read.system));
  }
  return read;
}

Result<Translation> read_toml_file(const std::string& path, const Variables& environment,
                                   const SharedRecorder& recorder) {
  TRY(const toml::table whole, programs::read_toml(path));
  if (!whole.contains("compose")) {
    TRY(programs::System system, programs::read_system(path));
    return Translation{std::move(system)};
  }
  programs::Complaints complaints(path);
  const programs::Keys keys(whole, programs::top_level_keys(), complaints);
  Words files = keys.text_or_texts("compose");
  if (files.empty()) keys.refuse("compose", "must name a Compose file");
  for (std::string& file : files) {
    file = images::Path(path).parent_path() / file;
    if (!images::is_file(file)) keys.refuse("compose", "names a missing file: " + file);
  }
  const Node emulators = emulators_named_in(keys, path);
  if (complaints.first()) return *complaints.first();
  if (whole["compose"].is_string()) {
    TRY(files, with_override_files(files.front(), environment));
  }
  TRY(Translation read, read_compose_files(files, environment, recorder, false, emulators));
  programs::extend_system(keys, folder_of(path), read.system);
  if (complaints.first()) return *complaints.first();
  return read;
}

Result<Translation> read_any_file(const std::string& path, const Variables& environment,
                                  const SharedRecorder& recorder) {
  if (to_lower(path).ends_with(".toml")) return read_toml_file(path, environment, recorder);
  TRY(const Words files, with_override_files(path, environment));
  return read_compose_files(files, environment, recorder, true);
}

}  // namespace

Result<Description> read_description(const std::string& path, const Variables& environment) {
  const auto recorder = std::make_shared<scenarios::Recorder>();
  Result<Translation> read = read_any_file(path, environment, recorder);
  // An error may quote a value in which a variable was replaced.
  if (!read) return Error{read.error().code, recorder->secrets.masked(read.error().message)};
  return describe(*std::move(read), folder_of(path));
}

Result<void> apply_own_section(const Project& project, programs::System& system) {
  const Node& section = project.document["x-keelson"];
  if (!section.is_null() && !section.is_map()) return refusal(section, "must be a mapping");
  TomlText written;
  written.add_table(section, "");
  const toml::parse_result parsed = toml::parse(written.text());
  if (!parsed) {
    return written.origin(parsed.error().source().begin.line, section)
        .error(parsed.error().description());
  }
  programs::Complaints complaints(project.file);
  const programs::Keys keys(parsed.table(), "'x-keelson'", programs::system_keys(), complaints);
  if (keys.has("compose")) keys.refuse("compose", "belongs into a scenario file; use 'include'");
  programs::extend_system(keys, project.folder, system);
  if (!complaints.first()) return {};
  return written.origin(complaints.first_line(), section).error(complaints.first_text());
}

}  // namespace keelson::compose
