// Exit: how a program ended. Both sim/kernel and sim/posix return it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/true_time.h"

namespace keelson::posix {

// A healthy peer answers sooner.
inline constexpr sim::Duration kSilenceOfPeer = std::chrono::milliseconds(100);

struct Exit {
  int status = 0;              // The status that a shell would show: 134 after abort().
  std::string why = {};        // Says why it was killed or could not start. Otherwise it is empty.
  bool is_disk_fault = false;  // It could not start because the disk has failed.
  // One of its processes has last got an error of the disk then. Only sim/kernel sets it.
  std::optional<sim::TrueTime> disk_error_at = {};
  std::string disk_error = {};  // It names that call, its file and its time.
  // It says how a connection that the program had opened has failed just before the end. It is
  // empty if something else has led to the end since.
  std::string peer_error = {};

  // It may have given up on this machine, from which it was waiting to hear.
  struct SilentPeer {
    enum class Wait : std::uint8_t {
      unknown,  // An event loop has watched the connection, which may just have been idle.
      input,    // It has blocked on the connection, or has never got anything from it.
      news,     // The peer has been sending without being asked.
      answer,   // It has connected or sent.
    };
    std::string machine;
    Wait wait = Wait::unknown;
    sim::TrueTime began_at = {};
    sim::TrueTime since = {};  // The program was not held up before this time.
    bool is_new = false;       // The connection has had no input beyond its opening.
  };
  std::vector<SilentPeer> silent_peers = {};
};

}  // namespace keelson::posix
