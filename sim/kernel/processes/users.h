// The users that a machine's /etc/passwd and /etc/group name.
#pragma once

#include <optional>
#include <string>

#include "sim/kernel/processes/credentials.h"

namespace keelson::packaged {

class FileSystem;

struct User {
  Credentials credentials = {};  // As after a login.
  std::string home = "/";
};

// `name` may be a number, which needs no entry. Neither does "root". May suspend.
std::optional<User> find_user(FileSystem& files, const std::string& name);

}  // namespace keelson::packaged
