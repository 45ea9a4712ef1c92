// What a call has made durable survives a power loss right after it. In a running node, the next
// sync of the same directory soon hides one that is missing, so storms seldom notice.
#include <gtest/gtest.h>

#include "core/placement/checked_file.h"
#include "core/placement/group_file.h"
#include "core/storage/body_files.h"
#include "core/storage/wal_format.h"
#include "tests/core/storage/one_machine.h"

namespace keelson {
namespace {

class SyncedFilesTest : public testing::Test {
 protected:
  void lose_power_after(const OneMachine::Program& program) {
    machine_.lose_all_unsynced();
    machine_.run(program);
    machine_.disk().power_loss();
  }

  const Deadline never_ = Deadline::never();
  OneMachine machine_;
};

TEST_F(SyncedFilesTest, ABodyInANewFileOfANewDirectory) {
  std::string path;
  lose_power_after([&](Env& env) {
    storage::BodyFiles files(env.disk);
    path = storage::wal_format::kept_segment_path(files.append("body")->segment);
    ASSERT_TRUE(files.sync());
  });
  const auto found = machine_.disk().read_visible(path);
  EXPECT_TRUE(found && *found == "body");
}

TEST_F(SyncedFilesTest, ACheckedFileThatWasWrittenOrRead) {
  const placement::CheckedFile written{"A", "a\n"}, renamed{"B", "a\n"};
  const auto has_content = [&](Env& env) {
    const auto content = renamed.read(env.disk, never_);
    EXPECT_TRUE(content && *content == "content");
  };
  lose_power_after([&](Env& env) { ASSERT_TRUE(written.write(env.disk, "content", never_)); });
  lose_power_after([&](Env& env) {
    ASSERT_TRUE(env.disk.rename("A", "B", never_));
    has_content(env);
  });
  machine_.run(has_content);
}

TEST_F(SyncedFilesTest, TheRemovalOfTheListOfGroups) {
  lose_power_after([&](Env& env) {
    placement::GroupFile file(env.disk);
    ASSERT_TRUE(file.append({}, never_));
    ASSERT_TRUE(file.remove(never_));
  });
  machine_.run([&](Env& env) { EXPECT_TRUE(env.disk.list("", never_)->empty()); });
}

}  // namespace
}  // namespace keelson
