// Our files rely on behaviours that SQLite does not promise. These tests watch the installed
// version's calls while a writer, a reader and a checkpointer work at once.
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <algorithm>
#include <vector>

#include "core/runtime/task_group.h"
#include "core/storage/sqlite_database.h"
#include "tests/core/storage/one_machine.h"

namespace keelson {
namespace {

class SqliteAssumptionsTest : public testing::Test {
 protected:
  static constexpr int kPage = SqliteFiles::kPageSize;
  static constexpr int kWalHeader = 32;
  static constexpr int kFrameHeader = 24;
  static constexpr int kRounds = 60;

  enum class Kind { read, write, sync };
  struct FileCall {
    const sqlite3_file* file;
    Kind kind;
    sqlite3_int64 offset = 0;
    int size = 0;
    Bytes head = {};  // The first bytes of a write.
  };

  // The work succeeds only if no statement gets SQLITE_BUSY or SQLITE_PROTOCOL.
  void SetUp() override {
    machine_.run([this](Env& env) {
      const Deadline never = Deadline::never();
      *SqliteDatabase::make(env.disk, "db", "CREATE TABLE t(id INTEGER PRIMARY KEY, text BLOB)",
                            env.random.identifier(), never);
      *env.disk.open("db-wal", OpenMode::create, never);
      const auto files = *SqliteFiles::open(env.disk, "db", SqliteFiles::Purpose::use,
                                            env.random.identifier(), never);
      work(env, *connect(*files), *connect(*files), *connect(*files));
    });
  }

  std::vector<FileCall> database_calls_, wal_calls_;
  int locks_ = 0, suspended_locks_ = 0, finished_rounds_ = 0;

 private:
  // SQLite's file points to its methods, so a copy of them can lead back to the test.
  struct Spy : sqlite3_io_methods {
    const sqlite3_io_methods* real;
    SqliteAssumptionsTest* test;
    std::vector<FileCall>* calls;
  };
  static const Spy& spy_of(const sqlite3_file* file) {
    return *static_cast<const Spy*>(file->pMethods);
  }
  static const sqlite3_io_methods& record(const FileCall& call) {
    spy_of(call.file).calls->push_back(call);
    return *spy_of(call.file).real;
  }

  void watch(sqlite3* connection, int which, Spy& spy, std::vector<FileCall>& calls) {
    sqlite3_file* file = nullptr;
    ASSERT_EQ(sqlite3_file_control(connection, "main", which, &file), SQLITE_OK);
    spy = {*file->pMethods, file->pMethods, this, &calls};
    spy.xRead = [](sqlite3_file* self, void* into, int size, sqlite3_int64 at) {
      return record({self, Kind::read, at, size}).xRead(self, into, size, at);
    };
    spy.xWrite = [](sqlite3_file* self, const void* from, int size, sqlite3_int64 at) {
      const Bytes head(static_cast<const char*>(from), std::min(size, kFrameHeader));
      return record({self, Kind::write, at, size, head}).xWrite(self, from, size, at);
    };
    spy.xSync = [](sqlite3_file* self, int flags) {
      return record({self, Kind::sync}).xSync(self, flags);
    };
    spy.xShmLock = [](sqlite3_file* self, int first, int count, int flags) {
      SqliteAssumptionsTest& test = *spy_of(self).test;
      const std::pair before(++test.locks_, test.machine_.world.now());
      const int code = spy_of(self).real->xShmLock(self, first, count, flags);
      if (before != std::pair(test.locks_, test.machine_.world.now())) ++test.suspended_locks_;
      return code;
    };
    file->pMethods = &spy;
  }

  // SqliteDatabase hides its connection, but an extension is given each new one.
  std::unique_ptr<SqliteDatabase> connect(SqliteFiles& files) {
    static sqlite3* newest = nullptr;
    const auto extension = +[](sqlite3* connection, char**, const sqlite3_api_routines*) {
      newest = connection;
      return SQLITE_OK;
    };
    sqlite3_auto_extension(reinterpret_cast<void (*)()>(extension));
    auto database = *SqliteDatabase::open(files, {.cache_bytes = 16 << 10});
    sqlite3_reset_auto_extension();
    *database->execute("SELECT 1 FROM t");  // This opens the -wal file.
    watch(newest, SQLITE_FCNTL_FILE_POINTER, database_spy_, database_calls_);
    watch(newest, SQLITE_FCNTL_JOURNAL_POINTER, wal_spy_, wal_calls_);
    return database;
  }

