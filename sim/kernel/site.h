// Site: system calls of one kind on one file or peer. A fault can be aimed at it.
#pragma once

#include <string>

namespace keelson::packaged {

struct Site {
  // The call and a path or a peer: "fsync /data/log.#", "sendto n2". A '#' stands for a number in a
  // path, so that all segments of a log are one site.
  std::string name;
  bool is_on_disk = false;  // Linux may fail the call with EIO.
};

}  // namespace keelson::packaged
