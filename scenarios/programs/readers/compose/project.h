// Reads Compose files into their normal form, as `docker compose config` does: variables replaced,
// `extends` and `include` followed, files merged, and only the services of active profiles left.
// The services are in their long forms (long_forms.h), and `environment` includes `env_file`.
#pragma once

#include <string>
#include <vector>

#include "scenarios/programs/readers/compose/variables.h"
#include "scenarios/programs/readers/compose/yaml.h"

namespace keelson::compose {

struct Project {
  Node document;
  std::string file;     // The first one, as the user named it.
  images::Path folder;  // The one that has this file.
  Variables variables;  // The caller's environment, and the file .env.
  // The secrets and configs that come from variables, by "secrets/NAME" or "configs/NAME".
  Variables secret_values = {};
};

// Returns the absolute path of the folder that has the file.
images::Path folder_of(const images::Path& file);

// Returns the files that `docker compose up` reads where it finds this one: those of COMPOSE_FILE
// if it is the first of them, or else the file and its override file, if it has a standard name.
Result<std::vector<std::string>> with_override_files(const std::string& file,
                                                     const Variables& environment);

// Later files override earlier ones. `secrets` gets the variables that the files use, even after an
// error. REQUIRES: there is a file. Errors: invalid_argument.
Result<Project> read_project(const std::vector<std::string>& files, const Variables& environment,
                             scenarios::Secrets& secrets);

// Combines Compose files, or a service with the one that it extends.

// Mappings are merged key by key. Commands are replaced, mounts are replaced by their target, and
// other lists are joined. Both trees are in their long forms.
void merge(Node& base, const Node& later);

// Removes the keys that are marked !reset.
void drop_resets(Node& tree);

}  // namespace keelson::compose
