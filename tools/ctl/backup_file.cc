// Tested by tests/real/operations/test_backup_files.py and operator_test.py.
#include "tools/ctl/backup_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <thread>

#include "admin/backup/backup_comparison.h"
#include "core/http/date.h"
#include "net/descriptor.h"

namespace keelson::ctl {

namespace files = std::filesystem;

namespace {

constexpr std::size_t kPieceBytes = 1 << 20;

std::int64_t nanoseconds_of(const timespec& time) {
  return std::int64_t{time.tv_sec} * 1'000'000'000 + time.tv_nsec;
}

files::path directory_of(const std::string& path) {
  const files::path parent = files::path(path).parent_path();
  return parent.empty() ? "." : parent;
}

std::string hidden_name(const std::string& path, std::string_view suffix) {
  return fmt::format(".{}.{}", files::path(path).filename().string(), suffix);
}

// Lets one process at a time change what is at a path. It locks a file of its own, because callers
// such as cron jobs lock the directory or the backup. Some network file systems have no locks.
class PathLock {
 public:
  explicit PathLock(const std::string& path)
      : path_(path), file_(directory_of(path) / hidden_name(path, "keelsonctl-lock")) {}
  ~PathLock() {
    if (held_) unlink(file_.c_str());
  }
  PathLock(const PathLock&) = delete;
  PathLock& operator=(const PathLock&) = delete;

