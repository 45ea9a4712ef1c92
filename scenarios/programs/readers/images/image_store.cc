// Tested by tests/scenarios/compose/test_images.py.
#include "scenarios/programs/readers/images/image_store.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/text.h"
#include "scenarios/programs/readers/images/layer.h"

namespace keelson::images {

namespace {

Error within(std::string_view place, const Error& error) {
  return invalid(fmt::format("{}: {}", place, error.message));
}

Result<std::vector<Path>> bundles_in(const Path& folder) {
  if (is_file(folder) || Bundle::is_one(folder)) return std::vector<Path>{folder};
  TRY(const Words names, list_folder(folder));
  std::vector<Path> paths;
  for (const std::string& name : names) {
    if (Bundle::is_one(folder / name)) paths.push_back(folder / name);
  }
  return paths;
}

// Returns how well the image fits the name; 0 is not at all. An archive of `docker save` may have
// lost the digest by which the image was pulled, so the tag has to do then.
int fitness(const Reference& wanted, const Bundle& bundle, const Manifest& manifest) {
  if (std::ranges::count(manifest.digests, wanted.digest) > 0) return 3;
  const auto is_wanted = [&](const Reference& name) { return name.has_name_of(wanted); };
  if (std::ranges::any_of(manifest.names, is_wanted)) return 2;
  return bundle.stem() == wanted.file_stem() ? 1 : 0;
}

bool has_all_layers(const Path& cache, const std::string& config) {
  const Result<ImageConfig> parsed = parse_config(config);
  const auto is_stored = [&](const std::string& layer) { return has_layer(cache, layer); };
  return parsed && std::ranges::all_of(parsed->layers, is_stored);
}

// A file in memory that collects what a program prints.
class Capture {
 public:
  Capture() { CHECK(descriptor_ >= 0); }
  ~Capture() { close(descriptor_); }
  Capture(const Capture&) = delete;
  Capture& operator=(const Capture&) = delete;

  int descriptor() const { return descriptor_; }
  std::string text() const {
    std::string bytes(2000, '\0');
    const ssize_t size = pread(descriptor_, bytes.data(), bytes.size(), 0);
    bytes.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
    return std::string(without_margins(bytes));
  }

 private:
  const int descriptor_ = memfd_create("output", MFD_CLOEXEC);
};

// Returns the beginning of its standard output. Errors: not_found, if it is not installed.
Result<std::string> run_tool(std::vector<std::string> words) {
  const Capture output, errors;
  posix_spawn_file_actions_t actions;
  CHECK(posix_spawn_file_actions_init(&actions) == 0);
  // A worker's standard input and output carry its jobs.
  CHECK(posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0) == 0);
  CHECK(posix_spawn_file_actions_adddup2(&actions, output.descriptor(), STDOUT_FILENO) == 0);
  CHECK(posix_spawn_file_actions_adddup2(&actions, errors.descriptor(), STDERR_FILENO) == 0);
  std::vector<char*> pointers(words.size() + 1, nullptr);
  for (std::size_t i = 0; i < words.size(); ++i) pointers[i] = words[i].data();
  pid_t id = 0;
  const int failed = posix_spawnp(&id, pointers[0], &actions, nullptr, pointers.data(), environ);
  posix_spawn_file_actions_destroy(&actions);
  if (failed != 0) return Error{ErrorCode::not_found, words[0] + " is not installed"};
  int status = -1;
  while (waitpid(id, &status, 0) < 0 && errno == EINTR) continue;
  if (status == 0) return output.text();
  return invalid(fmt::format("`{}` failed: {}", fmt::join(words, " "), errors.text()));
}

}  // namespace

Result<Image> ImageStore::find(const std::string& name, bool may_pull) {
  if (const auto known = found_.find(name); known != found_.end()) return known->second;
  const std::optional<Reference> reference = Reference::parse(name);
  if (!reference) return invalid("it is not a valid name of an image");
  TRY(const std::string text,
      remember(settings_.project + "\n" + name, fetch(name, *reference, may_pull)));
  TRY(ImageConfig config, parse_config(text));
  Image image{.digest = digest_of_bytes(text), .config = std::move(config), .files = {}};
  ImageBudget budget;
  for (const std::string& layer : image.config.layers) {
    TRY(apply_layer(settings_.cache, layer, image.files, budget));
  }
  return found_[name] = std::move(image);
}

Result<std::string> ImageStore::fetch(const std::string& name, const Reference& reference,
                                      bool may_pull) {
  TRY(list_bundles());
  if (const auto [bundle, manifest] = match(reference); bundle != nullptr) {
    Result<std::string> config = unpack_image(*bundle, *manifest);
    return config ? config : within(bundle->path().string(), config.error());
  }
  if (const std::optional<EngineImage> held = find_in_engines(name)) {
    const std::string key = held->engine + "\n" + held->id;
    // The engine supplies again what the layers of an earlier release lack.
    if (auto config = recall(key); config && has_all_layers(settings_.cache, *config)) {
      return *std::move(config);
    }
    const ScratchFolder scratch(settings_.cache);
    TRY(save_from_engine(*held, name, scratch.path() / "saved.tar"));
    return remember(key, unpack_only_image(scratch.path() / "saved.tar", scratch.path()));
  }
  if (settings_.recalls_images) {
    if (auto config = recall(settings_.project + "\n" + name)) return *std::move(config);
  }
  if (!may_pull) return Error{ErrorCode::not_found, unreadable_};
  const std::string key = "skopeo\n" + name;
  if (auto config = recall(key)) return *std::move(config);
  const ScratchFolder scratch(settings_.cache);
  const Result<void> pulled = pull_with_skopeo(name, scratch.path() / "pulled");
  if (pulled) return remember(key, unpack_only_image(scratch.path() / "pulled", scratch.path()));
  const bool was_tried = pulled.error().code != ErrorCode::not_found;
  return Error{ErrorCode::not_found,
               unreadable_ + (was_tried ? "\n" + pulled.error().message : "")};
}

