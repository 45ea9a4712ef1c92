// Tested by tests/net/recorder/recording_file_test.cc.
#include "net/recorder/recording_file.h"

#include <errno.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <utility>
#include <vector>

#include "core/base/check.h"
#include "net/signals_held.h"

namespace keelson::recorder {

namespace {

constexpr std::size_t kEnd = SIZE_MAX;

}  // namespace

struct RecordingFile::Header {
  std::array<char, 24> magic;
  std::uint64_t written;
  std::uint64_t is_full;
};

namespace {

// With the version of the format.
constexpr std::array<char, 24> kMagic = {"keelson recording 1\n"};
constexpr std::uint64_t kBytesMaxLeast = 2 << 20;
constexpr std::size_t kHeaderBytes = 40;
constexpr std::string_view kEnding = ".recording";

Error failed(int error, const std::string& path) {
  const bool is_full = error == ENOSPC || error == EDQUOT;
  return {is_full ? ErrorCode::no_space : ErrorCode::io_error,
          fmt::format("{}: {}", path, std::strerror(error))};
}

struct Kept {
  std::uint64_t number = 0;
  std::string path;
  std::uint64_t size = 0;
};

// The node's files, the oldest first.
Result<std::vector<Kept>> files_of(const Shelf& shelf) {
  std::vector<Kept> files;
  std::error_code code;
  for (std::filesystem::directory_iterator entry(shelf.directory, code), last;
       !code && entry != last; entry.increment(code)) {
    const std::string name = entry->path().filename();
    const std::string prefix = shelf.node + "-";
    if (!name.starts_with(prefix) || !name.ends_with(kEnding)) continue;
    Kept kept{.path = entry->path()};
    const char* const end = name.data() + name.size() - kEnding.size();
    const auto parsed = std::from_chars(name.data() + prefix.size(), end, kept.number);
    if (parsed.ec != std::errc() || parsed.ptr != end) continue;
    files.push_back(std::move(kept));
  }
  if (code) return failed(code.value(), shelf.directory);
  std::sort(files.begin(), files.end(),
            [](const Kept& a, const Kept& b) { return a.number < b.number; });
  return files;
}

// A failure only wastes room, because the header says where the entries end.
void give_back_room(int file, std::uint64_t size) {
  [[maybe_unused]] const int result = ftruncate(file, static_cast<off_t>(size));
}

// A process that was killed has left room that it did not write to.
Result<void> cut_to_written(Kept& kept) {
  const int file = ::open(kept.path.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW);
  if (file < 0) return failed(errno, kept.path);
  const bool is_ours = flock(file, LOCK_EX | LOCK_NB) == 0;
  struct stat status {};
  std::array<std::uint64_t, kHeaderBytes / 8> header{};  // As in RecordingFile::Header.
  if (is_ours && fstat(file, &status) == 0 &&
      pread(file, header.data(), sizeof header, 0) == sizeof header) {
    const auto size = static_cast<std::uint64_t>(status.st_size);
    const std::uint64_t written = sizeof header + header[3];
    kept.size = std::min(size, written);
    if (written < size) give_back_room(file, written);
  }
  close(file);
  if (is_ours) return {};
  return Error{ErrorCode::invalid_argument,
               kept.path + " is being written by another node: give each a directory of its own"};
}

Result<void> make_room(std::vector<Kept> files, std::uint64_t for_all) {
  std::uint64_t sum = 0;
  for (Kept& kept : files) {
    TRY(cut_to_written(kept));
    sum += kept.size;
  }
  for (const Kept& oldest : files) {
    if (sum <= for_all) break;
    if (unlink(oldest.path.c_str()) != 0) return failed(errno, oldest.path);
    sum -= oldest.size;
  }
  return {};
}

}  // namespace

RecordingFile::RecordingFile(std::string path, int descriptor)
    : path_(std::move(path)), file_(descriptor) {}

RecordingFile::Header& RecordingFile::header() const {
  static_assert(sizeof(Header) == kHeaderBytes);
  return *reinterpret_cast<Header*>(whole_.data());
}

void RecordingFile::wrote(std::size_t octets) {
  ahead_->reached(sizeof(Header) + octets);
}
void RecordingFile::mark_full() {
  header().is_full = 1;
}
bool RecordingFile::is_full() const {
  return header().is_full != 0;
}

std::uint64_t* RecordingFile::written() {
  return &header().written;
}

Result<void> RecordingFile::map(std::uint64_t size, bool to_write) {
  void* const memory = mmap(nullptr, size, PROT_READ | (to_write ? PROT_WRITE : 0),
                            to_write ? MAP_SHARED : MAP_PRIVATE, file_, 0);
  if (memory == MAP_FAILED) return failed(errno, path_);
  whole_ = {static_cast<char*>(memory), size};
  entries_ = whole_.subspan(sizeof(Header));
  return {};
}

Result<std::unique_ptr<RecordingFile>> RecordingFile::create(const Shelf& shelf) {
  if (shelf.bytes_max < kBytesMaxLeast) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("a recording needs at least {} bytes", kBytesMaxLeast)};
  }
  if (mkdir(shelf.directory.c_str(), 0700) != 0 && errno != EEXIST) {
    return failed(errno, shelf.directory);
  }
  TRY(auto files, files_of(shelf));
  const std::uint64_t size = shelf.bytes_max / 2;
  const std::uint64_t number = files.empty() ? 1 : files.back().number + 1;
  TRY(make_room(std::move(files), shelf.bytes_max - size));
  std::string path = fmt::format("{}/{}-{:06}{}", shelf.directory, shelf.node, number, kEnding);
  const int file = ::open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (file < 0) return failed(errno, path);
  std::unique_ptr<RecordingFile> created(new RecordingFile(std::move(path), file));
  CHECK(flock(file, LOCK_EX | LOCK_NB) == 0);
  // Without its blocks, a disk that is full would end the process at the next octet.
  // Not every file system can allocate them: then the C library writes to each.
  if (const int error = posix_fallocate(file, 0, static_cast<off_t>(size)); error != 0) {
    unlink(created->path_.c_str());
    return failed(error, created->path_);
  }
  TRY(created->map(size, true));
  created->is_written_ = true;
  created->header() = {.magic = kMagic, .written = 0, .is_full = 0};
  created->ahead_ = std::make_unique<MemoryAhead>(created->whole_);
  return created;
}

