// ClusterStorm (storm.h), with all of test.h, ClusterScript and the classes of the node itself.
// Other projects include this file as <keelson/cluster.h>. docs/testing/cluster.md is the manual.
#pragma once

#include "scenarios/node/clients/json_clients.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/storms/script.h"
#include "tools/gtest/storm.h"
#include "tools/gtest/test.h"
