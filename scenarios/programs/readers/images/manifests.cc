// Tested by tests/scenarios/compose/test_images.py.
#include "scenarios/programs/readers/images/manifests.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cctype>
#include <utility>

#include "scenarios/programs/readers/images/layer.h"

namespace keelson::images {

namespace {

namespace json = boost::json;

// These take a missing or mistyped member for an empty one, as these files often have null.
const json::value& member(const json::value& object, std::string_view key) {
  static const json::value kNull;
  const json::value* const found =
      object.is_object() ? object.get_object().if_contains(key) : nullptr;
  return found != nullptr ? *found : kNull;
}

std::string text_of(const json::value& value) {
  return value.is_string() ? std::string(value.get_string()) : "";
}

const json::array& items_of(const json::value& value) {
  static const json::array kNone;
  return value.is_array() ? value.get_array() : kNone;
}

Words words_of(const json::value& value) {
  if (value.is_string()) return {text_of(value)};
  Words words;
  for (const json::value& item : items_of(value)) words.push_back(text_of(item));
  return words;
}

template <typename T>
std::optional<T> positive(const json::value& value) {
  if (!value.is_int64() || value.get_int64() <= 0) return std::nullopt;
  return static_cast<T>(value.get_int64());
}

Result<json::value> parse_json(const std::string& text, std::string_view name) {
  boost::system::error_code error;
  json::value value = json::parse(text, error);
  if (error) return invalid(fmt::format("{} is not valid JSON: {}", name, error.message()));
  return value;
}

Result<std::string> blob_member(const json::value& descriptor) {
  std::string digest = text_of(member(descriptor, "digest"));
  if (!is_digest(digest)) return invalid(fmt::format("'{}' is not a SHA-256 digest", digest));
  return "blobs/" + digest.replace(digest.find(':'), 1, "/");
}

Result<std::string> read_blob(const Bundle& bundle, const json::value& descriptor) {
  TRY(const std::string name, blob_member(descriptor));
  std::optional<std::string> text = bundle.json_member(name);
  if (!text) return invalid(fmt::format("{} is missing, or has more than 4 MiB", name));
  if (digest_of_bytes(*text) != text_of(member(descriptor, "digest"))) {
    return invalid(name + " is damaged: it does not match its digest");
  }
  return *std::move(text);
}

// Returns the manifest for x86-64, or else the first, whose configuration says what it is for.
const json::value& for_this_platform(const json::array& descriptors) {
  for (const json::value& descriptor : descriptors) {
    const json::value& platform = member(descriptor, "platform");
    if (text_of(member(platform, "architecture")) == "amd64" &&
        text_of(member(platform, "os")) == "linux") {
      return descriptor;
    }
  }
  return descriptors.front();
}

Result<void> follow_descriptor(const Bundle& bundle, const json::value& descriptor,
                               Manifest& manifest) {
  constexpr std::size_t kMaxNesting = 8;
  manifest.digests.push_back(text_of(member(descriptor, "digest")));
  if (manifest.digests.size() > kMaxNesting) return invalid("its indexes are nested too deeply");
  TRY(const std::string text, read_blob(bundle, descriptor));
  TRY(const json::value document, parse_json(text, "a manifest"));
  const json::array& nested = items_of(member(document, "manifests"));
  if (!nested.empty()) return follow_descriptor(bundle, for_this_platform(nested), manifest);
  TRY(manifest.config, read_blob(bundle, member(document, "config")));
  for (const json::value& layer : items_of(member(document, "layers"))) {
    TRY(manifest.layer_members.emplace_back(), blob_member(layer));
  }
  return {};
}

void add_name(Manifest& manifest, const std::string& name) {
  if (auto reference = Reference::parse(name)) manifest.names.push_back(*std::move(reference));
}

// Tools disagree on `ref.name`: it is a whole name, or a tag of the image that the bundle is named
// after.
void add_annotated_names(const Bundle& bundle, const json::value& descriptor, Manifest& manifest) {
  const json::value& annotations = member(descriptor, "annotations");
  const std::string whole = text_of(member(annotations, "io.containerd.image.name"));
  const std::string name = text_of(member(annotations, "org.opencontainers.image.ref.name"));
  add_name(manifest, whole.empty() ? name : whole);
  if (name.find_first_of(":/") != name.npos) return;
  add_name(manifest, name.empty() ? bundle.stem() : bundle.stem() + ":" + name);
}

// Keeps the images that can be read. The error is that of another one, if there is none.
Result<std::vector<Manifest>> read_layout(const Bundle& bundle, const std::string& index_text) {
  TRY(const json::value index, parse_json(index_text, "index.json"));
  std::vector<Manifest> manifests;
  std::optional<Error> error;
  for (const json::value& descriptor : items_of(member(index, "manifests"))) {
    Manifest manifest;
    add_annotated_names(bundle, descriptor, manifest);
    if (const Result<void> read = follow_descriptor(bundle, descriptor, manifest); !read) {
      error = read.error();
    } else {
      manifests.push_back(std::move(manifest));
    }
  }
  if (error && manifests.empty()) return *error;
  return manifests;
}

Result<std::vector<Manifest>> read_saved(const Bundle& bundle, const std::string& list_text) {
  TRY(const json::value list, parse_json(list_text, "manifest.json"));
  std::vector<Manifest> manifests;
  for (const json::value& saved : items_of(list)) {
    Manifest& manifest = manifests.emplace_back();
    for (const std::string& name : words_of(member(saved, "RepoTags"))) add_name(manifest, name);
    if (manifest.names.empty()) add_name(manifest, bundle.stem());
    const std::string name = text_of(member(saved, "Config"));
    std::optional<std::string> config = bundle.json_member(name);
    if (!config) return invalid(fmt::format("the configuration '{}' is missing", name));
    manifest.config = *std::move(config);
    manifest.layer_members = words_of(member(saved, "Layers"));
  }
  return manifests;
}

HealthSettings health_of(const json::value& check) {
  return {.test = words_of(member(check, "Test")),
          .interval = positive<Duration>(member(check, "Interval")),
          .timeout = positive<Duration>(member(check, "Timeout")),
          .start_period = positive<Duration>(member(check, "StartPeriod")),
          .retries = positive<std::uint32_t>(member(check, "Retries"))};
}

}  // namespace

Result<ImageConfig> parse_config(const std::string& text) {
  TRY(const json::value whole, parse_json(text, "its configuration"));
  const std::string system = text_of(member(whole, "os"));
  const std::string processor = text_of(member(whole, "architecture"));
  if ((!system.empty() && system != "linux") || (!processor.empty() && processor != "amd64")) {
    return invalid(
        fmt::format("it is for {}/{}; only linux/amd64 is supported", system, processor));
  }
  const json::value& settings = member(whole, "config");
  ImageConfig config;
  config.layers = words_of(member(member(whole, "rootfs"), "diff_ids"));
  if (!std::all_of(config.layers.begin(), config.layers.end(), is_digest)) {
    return invalid("its configuration has a layer without a SHA-256 digest");
  }
  config.entrypoint = words_of(member(settings, "Entrypoint"));
  config.command = words_of(member(settings, "Cmd"));
  config.shell = words_of(member(settings, "Shell"));
  if (const json::object* const volumes = member(settings, "Volumes").if_object()) {
    for (const auto& volume : *volumes) config.volumes.emplace_back(volume.key());
  }
  for (const std::string& variable : words_of(member(settings, "Env"))) {
    const std::size_t equals = variable.find('=');
    if (equals == variable.npos) continue;
    config.environment[variable.substr(0, equals)] = variable.substr(equals + 1);
  }
  config.user = text_of(member(settings, "User"));
  config.working_directory = text_of(member(settings, "WorkingDir"));
  config.stop_signal = text_of(member(settings, "StopSignal"));
  config.health = health_of(member(settings, "Healthcheck"));
  return config;
}

// Since version 25, `docker save` writes both formats. Only the layout has digests to pin by, and
// only the list has all the names.
Result<std::vector<Manifest>> read_manifests(const Bundle& bundle) {
  const std::optional<std::string> index = bundle.json_member("index.json");
  const std::optional<std::string> list = bundle.json_member("manifest.json");
  if (!list && !index) return invalid("it has neither index.json nor manifest.json");
  if (!list) return read_layout(bundle, *index);
  TRY(std::vector<Manifest> manifests, read_saved(bundle, *list));
  if (!index) return manifests;
  if (const auto more = read_layout(bundle, *index)) {
    manifests.insert(manifests.end(), more->begin(), more->end());
  }
  return manifests;
}

std::optional<Reference> Reference::parse(std::string_view text) {
  Reference reference;
  if (const std::size_t at = text.find('@'); at != text.npos) {
    reference.digest = text.substr(at + 1);
    if (!is_digest(reference.digest)) return std::nullopt;
    text = text.substr(0, at);
  }
  const auto is_allowed = [](unsigned char letter) {
    return std::isalnum(letter) != 0 || std::string_view("._-/:").contains(letter);
  };
  // The first letter matters: engines would take a dash for a flag.
  if (text.empty() || std::isalnum(static_cast<unsigned char>(text.front())) == 0 ||
      text.ends_with(':') || !std::all_of(text.begin(), text.end(), is_allowed)) {
    return std::nullopt;
  }
  const std::size_t colon = text.rfind(':');
  if (colon != text.npos && text.find('/', colon) == text.npos) {
    reference.tag = text.substr(colon + 1);
    text = text.substr(0, colon);
  } else if (reference.digest.empty()) {
    reference.tag = "latest";
  }
  for (const std::string_view prefix :
       {"localhost/", "index.docker.io/", "docker.io/", "library/"}) {
    if (text.starts_with(prefix)) text.remove_prefix(prefix.size());
  }
  reference.repository = text;
  return reference;
}

std::string Reference::file_stem() const {
  constexpr std::size_t kShortDigest = 19;  // "sha256:" and 12 digits.
  std::string stem = repository;
  if (!tag.empty()) stem += "_" + tag;
  if (!digest.empty()) stem += "_" + digest.substr(0, kShortDigest);
  std::replace_if(
      stem.begin(), stem.end(), [](char letter) { return letter == '/' || letter == ':'; }, '_');
  return stem;
}

}  // namespace keelson::images