Result<std::unique_ptr<RecordingFile>> RecordingFile::open(const std::string& path) {
  Error unknown{ErrorCode::invalid_argument, path + " is no recording of this version"};
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return Error{ErrorCode::invalid_argument, failed(errno, path).message};
  std::unique_ptr<RecordingFile> opened(new RecordingFile(path, file));
  struct stat status {};
  if (fstat(file, &status) != 0) return failed(errno, path);
  const auto size = static_cast<std::uint64_t>(status.st_size);
  if (size < sizeof(Header)) return unknown;
  TRY(opened->map(size, false));
  const Header& header = opened->header();
  if (header.magic != kMagic) return unknown;
  opened->entries_ =
      opened->entries_.first(std::min<std::uint64_t>(header.written, opened->entries_.size()));
  return opened;
}

RecordingFile::~RecordingFile() {
  ahead_.reset();
  const std::uint64_t size = is_written_ ? sizeof(Header) + header().written : 0;
  if (!whole_.empty()) munmap(whole_.data(), whole_.size());
  if (is_written_) give_back_room(file_, size);
  close(file_);
}

bool is_recording(const std::string& path) {
  std::array<char, kMagic.size()> begin{};
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return false;
  const bool has_all = pread(file, begin.data(), begin.size(), 0) == ssize_t{begin.size()};
  close(file);
  // Of whatever version, so that an unknown one is called that.
  return has_all && std::string_view(begin.data(), 18) == "keelson recording ";
}

MemoryAhead::MemoryAhead(std::span<char> memory) : memory_(memory) {
  const SignalsHeld held;
  thread_ = std::thread([this] { work(); });
  reached(0);
}

MemoryAhead::~MemoryAhead() {
  wanted_ = kEnd;
  wanted_.notify_one();
  thread_.join();
}

void MemoryAhead::reached(std::size_t octets) {
  if (octets + kStep <= asked_ || asked_ == memory_.size()) return;
  asked_ = std::min(asked_ + 2 * kStep, memory_.size());
  wanted_ = asked_;
  wanted_.notify_one();
}

void MemoryAhead::work() {
  for (std::size_t ready = 0;;) {
    const std::size_t wanted = wanted_;
    if (wanted == kEnd) return;
    if (wanted == ready) {
      wanted_.wait(wanted);
      continue;
    }
    // Where the kernel does not know how (before Linux 5.14), the loop does it page by page.
    (void)madvise(memory_.data() + ready, wanted - ready, MADV_POPULATE_WRITE);
    ready = wanted;
  }
}

}  // namespace keelson::recorder
