// The files of a recording: DIR/n1-000001.recording, n1-000002.recording, ... Each is written
// through memory that it shares with the kernel, so that a killed process leaves all that it wrote.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <thread>

#include "core/base/result.h"

namespace keelson::recorder {

class MemoryAhead;

// Where a node's recordings go.
struct Shelf {
  std::string directory;
  std::string node;             // "n1"
  std::uint64_t bytes_max = 0;  // Of all its files.
};

class RecordingFile {
 public:
  // Begins the next file, half as large as all may be, once the oldest have made room for it. Only
  // the user of the process can read it. Errors: invalid_argument (too small, not a directory, in
  // use by another node), io_error, no_space.
  static Result<std::unique_ptr<RecordingFile>> create(const Shelf& shelf);
  // To read. Errors: invalid_argument: there is none, or it is no recording.
  static Result<std::unique_ptr<RecordingFile>> open(const std::string& path);
  // Cuts off what was not written to.
  ~RecordingFile();
  RecordingFile(const RecordingFile&) = delete;
  RecordingFile& operator=(const RecordingFile&) = delete;

  // All there is room for, or all that was written.
  std::span<char> entries() { return entries_; }
  // How much of it is written: kept up to date by who writes.
  std::uint64_t* written();
  // So much has been written: there may soon be more.
  void wrote(std::size_t octets);
  // There was no room for all that happened.
  void mark_full();
  bool is_full() const;
  const std::string& path() const { return path_; }

 private:
  struct Header;

  RecordingFile(std::string path, int descriptor);
  Result<void> map(std::uint64_t size, bool to_write);
  Header& header() const;

  const std::string path_;
  const int file_;
  bool is_written_ = false;
  std::span<char> whole_;
  std::span<char> entries_;
  std::unique_ptr<MemoryAhead> ahead_;  // While it is written.
};

// By its first octets.
bool is_recording(const std::string& path);

// Memory of a file, made ready before it is written to: the first octet in a page may wait for the
// file system's journal, and the loop of a node must not.
class MemoryAhead {
 public:
  // `memory` is shared with a file.
  explicit MemoryAhead(std::span<char> memory);
  ~MemoryAhead();
  MemoryAhead(const MemoryAhead&) = delete;
  MemoryAhead& operator=(const MemoryAhead&) = delete;

  // So many octets are in use.
  void reached(std::size_t octets);

 private:
  static constexpr std::size_t kStep = 2 << 20;

  void work();

  const std::span<char> memory_;
  std::size_t asked_ = 0;
  std::atomic<std::size_t> wanted_ = 0;  // Up to where; kEnd: the thread is to end.
  std::thread thread_;
};

}  // namespace keelson::recorder
