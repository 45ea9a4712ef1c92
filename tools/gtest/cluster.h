// ClusterStorm (storm.h), with all of test.h and the classes of the node itself. Other projects
// include this file as <keelson/cluster.h>. docs/testing/cluster.md is the manual.
#pragma once

#include "scenarios/node/clients/dynamodb_client.h"
#include "scenarios/node/clients/sqs_client.h"
#include "scenarios/node/cluster/cluster.h"
#include "tools/gtest/storm.h"
#include "tools/gtest/test.h"
