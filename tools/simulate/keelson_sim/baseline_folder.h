// The store of baselines: a folder in the tester's cache, with one file for each entry.
#pragma once

#include <filesystem>
#include <memory>
#include <string>

#include "scenarios/stage/search_setup.h"

namespace keelson::simulate {

// `context` has all that a baseline depends on, apart from its command and the files that it uses.
// If `cache` is empty or cannot be written, the entries stay in this process.
std::shared_ptr<scenarios::BaselineStore> open_baseline_folder(const std::filesystem::path& cache,
                                                               std::string context);

}  // namespace keelson::simulate
