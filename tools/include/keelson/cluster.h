// ClusterStorm (storm.h), with all of test.h, ClusterScript and the classes of the node itself.
// docs/testing/cluster.md is the manual.
#pragma once

#include <keelson/storm.h>
#include <keelson/test.h>

#include "scenarios/node/clients/json_clients.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/storms/script.h"
