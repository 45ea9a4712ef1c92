// The directories in /run that a system makes at boot, such as /run/mysqld. Packages name them in
// tmpfiles.d, or by RuntimeDirectory= in their systemd units. A simulated machine runs neither
// systemd nor init scripts, so its kernel provides them.
#pragma once

#include <set>
#include <string>

namespace keelson::packaged {

// Returns their paths, with those of the directories above them. `root` is a real folder without a
// "/" at its end. It is read only once.
const std::set<std::string>& runtime_directories(const std::string& root);

}  // namespace keelson::packaged
