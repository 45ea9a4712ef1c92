// The classes of Keelson's node, with all of <keelson/storm.h> and <keelson/test.h>. Link
// keelson::gtest, keelson::cluster and GoogleTest. docs/testing/cluster.md is the manual.
//
// A test needs this header to change a NodeConfig or the shards, to look into a Node, to add a
// route, or to run a Cluster without any oracle. It compiles more slowly than <keelson/storm.h>.
//
// * A pointer to a Node is valid only until the caller waits, because the node may crash then.
// * These classes bring many headers of the node. Only what the manual shows is promised.
#pragma once

#include <keelson/storm.h>
#include <keelson/test.h>

#include "admin/routes.h"                                   // RouteCall
#include "core/kv/shard_map.h"                              // SplitShard, MoveShard
#include "core/node/node.h"                                 // Node
#include "core/node/node_config.h"                          // NodeConfig
#include "scenarios/node/cluster/cluster.h"                 // Cluster
#include "scenarios/programs/protocols/http/http_client.h"  // HttpClient
