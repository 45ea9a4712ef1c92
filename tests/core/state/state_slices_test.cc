#include <gtest/gtest.h>

#include "core/runtime/task_group.h"
#include "tests/core/state/state_fixture.h"

namespace keelson::kv {
namespace {

std::vector<SliceDigest> all_slices(StateStore& store) {
  std::vector<SliceDigest> slices;
  do {
    const auto slice =
        store.digest_slice(kGroup, store.label(kGroup).index,
                           slices.empty() ? "" : slices.back().next, Deadline::never());
    CHECK(slice.has_value());
    slices.push_back(*slice);
  } while (!slices.back().next.empty());
  return slices;
}

TEST(StateSlicesTest, SlicesDoNotDependOnWhatWasSaved) {
  OneMachine machine;
  machine.run([](Env& env) {
    StateStoreOptions lazy = small_options();
    lazy.folder = "lazy";
    lazy.unsaved_bytes_limit = 1 << 30;
    const auto saved = opened(env);
    const auto unsaved = opened(env, lazy);
    for (int round = 0; round < 30; ++round) {
      ASSERT_TRUE(saved->apply(next_entries(*saved, 1, 10)));
      ASSERT_TRUE(unsaved->apply(next_entries(*unsaved, 1, 10)));
      ASSERT_TRUE(all_slices(*saved) == all_slices(*unsaved)) << round;
    }
  });
}

TEST(StateSlicesTest, ASliceIsReadAtItsEntryInTheMiddleOfOneApply) {
  OneMachine machine;
  machine.run([](Env& env) {
    StateStoreOptions options = small_options();
    options.folder = "stopped";
    const auto stopped = opened(env, options);
    ASSERT_TRUE(stopped->apply(next_entries(*stopped, 1, 20)));

    const auto store = opened(env);
    TaskGroup fibers(env.scheduler);
    fibers.spawn("applies", [&] { CHECK(store->apply(next_entries(*store, 1, 60)).has_value()); });
    const auto slice_at = [&](std::uint64_t index, BytesView position) {
      return store->digest_slice(kGroup, raft::LogIndex(index), position,
                                 Deadline::in(env.clock, std::chrono::seconds(1)));
    };
    EXPECT_TRUE(*slice_at(20, "") == all_slices(*stopped).front());
    (void)fibers.join(Deadline::never());
    EXPECT_FALSE(*slice_at(60, "") == all_slices(*stopped).front());
    EXPECT_EQ(slice_at(59, "").error().code, ErrorCode::conflict);
    EXPECT_EQ(slice_at(61, "").error().code, ErrorCode::timed_out);
    EXPECT_EQ(slice_at(60, "t1").error().code, ErrorCode::invalid_argument);
  });
}

}  // namespace
}  // namespace keelson::kv
