// A stamp tells whether a run would still see the same at a path of this computer.
#pragma once

#include <cstdint>
#include <string>

namespace keelson::packaged {

// Takes the arguments of Observer::on_host_path(). files/root_folder.cc defines it.
std::uint64_t stamp_of_host_path(const std::string& path, bool is_listed);

}  // namespace keelson::packaged