Result<void> ImageStore::list_bundles() {
  if (listed_ || settings_.folder.empty()) return {};
  std::vector<Listed> listed;
  TRY(const std::vector<Path> paths, bundles_in(settings_.folder));
  for (const Path& path : paths) {
    Result<Bundle> bundle = Bundle::open(path, settings_.cache);
    Result<std::vector<Manifest>> manifests = bundle ? read_manifests(*bundle) : bundle.error();
    if (manifests) {
      listed.push_back({*std::move(bundle), *std::move(manifests)});
    } else {
      unreadable_ += fmt::format("\n{} was skipped: {}", path.string(), manifests.error().message);
    }
  }
  listed_ = std::move(listed);
  return {};
}

std::pair<const Bundle*, const Manifest*> ImageStore::match(const Reference& reference) const {
  std::pair<const Bundle*, const Manifest*> best;
  int best_fitness = 0;
  if (!listed_) return best;
  for (const Listed& each : *listed_) {
    for (const Manifest& manifest : each.manifests) {
      const int fits = fitness(reference, each.bundle, manifest);
      // A layout may list one name once for each platform.
      const int rank = fits == 0 ? 0 : 2 * fits + (parse_config(manifest.config) ? 1 : 0);
      if (rank <= best_fitness) continue;
      best_fitness = rank;
      best = {&each.bundle, &manifest};
    }
  }
  return best;
}

Result<std::string> ImageStore::unpack_image(const Bundle& bundle, const Manifest& manifest) const {
  TRY(const ImageConfig config, parse_config(manifest.config));
  if (config.layers.size() != manifest.layer_members.size()) {
    return invalid("its manifest and its configuration differ in the number of layers");
  }
  ImageBudget budget;
  packaged::FileTree files;
  if (has_all_layers(settings_.cache, manifest.config)) return manifest.config;
  for (std::size_t i = 0; i < config.layers.size(); ++i) {
    const std::string& layer = config.layers[i];
    if (!has_layer(settings_.cache, layer)) {
      TRY(ByteSource source, bundle.open_member(manifest.layer_members[i]));
      const Result<void> stored = unpack_layer(settings_.cache, layer, std::move(source), budget);
      if (!stored) return within(fmt::format("layer {}", i + 1), stored.error());
    }
    TRY(apply_layer(settings_.cache, layer, files, budget));  // It leaves the next one's budget.
  }
  return manifest.config;
}

Result<std::string> ImageStore::unpack_only_image(const Path& path, const Path& scratch) const {
  TRY(const Bundle bundle, Bundle::open(path, scratch));
  TRY(const std::vector<Manifest> manifests, read_manifests(bundle));
  if (manifests.empty()) return invalid("the tool that should have saved it saved no image");
  return unpack_image(bundle, manifests.front());
}

Path ImageStore::note_path(const std::string& key) const {
  return settings_.cache / "names-1" / fmt::format("{:016x}", hash64(key));
}

std::optional<std::string> ImageStore::recall(const std::string& key) const {
  Result<std::string> text = read_file(note_path(key), kMaxJsonBytes);
  if (!text) return std::nullopt;
  const Result<ImageConfig> config = parse_config(*text);
  const auto is_stored = [&](const std::string& layer) {
    return has_layer(settings_.cache, layer) || has_old_layer(settings_.cache, layer);
  };
  if (!config || !std::ranges::all_of(config->layers, is_stored)) return std::nullopt;
  return *std::move(text);
}

Result<std::string> ImageStore::remember(const std::string& key, Result<std::string> config) const {
  if (config && recall(key) != *config) TRY(replace_file(note_path(key), *config));
  return config;
}

std::optional<EngineImage> find_in_engines(const std::string& name) {
  for (const char* const engine : {"docker", "podman"}) {
    const auto id = run_tool({engine, "image", "inspect", "--format", "{{.Id}}", name});
    if (id && !id->empty()) return EngineImage{engine, *id};
  }
  return std::nullopt;
}

Result<void> save_from_engine(const EngineImage& image, const std::string& name,
                              const Path& archive) {
  TRY(run_tool({image.engine, "save", "-o", archive, name}));
  return {};
}

Result<void> pull_with_skopeo(const std::string& name, const Path& layout) {
  // skopeo refuses a name with both a tag and a digest.
  std::string source = name;
  const std::size_t at = name.find('@');
  const std::size_t colon = name.find(':', name.rfind('/', at) + 1);
  if (at != name.npos && colon < at) source.erase(colon, at - colon);
  TRY(run_tool({"skopeo", "copy", "--override-os", "linux", "--override-arch", "amd64",
                "docker://" + source, fmt::format("oci:{}:pulled", layout.string())}));
  return {};
}

}  // namespace keelson::images
