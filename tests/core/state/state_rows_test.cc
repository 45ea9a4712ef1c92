// Rows in memory above rows in the database, by themselves.
#include "core/state/state_rows.h"

#include <gtest/gtest.h>

#include "tests/core/state/state_files.h"

namespace keelson::kv {
namespace {

struct OpenReader {
  explicit OpenReader(Env& env)
      : state(env),
        applied(env.scheduler),
        bodies(env, {}),
        reader(options, applied, bodies),
        writer(state.connect()) {
    CHECK(reader.open(*state.files).has_value());
  }

  void save(const char* key, std::uint64_t version) {
    auto row = writer->prepare(sql::kPut);
    CHECK(row.has_value());
    row->bind(1, 1).bind(2, BytesView(key)).bind(3, version).bind(4, BytesView("saved"));
    CHECK(row->run().has_value());
  }

  StateStoreOptions options;
  StateFiles state;
  AppliedState applied;
  StateBodies bodies;
  StateReader reader;
  std::unique_ptr<SqliteDatabase> writer;
};

TEST(StoreRowsTest, WhatIsInMemoryCountsBeforeWhatIsSaved) {
  OneMachine machine;
  machine.run([](Env& env) {
    OpenReader open(env);
    for (const char* const key : {"a", "b", "c", "d"}) open.save(key, 1);
    open.applied.saving.put(1, "b", VersionedValue{.value = "saving", .version = 2});
    open.applied.saving.put(1, "c", VersionedValue{.value = "saving", .version = 2});
    const FiberLock::Hold applying(open.applied.lock);
    StoreRows rows(open.reader, 1);
    rows.put("c", {.value = "new", .version = 3});
    rows.remove("d");
    rows.put("e", {.value = "new", .version = 3});

    const auto found = rows.scan("a", "", 10);
    ASSERT_TRUE(found);
    std::string text;
    for (const Row& row : *found) text += row.key + "=" + row.value.value + " ";
    EXPECT_EQ(text, "a=saved b=saving c=new e=new ");
    for (const Row& row : *found) {
      EXPECT_EQ((*rows.get(row.key))->value, row.value.value);
      EXPECT_EQ(*rows.version(row.key), row.value.version);
    }
    EXPECT_EQ(*rows.get("d"), std::nullopt);
    EXPECT_EQ(*rows.version("d"), std::nullopt);
    EXPECT_EQ(rows.scan("a", "", 2)->size(), 2u);

    const auto backwards = [&](BytesView from, BytesView to, std::size_t limit) {
      const auto last = rows.scan_backwards(from, to, limit, 3);
      std::string all;
      for (const Row& row : *last) all += row.key + "=" + row.value.value + " ";
      return all;
    };
    EXPECT_EQ(backwards("a", "", 10), "e=new c=new b=sav a=sav ");
    EXPECT_EQ(backwards("a", "", 2), "e=new c=new ");
    EXPECT_EQ(backwards("b", "e", 10), "c=new b=sav ");
    EXPECT_EQ(backwards("c", "c1", 10), "c=new ");
    EXPECT_EQ(backwards("d", "e", 10), "");
  });
}

TEST(StoreRowsTest, ASavedRowIsReadFromMemoryUntilItIsWritten) {
  OneMachine machine;
  machine.run([](Env& env) {
    OpenReader open(env);
    const FiberLock::Hold applying(open.applied.lock);
    StoreRows rows(open.reader, 1);
    open.save("a", 1);
    EXPECT_EQ(*rows.version("a"), 1u);
    EXPECT_EQ((*rows.get("a"))->value, "saved");
    open.save("a", 2);  // Only a test changes the database without a write.
    EXPECT_EQ((*rows.get("a"))->version, 1u);

    rows.put("a", {.value = "saved", .version = 3});
    open.save("a", 3);
    open.applied.unsaved = {};
    EXPECT_EQ((*rows.get("a"))->version, 3u);
    EXPECT_EQ(*rows.version("a"), 3u);
  });
}

TEST(StoreRowsTest, ARowThatWasNeverSavedLeavesNoTraceWhenItIsRemoved) {
  OneMachine machine;
  machine.run([](Env& env) {
    OpenReader open(env);
    open.save("saved", 1);
    const FiberLock::Hold applying(open.applied.lock);
    StoreRows rows(open.reader, 1);
    for (const char* const key : {"saved", "new"}) {
      rows.put(key, {.value = "value", .version = 2});
      rows.remove(key);
    }
    EXPECT_NE(open.applied.unsaved.find(1, "saved"), nullptr);
    EXPECT_EQ(open.applied.unsaved.find(1, "new"), nullptr);
    EXPECT_TRUE(open.applied.has_removed);
  });
}

TEST(StoreRowsTest, AScanMissesNothingWhereverASaveEndsWithinIt) {
  for (int ends_at = 1; ends_at <= 8; ++ends_at) {
    OneMachine().run([&](Env& env) {
      OpenReader open(env);
      for (const char* const key : {"b", "e"}) open.save(key, 1);
      const auto saving = {"a", "c", "d", "e", "f"};
      for (const char* const key : saving) open.applied.saving.put(1, key, VersionedValue{"", 2});
      open.applied.unsaved.put(1, "d", std::nullopt);
      int steps = 0;
      Pacer pacer(env.scheduler, 1, [&] {
        if (++steps != ends_at) return;
        for (const char* const key : saving) open.save(key, 2);
        open.applied.saving = {};
      });
      open.state.files->set_pacer(pacer);
      const FiberLock::Hold reading(open.applied.lock);
      const auto found = StoreRows(open.reader, 1).scan("a", "", 10);
      std::string text;
      for (const Row& row : *found) text += row.key + std::to_string(row.value.version);
      EXPECT_EQ(text, "a2b1c2e2f2") << ends_at;
    });
  }
}

}  // namespace
}  // namespace keelson::kv
