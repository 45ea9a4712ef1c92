// Compose has short and long forms of most keys. This rewrites a service into the long ones, so
// that files can be merged, and so that later code reads one form.
//
//   command, entrypoint, healthcheck.test        lists of strings
//   tmpfs, links, profiles, group_add, ...       lists of strings
//   extra_hosts                                  a list of "NAME=ADDRESS"
//   environment                                  a mapping to strings or null
//   depends_on, networks                         mappings by name
//   volumes, secrets, configs, env_file          lists of mappings, with absolute paths
#pragma once

#include "scenarios/programs/readers/compose/variables.h"

namespace keelson::compose {

// The paths of a file are relative to these places.
struct Folders {
  // Returns the absolute path for one that may be relative, or begin with "~".
  std::string absolute(const std::string& path) const;

  images::Path base;
  images::Path home;
};

// Refuses unknown keys, and values of the wrong type.
Result<void> to_long_forms(Node& service, const Folders& folders);

}  // namespace keelson::compose
