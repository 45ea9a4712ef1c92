// Makes a Compose project into a System: each container is a machine with one service.
#pragma once

#include <map>
#include <string>

#include "scenarios/programs/description/system.h"
#include "scenarios/programs/readers/compose/project.h"
#include "scenarios/programs/readers/compose/volumes.h"
#include "scenarios/programs/readers/images/image_store.h"

namespace keelson::compose {

struct Translation {
  programs::System system;
  std::map<std::string, std::string> image_digests = {};  // By name.
  BindSources bind_sources = {};
};

// Errors: invalid_argument. For missing images, it has the commands that would supply them.
Result<Translation> translate(const Project& project, images::ImageStore& store);

}  // namespace keelson::compose
