// Exit: how a program ended. Both sim/kernel and sim/posix return it.
#pragma once

#include <string>

namespace keelson::posix {

struct Exit {
  int status = 0;        // The status that a shell would show: 134 after abort().
  std::string why = {};  // Says why it was killed or could not start. Otherwise it is empty.
};

}  // namespace keelson::posix
