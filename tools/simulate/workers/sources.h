// The source files in a command's folder, and the lines of them that a change has touched.
#pragma once

#include <string>
#include <vector>

#include "scenarios/stage/suite_part.h"

namespace keelson::simulate {

bool is_source(const std::string& path);

// Returns sorted, relative paths. It leaves out hidden folders, and those of package managers.
std::vector<std::string> list_sources(const std::string& folder);

// Compares the folder with `before`. If that is empty, it asks Git for what is not committed, or
// else for the last commit. Of a large change, it returns a sample.
scenarios::ChangedLines changed_lines(const std::string& folder, const std::string& before);

}  // namespace keelson::simulate
