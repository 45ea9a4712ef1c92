// Each protocol has one routine that keeps data and checks every copy of it, and one
// that starts background jobs and waits for them.
#pragma once

#include <memory>
#include <vector>

#include "scenarios/node/routines/routine.h"

namespace keelson::scenarios {

inline constexpr const char* kRoutineBuckets[] = {"album-a", "album-b", "album-c", "album-d"};
inline constexpr const char* kRoutineQueues[] = {"events", "east", "west", "kept"};

// s3_routines.cc: objects with copies and events; lifecycle rules.
std::unique_ptr<Routine> object_routine(const RoutineGround& ground);
std::unique_ptr<Routine> expiry_routine(const RoutineGround& ground);

// dynamodb_routines.cc: items with an index, a stream and transactions; short-lived tables.
std::unique_ptr<Routine> item_routine(const RoutineGround& ground);
std::unique_ptr<Routine> table_routine(const RoutineGround& ground);

// queue_routines.cc: a topic with its queues; dead letters and their redrive.
std::unique_ptr<Routine> topic_routine(const RoutineGround& ground);
std::unique_ptr<Routine> redrive_routine(const RoutineGround& ground);

}  // namespace keelson::scenarios