  Result<void> take() {
    constexpr int kTries = 600;
    for (int tries = 0; tries < kTries; ++tries) {
      const int number =
          held_.emplace(::open(file_.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0666))
              .number();
      if (number < 0) {
        Error error = failed("cannot make", path_);
        held_.reset();
        return error;
      }
      const bool is_free = flock(number, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK;
      struct stat status {};
      // The last holder may have removed the file since it was opened.
      if (is_free && fstat(number, &status) == 0 && status.st_nlink > 0) return {};
      held_.reset();
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
    return Error{ErrorCode::io_error, "another backup has locked " + file_ + " for 30 seconds"};
  }

 private:
  const std::string path_;
  const std::string file_;
  std::optional<Descriptor> held_;
};

// Gives the file `from` the durable name PATH.KIND-TIME, and returns that. It keeps its old name,
// too, if the file system has hard links.
Result<std::string> keep_beside(const std::string& path, const std::string& from,
                                std::string_view kind, std::int64_t wall_ms) {
  std::string time = api::iso_date(wall_ms).substr(0, sizeof "2000-01-01T00:00:00" - 1);
  std::erase(time, ':');
  const std::string first = fmt::format("{}.{}-{}Z", path, kind, time);
  std::string name = first;
  std::error_code code;
  for (int number = 2; files::exists(files::symlink_status(name, code)); ++number) {
    name = fmt::format("{}-{}", first, number);
  }
  if (link(from.c_str(), name.c_str()) != 0 && rename(from.c_str(), name.c_str()) != 0) {
    return failed("cannot name", name);
  }
  TRY(sync_directory_of(name));
  return name;
}

// A writer locks its temporary file. So one without a lock was left by a process that was killed.
void remove_leftovers(const files::path& directory, const std::string& prefix) {
  std::error_code code;
  for (files::directory_iterator each(directory, code), end; each != end; each.increment(code)) {
    if (!each->path().filename().string().starts_with(prefix)) continue;
    const Descriptor file(::open(each->path().c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    if (flock(file.number(), LOCK_EX | LOCK_NB) == 0) unlink(each->path().c_str());
  }
}

// A backup replaces a backup or an empty file, and nothing else.
Result<void> check_place(const std::string& path) {
  std::error_code code;
  if (!files::exists(path, code)) return {};
  if (files::is_regular_file(path, code)) {
    Bytes beginning(admin::backup::kBeginningBytes, '\0');
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "rb"),
                                                               &std::fclose);
    if (!file) return failed("cannot open", path);
    beginning.resize(std::fread(beginning.data(), 1, beginning.size(), file.get()));
    if (beginning.empty() || admin::backup::begins_backup(beginning)) return {};
  }
  return Error{ErrorCode::invalid_argument,
               fmt::format("{} already exists and is not a backup: name another file", path)};
}

}  // namespace

Error failed(const std::string& what, const std::string& path) {
  return {ErrorCode::io_error, fmt::format("{} {}: {}", what, path, std::strerror(errno))};
}

Result<void> write_all(int descriptor, BytesView bytes, const std::string& name) {
  while (!bytes.empty()) {
    const ssize_t count = ::write(descriptor, bytes.data(), bytes.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return failed("cannot write", name);
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  return {};
}

Result<void> sync_directory_of(const std::string& path) {
  const files::path parent = files::absolute(path).parent_path();
  const int descriptor = ::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return failed("cannot open", parent);
  const int synced = fsync(descriptor);
  close(descriptor);
  return synced == 0 ? Result<void>() : Result<void>(failed("cannot sync", parent));
}

Result<void> read_file(const std::string& path,
                       const std::function<Result<void>(BytesView)>& take) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(
      path == kStandardStream ? stdin : std::fopen(path.c_str(), "rb"), &std::fclose);
  if (!file) return failed("cannot open", path);
  Bytes piece(kPieceBytes, '\0');
  while (true) {
    const std::size_t count = std::fread(piece.data(), 1, piece.size(), file.get());
    if (count == 0) break;
    TRY(take(BytesView(piece).substr(0, count)));
  }
  return std::ferror(file.get()) != 0 ? Result<void>(failed("cannot read", path)) : Result<void>();
}

Result<admin::backup::Summary> check_file(const std::string& path) {
  admin::backup::Reader reader(nullptr);
  TRY(read_file(path, [&](BytesView piece) { return reader.put(piece); }));
  return reader.finish();
}

NewBackupFile::~NewBackupFile() {
  if (descriptor_ < 0) return;
  if (!temporary_.empty()) unlink(temporary_.c_str());
  close(descriptor_);
}

Result<void> NewBackupFile::open() {
  TRY(look_at_path());
  const files::path directory = directory_of(path_);
  const std::string prefix = hidden_name(path_, "unfinished-");
  PathLock lock(path_);
  TRY(lock.take());
  remove_leftovers(directory, prefix);
  temporary_ = directory / (prefix + "XXXXXX");
  descriptor_ = mkostemp(temporary_.data(), O_CLOEXEC);
  if (descriptor_ < 0) return failed("cannot make", path_);
  (void)flock(descriptor_, LOCK_EX | LOCK_NB);
  return {};
}

Result<std::string> NewBackupFile::keep(const admin::backup::Summary& whole) {
  if (fsync(descriptor_) != 0) return failed("cannot sync", temporary_);
  // Another backup may have ended meanwhile. Reading it takes long, so that comes before the lock.
  TRY(look_at_path());
  PathLock lock(path_);
  TRY(lock.take());
  TRY(look_at_path());
  std::string notice;
  if (present_) {
    TRY(notice, make_way(*present_, whole));
  }
  if (rename(temporary_.c_str(), path_.c_str()) != 0) return failed("cannot name", path_);
  temporary_.clear();
  TRY(sync_directory_of(path_));
  return notice;
}

Result<void> NewBackupFile::look_at_path() {
  TRY(check_place(path_));
  struct stat found {};
  if (stat(path_.c_str(), &found) != 0 || found.st_size == 0) {
    present_.reset();
    return {};
  }
  const Present now{.inode = found.st_ino, .changed_ns = nanoseconds_of(found.st_ctim)};
  if (present_ && present_->inode == now.inode && present_->changed_ns == now.changed_ns) return {};
  auto summary = check_file(path_);
  if (!summary && summary.error().code == ErrorCode::io_error) return std::move(summary).error();
  present_ = now;
  if (summary) present_->summary = *std::move(summary);
  return {};
}

Result<std::string> NewBackupFile::make_way(const Present& present,
                                            const admin::backup::Summary& next) {
  // A file that cannot be read may be a good backup of a later release.
  std::string why = "that one is damaged, or of a later release";
  admin::backup::Header earlier;
  earlier.wall_ms = present.changed_ns / 1'000'000;
  if (present.summary) {
    why = why_not_continued(next, *present.summary);
    if (why.empty()) return why;
    earlier = present.summary->header;
  }
  if (const auto lost = newly_missing(next.header, earlier); !lost.empty()) {
    TRY(const std::string name, keep_beside(path_, temporary_, "partial", next.header.wall_ms));
    return Error{ErrorCode::invalid_argument,
                 fmt::format("the new backup does not replace {}, because it lacks the keys of {}. "
                             "It is saved as {}",
                             path_, admin::backup::names_of(lost), name)};
  }
  if (present.summary && why_not_continued(*present.summary, next).empty()) {
    return Error{
        ErrorCode::invalid_argument,
        fmt::format("the new backup does not replace {}, because it is older: {}", path_, why)};
  }
  TRY(const std::string name, keep_beside(path_, path_, "kept", earlier.wall_ms));
  return fmt::format("the earlier backup is kept as {}. The new one may not continue it: {}", name,
                     why);
}

}  // namespace keelson::ctl
