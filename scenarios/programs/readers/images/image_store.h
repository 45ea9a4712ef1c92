// ImageStore: finds container images by name, and unpacks them into a cache. START HERE.
//
// It looks in this order: in the given folder; in docker and podman; among the images that the
// project used before; in the image's registry, if skopeo is installed.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/programs/readers/images/manifests.h"
#include "scenarios/programs/readers/images/real_files.h"
#include "sim/kernel/file_tree.h"

namespace keelson::images {

struct Image {
  std::string digest;  // It covers the configuration, so every format gives the same.
  ImageConfig config;
  packaged::FileTree files;
};

class ImageStore {
 public:
  struct Settings {
    Path cache;
    std::string project;         // Tells projects apart that give one name to different images.
    Path folder = {};            // It is a bundle (bundle.h), or has bundles. May be empty.
    bool recalls_images = true;  // The images that the project used before may serve again.
  };
  explicit ImageStore(Settings settings) : settings_(std::move(settings)) {}

  // Errors: not_found, with what went wrong on the way, if anything did; invalid_argument.
  Result<Image> find(const std::string& name, bool may_pull);

 private:
  struct Listed {
    Bundle bundle;
    std::vector<Manifest> manifests;
  };

  // These return the text of the image's configuration, once its layers are in the cache.
  Result<std::string> fetch(const std::string& name, const Reference& reference, bool may_pull);
  Result<std::string> unpack_image(const Bundle& bundle, const Manifest& manifest) const;
  Result<std::string> unpack_only_image(const Path& path, const Path& scratch) const;
  std::optional<std::string> recall(const std::string& key) const;

  Result<void> list_bundles();
  std::pair<const Bundle*, const Manifest*> match(const Reference& reference) const;
  Path note_path(const std::string& key) const;
  Result<std::string> remember(const std::string& key, Result<std::string> config) const;

  const Settings settings_;
  std::optional<std::vector<Listed>> listed_;
  std::string unreadable_;              // It says why other bundles cannot be read.
  std::map<std::string, Image> found_;  // By name.
};

// The container tools that may be installed on this computer, as sources of images.

// An image that docker or podman has.
struct EngineImage {
  std::string engine;
  std::string id;  // It changes whenever the name is given to another image.
};

// Nothing: neither is installed and has the image. This pulls nothing.
std::optional<EngineImage> find_in_engines(const std::string& name);
Result<void> save_from_engine(const EngineImage& image, const std::string& name,
                              const Path& archive);

// Downloads the image from its registry into an OCI layout. Errors: not_found, if skopeo is not
// installed.
Result<void> pull_with_skopeo(const std::string& name, const Path& layout);

}  // namespace keelson::images