  void work(Env& env, SqliteDatabase& writer, SqliteDatabase& reader, SqliteDatabase& copier) {
    TaskGroup fibers(env.scheduler);
    const auto repeat = [&](int pause_us, const std::function<bool()>& step) {
      fibers.spawn("user", [&env, this, pause_us, step] {
        for (int round = 0; round < kRounds; ++round) {
          if (step()) ++finished_rounds_;
          env.scheduler.sleep_for(std::chrono::microseconds(pause_us * round));
        }
      });
    };
    repeat(100, [&] {
      return writer.execute("INSERT INTO t(text) VALUES(zeroblob(10000))").has_value();
    });
    repeat(100, [&] {
      return reader
          .execute(reader.is_in_transaction() ? "COMMIT" : "BEGIN; SELECT max(text) FROM t")
          .has_value();
    });
    repeat(70, [&] { return copier.checkpoint().has_value(); });
    env.scheduler.sleep_for(std::chrono::minutes(1));
    fibers.stop();
  }

  Spy database_spy_ = {}, wal_spy_ = {};
  OneMachine machine_;
};

// Checksums cover whole pages.
TEST_F(SqliteAssumptionsTest, NoReadCrossesAPageAndWritesAreWholePages) {
  ASSERT_GT(std::ranges::count(database_calls_, Kind::read, &FileCall::kind), kRounds);
  ASSERT_GT(std::ranges::count(database_calls_, Kind::write, &FileCall::kind), kRounds);
  for (const FileCall& call : database_calls_) {
    EXPECT_LE(call.offset % kPage + call.size, kPage);
    EXPECT_TRUE(call.kind != Kind::write || call.size == kPage) << call.size;
  }
}

// Otherwise a frame would keep an old checksum, and be called corrupt.
TEST_F(SqliteAssumptionsTest, AFrameComesAsItsHeaderAndThenItsPage) {
  std::erase_if(wal_calls_, [](const FileCall& call) {
    return call.kind != Kind::write || call.offset + call.size <= kWalHeader;
  });
  ASSERT_GT(std::ranges::count(wal_calls_, kWalHeader, &FileCall::offset), 1) << "no reset";
  for (std::size_t i = 0; i < wal_calls_.size(); i += 2) {
    const FileCall& header = wal_calls_[i];
    const FileCall& page = wal_calls_.at(i + 1);
    EXPECT_EQ((header.offset - kWalHeader) % (kFrameHeader + kPage), 0);
    EXPECT_EQ(header.size, kFrameHeader);
    EXPECT_EQ(page.offset, header.offset + kFrameHeader);
    EXPECT_EQ(page.size, kPage);
  }
}

// Frames are gathered in memory until their commit, so such a sync would miss them.
TEST_F(SqliteAssumptionsTest, AWriterDoesNotSyncBetweenItsFramesAndTheirCommit) {
  ASSERT_GT(std::ranges::count(wal_calls_, Kind::sync, &FileCall::kind), 1);
  const sqlite3_file* gathering = nullptr;
  bool is_commit = false;
  for (const FileCall& call : wal_calls_) {
    EXPECT_FALSE(call.kind == Kind::sync && call.file == gathering);
    if (call.kind != Kind::write || call.offset < kWalHeader) continue;
    if (call.size == kFrameHeader) is_commit = call.head.substr(4, 4) != Bytes(4, '\0');
    gathering = is_commit && call.size == kPage ? nullptr : call.file;
  }
}

// Otherwise our checksum would overwrite data.
TEST_F(SqliteAssumptionsTest, EachPageHasTheReservedBytes) {
  const auto first_page = std::ranges::find_if(database_calls_, [](const FileCall& call) {
    return call.kind == Kind::write && call.offset == 0;
  });
  ASSERT_TRUE(first_page != database_calls_.end());
  EXPECT_EQ(first_page->head.at(20), char{SqliteFiles::kPageReserved});
}

TEST_F(SqliteAssumptionsTest, NoConnectionFindsTheDatabaseBusy) {
  EXPECT_EQ(finished_rounds_, 3 * kRounds);
}

// SQLite 3.40.1 loses rows if a writer resets the -wal file just as a checkpoint begins. A lock
// that suspended would let the writer run there.
TEST_F(SqliteAssumptionsTest, TakingALockNeverSuspends) {
  EXPECT_GT(locks_, kRounds);
  EXPECT_EQ(suspended_locks_, 0);
}

}  // namespace
}  // namespace keelson
