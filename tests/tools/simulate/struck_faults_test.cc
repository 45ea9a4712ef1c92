#include "tools/engine/workers/struck_faults.h"

#include <gtest/gtest.h>

#include <tuple>

namespace keelson::simulate {
namespace {

TEST(StruckFaultsTest, AFaultMeetsWhatEachReleaseStoredOfIt) {
  const std::tuple<const char*, const char*, bool> table[] = {
      {"crash n1", "crash n1", true},
      {"crash n1", "crash n10", false},
      {"partition n1", "partition n1 n2", false},
      {"aimed_kill n1 after fsync /notes", "aimed_kill n1 after fsync /notes for me", true},
      {"aws_throttle PutItem t: it was refused", "aws_throttle PutItem t", true}};
  for (const auto& [stored, struck, is_met] : table) {
    EXPECT_EQ(missed_faults({stored}, {struck}).empty(), is_met) << stored;
    EXPECT_EQ(missed_faults({stored, stored}, {struck}).size(), 1U) << stored;
  }
}

}  // namespace
}  // namespace keelson::simulate
