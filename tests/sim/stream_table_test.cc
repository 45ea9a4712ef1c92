#include "sim/stream_table.h"

#include <gtest/gtest.h>

namespace keelson::sim {
namespace {

TEST(StreamTableTest, EachNameLeadsBackToItsKind) {
  for (const StreamRow& row : stream_table()) {
    if (row.kind == StreamKind::own) continue;
    const std::string which = row.name.ends_with('/') ? "n1/7" : "";
    const std::string name = stream_name(row.kind, which);
    EXPECT_EQ(row_of_stream(name).kind, row.kind) << name;
    EXPECT_EQ(which_stream(name), which) << name;
  }
}

TEST(StreamTableTest, ANameThatOnlyBeginsAlikeIsTheScenariosOwn) {
  for (const char* const name : {"network", "plan/clocks2", "preemptive/1", "disk"}) {
    EXPECT_EQ(row_of_stream(name).kind, StreamKind::own) << name;
  }
}

}  // namespace
}  // namespace keelson::sim
