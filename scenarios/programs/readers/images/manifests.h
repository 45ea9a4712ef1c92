// What describes an image: its name, and its JSON files, which are indexes, manifests and
// configurations.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/runtime/clock.h"
#include "scenarios/programs/readers/images/bundle.h"

namespace keelson::images {

// The name of an image, such as "postgres:15" or "example.org/team/web@sha256:...".
struct Reference {
  std::string repository;  // Without the prefixes that engines add to a short name.
  std::string tag;         // "latest" if neither a tag nor a digest was given.
  std::string digest;      // May be empty.

  // Nothing: the text is no name of an image.
  static std::optional<Reference> parse(std::string_view text);

  bool has_name_of(const Reference& other) const {
    return repository == other.repository && tag == other.tag;
  }
  // Returns a name for a file that holds this image, without an ending: "team_web_1.2".
  std::string file_stem() const;
};

using Words = std::vector<std::string>;

// A missing value is left to the image, or else to the engine's defaults.
struct HealthSettings {
  Words test = {};  // "NONE", or "CMD" or "CMD-SHELL" and what to run.
  std::optional<Duration> interval = {};
  std::optional<Duration> timeout = {};
  std::optional<Duration> start_period = {};
  std::optional<std::uint32_t> retries = {};
};

struct ImageConfig {
  Words layers;  // The digests of their archives without compression, the lowest first.
  Words entrypoint;
  Words command;
  Words shell;  // It runs a CMD-SHELL check.
  Words volumes;
  std::map<std::string, std::string> environment;
  std::string user;
  std::string working_directory;
  std::string stop_signal;
  HealthSettings health;
};

// Refuses an image that is not for Linux on x86-64.
Result<ImageConfig> parse_config(const std::string& json);

// An image in a bundle.
struct Manifest {
  std::vector<Reference> names;
  Words digests;        // Those by which a name may pin it.
  std::string config;   // The JSON text.
  Words layer_members;  // In the order of ImageConfig::layers.
};

// Returns the image for x86-64 if there are several platforms.
Result<std::vector<Manifest>> read_manifests(const Bundle& bundle);

}  // namespace keelson::images
