// `keelson-sim replay RECORDING`: a node of `keelson serve --record`, again.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "core/node/node.h"
#include "net/recorder/replay.h"

namespace keelson::simulate {

// It sees the started node after each of its calls and log lines, and must not use its Env.
using WatchNode = std::function<void(Node& node, Duration elapsed)>;

struct PlayedNode {
  NodeConfig config;
  recorder::Replay::Report report;
  std::string where;  // The last turn that was played.
};

// Errors: invalid_argument: it is no recording of this build. A node that ends the process says so
// first.
Result<PlayedNode> play(const std::string& file, recorder::Replay::Trace trace,
                        const WatchNode& watch = {});

// Nothing if the file is no recording; else the exit code: 0 every call was as recorded, 3 one was
// not, 1 the node failed a CHECK or crashed, 2 it cannot be replayed.
std::optional<int> replay_recording(const std::string& file, const std::string& trace);

}  // namespace keelson::simulate
