// SqliteVfs: through which one connection of SQLite sees the outside: its two files
// (core/storage/sqlite_files.h), no clock, no sleep, no other file, and chance from us.
//
// The methods run on the calling fiber and suspend where the Disk does. SQLite is C: a fiber that
// is killed in there must not unwind through its frames. So the method catches FiberKilled and
// answers SQLITE_IOERR; SQLite returns, and whoever called it (core/storage/sqlite_database.cc)
// goes on unwinding. If something was being written, the files are given up for good: every later
// call fails without touching the Disk. A read that fails leaves nothing behind.
//
// The process may be a user's test with databases of its own. So outside its calls, a connection
// leaves SQLite's settings and its default VFS alone. SQLite has one generator of randomness, which
// simulated nodes must not share. It is reseeded on each way into SQLite, and on each way out.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "core/base/result.h"
#include "core/storage/sqlite_files.h"

namespace keelson {

class SqliteVfs {
 public:
  // `files` outlives this object.
  explicit SqliteVfs(SqliteFiles& files);
  // REQUIRES: no connection uses it.
  ~SqliteVfs();
  SqliteVfs(const SqliteVfs&) = delete;
  SqliteVfs& operator=(const SqliteVfs&) = delete;

  // These two surround each call of SQLite. The first forgets what went wrong before.
  void enter();
  void leave();

  // What SQLite gets for a sync of the -wal file, if it is set, in the place of that.
  void set_sync_wal(std::function<Result<void>()> sync_wal);

  // Since enter(): the first error of a file, and whether the fiber was killed.
  const std::optional<Error>& error() const;
  bool fiber_was_killed() const;

  // Lets several threads use SQLite, each with connections of its own. SQLite then takes its chance
  // from the system. REQUIRES: the process is a real node, and nothing has used SQLite yet.
  static void allow_threads();

  // Returns the name under which SQLite knows this VFS.
  const char* name() const;

  struct Parts;  // For the .cc file.

 private:
  std::unique_ptr<Parts> parts_;
};

}  // namespace keelson
